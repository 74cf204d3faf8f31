"""The reference workload on other systems, interleaved with full decmesh."""

from functools import partial

from tests.bench.decmesh_job import ON, lockstep
from tests.bench.registry import Contender, Figures, Group, Ratio, Settings
from tests.bench.systems import SYSTEMS, System, run_job

TARGET_SYSTEMS = ("HELICS", "dora-rs", "MQTT, mosquitto", "CycloneDDS")
"""Systems that full decmesh aims to outperform, although they compute nothing."""


def group(settings: Settings) -> Group:
    """Return the group that runs `tests.bench.job` with three boards on every system."""

    def job(system: System) -> Figures:
        return run_job(system, warm_up=settings.warm_up, ticks=settings.ticks)

    return Group(
        "systems",
        "the same messages on other systems, nothing computed, ticks/s",
        [
            *(Contender(system.name, partial(job, system)) for system in SYSTEMS),
            Contender(ON, partial(lockstep, settings, recorded=True)),
        ],
        [Ratio(f"decmesh, of {name}", ON, name, "ticks_per_s") for name in TARGET_SYSTEMS],
    )
