"""The CPU time of `decmesh test` for a passing `cut` claim on a free foot.

On a ring, a cut never reaches the body, so the memo of MuJoCo's steps serves whole runs. On a
chain, it serves the ticks before each cut.
"""

from functools import partial

from tests.bench.in_checkout import measure_in
from tests.bench.registry import BASELINE, Contender, Group, Ratio, Settings

STRIDE = 10
"""Whole claims would take too long. Start-up and the own run are not shortened."""
FREE_FOOT = ["run.engine=mujoco", "failsafe.mode=fail-operational", "unattended.how=braked"]
RING = ["network.spare_links=['ankle-hip']", "require=['leader_max_ms <= 500']"]
ROBOTS = {
    "ring": [*FREE_FOOT, *RING, "tolerate.cut=1s"],
    "chain": [*FREE_FOOT, "tolerate.cut=100ms"],
}
"""The settings of `paper`."""


def group(settings: Settings) -> Group:
    """Return each test, and its speed-up over the baseline if there is one."""
    contenders, ratios = [], []
    for name, overrides in ROBOTS.items():
        job = "passing-test", "paper", STRIDE, *overrides
        contenders.append(Contender(name, partial(measure_in, None, *job)))
        if settings.baseline:
            baseline = partial(measure_in, settings.baseline, *job)
            contenders.append(Contender(name + BASELINE, baseline))
            label = f"{name}, speed-up"
            ratios.append(Ratio(label, name, name + BASELINE, "cpu_s", inverted=True))
    return Group(
        "claims", f"A passing cut claim on a free foot, every {STRIDE}th run", contenders, ratios
    )
