"""The CPU time of an exact search of a line of five, against the default `measure consensus`."""

from functools import partial

from tests.bench.commands import EXECUTABLE, Checkout
from tests.bench.registry import Contender, Group, Ratio, Settings

SAMPLED = "measure consensus"
EXACT = f"{SAMPLED} --exact --graph line --boards 5 --rounds 6"


def group(_settings: Settings) -> Group:
    """Return both commands, and the ratio of their CPU times."""
    checkout = Checkout(EXECUTABLE)
    contenders = [Contender(name, partial(checkout.timed, name)) for name in (EXACT, SAMPLED)]
    ratio = Ratio("exact, of sampled (goal: at most 1)", EXACT, SAMPLED, "cpu_s")
    return Group("exact", "An exact search of elections, against sampling", contenders, [ratio])
