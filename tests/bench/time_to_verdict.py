"""The time until `run` prints its verdict and until it ends, with and without `run.mcap`."""

from functools import partial

from tests.bench.commands import Checkout, checkouts_of
from tests.bench.registry import BASELINE, Contender, Figures, Group, Ratio, Settings

RUN = "run chain --twin --set body.modules=20 --set run.duration_s=20"
PLAIN, NO_MCAP = "run", "run --no-mcap"


def group(settings: Settings) -> Group:
    """Return both commands, and the same in the baseline if there is one."""
    checkouts = checkouts_of(settings)
    contenders = [
        Contender(PLAIN, partial(_with_mcap, checkouts[""])),
        Contender(NO_MCAP, partial(_without_mcap, checkouts[""])),
    ]
    ratios = [
        Ratio("--no-mcap, speed-up (goal: at least 3)", NO_MCAP, PLAIN, "seconds", inverted=True),
        Ratio("--no-mcap, of peak memory (goal: at most 1)", NO_MCAP, PLAIN, "peak_mb"),
    ]
    if settings.baseline:
        contenders.append(Contender(PLAIN + BASELINE, partial(_with_mcap, checkouts[BASELINE])))
        label = "run, of baseline's peak memory"
        ratios.append(Ratio(label, PLAIN, PLAIN + BASELINE, "peak_mb"))
        earlier = NO_MCAP + BASELINE
        contenders.append(Contender(earlier, partial(_without_mcap, checkouts[BASELINE])))
        label = "--no-mcap, speed-up over the baseline"
        ratios.append(Ratio(label, NO_MCAP, earlier, "seconds", inverted=True))
    return Group("verdict", "20 s of twenty modules in a terminal, s", contenders, ratios)


def _without_mcap(checkout: Checkout) -> Figures:
    return checkout.in_terminal(f"{RUN} --no-mcap")


def _with_mcap(checkout: Checkout) -> Figures:
    figures = checkout.in_terminal(RUN)
    return figures | {"verdict_ratio": figures["seconds"] / figures["verdict_s"]}
