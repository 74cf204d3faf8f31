"""The CPU time of studies without a gate, whose runs end before a fault's outcome is known."""

from functools import partial

from tests.bench.in_checkout import measure_in
from tests.bench.registry import BASELINE, Contender, Group, Ratio, Settings

EVENTS = {
    "lasting loss": "event=[{at_s=0, do='loss', loss=0.2}]",
    "late loss": "event=[{at_s=9.5, do='loss', loss=0.2, duration_s=0.2}]",
}


def group(settings: Settings) -> Group:
    """Return each study, and its ratio to the baseline if there is one."""
    contenders, ratios, seeds = [], [], 50 if settings.whole_batches else 15
    for name, event in EVENTS.items():
        job = "study", "paper", "election.rounds=2,4", seeds, event
        contenders.append(Contender(name, partial(measure_in, None, *job)))
        if settings.baseline:
            baseline = partial(measure_in, settings.baseline, *job)
            contenders.append(Contender(name + BASELINE, baseline))
            ratios.append(Ratio(f"{name}, of baseline", name, name + BASELINE, "cpu_s"))
    return Group("study", f"Studies of {2 * seeds} runs without a gate", contenders, ratios)
