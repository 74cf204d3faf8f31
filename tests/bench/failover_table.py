"""The CPU time of the guide's fail-over table, with its elections in C and in Python."""

from functools import partial

from tests.bench.commands import EXECUTABLE, Checkout, checkouts_of
from tests.bench.registry import BASELINE, LOOP_OFF, PYTHON_LOOP, Contender, Group, Ratio, Settings

NAME = "fail-over table"
COMMAND = (
    "measure consensus --graph ring --boards 3,5,10,15,20 --loss 10%"
    " --protocol max-consensus,quorum --timer gossip --failover"
)
WHOLE_EPOCHS, SMALL_EPOCHS = 400, 40


def group(settings: Settings) -> Group:
    """Return the command with each backend and in the baseline, and the speed-ups."""
    command = f"{COMMAND} --epochs {WHOLE_EPOCHS if settings.whole_batches else SMALL_EPOCHS}"
    checkouts = checkouts_of(settings) | {LOOP_OFF: Checkout(EXECUTABLE, PYTHON_LOOP)}
    contenders = [
        Contender(NAME + label, partial(checkout.timed, command))
        for label, checkout in checkouts.items()
    ]
    ratios = [
        Ratio(f"speed-up over {name}", NAME, NAME + label, "cpu_s", inverted=True)
        for name, label in (("Python", LOOP_OFF), ("baseline", BASELINE))
    ]
    return Group("failover", "The fail-over table of measure consensus", contenders, ratios)
