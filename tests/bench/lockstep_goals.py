"""Recorded lockstep runs in separate processes, against bare Zenoh and a baseline checkout."""

from functools import partial

from tests.bench.in_checkout import measure_in
from tests.bench.registry import BASELINE, Contender, Group, Ratio, Settings
from tests.bench.systems import ZENOH_TUNED, run_job

BARE = "bare Zenoh, pinned"
BARE_GOAL = 0.80
SCENARIOS = ("lossy", "ring", "biped")


def group(settings: Settings) -> Group:
    """Return `paper` beside bare Zenoh, and the other scenarios beside the baseline, if any."""

    def recorded(name: str, checkout: str | None = None) -> Contender:
        job = "recorded-processes", settings.warm_up, settings.ticks, name
        return Contender(name + BASELINE * bool(checkout), partial(measure_in, checkout, *job))

    bare = partial(run_job, ZENOH_TUNED, warm_up=settings.warm_up, ticks=settings.ticks)
    contenders = [Contender(BARE, bare), recorded("paper")]
    ratios = [Ratio(f"paper, of {BARE} (goal: {BARE_GOAL:.2f})", "paper", BARE, "ticks_per_s")]
    for name in SCENARIOS:
        contenders.append(recorded(name))
        if settings.baseline:
            contenders.append(recorded(name, settings.baseline))
            ratios.append(Ratio(f"{name}, of baseline", name, name + BASELINE, "ticks_per_s"))
    return Group("lockstep", "recorded runs, a process per board, ticks/s", contenders, ratios)
