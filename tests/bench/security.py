"""The cost of authentication: tick rate and cold start for each security level."""

from datetime import UTC, datetime
from functools import partial
from tempfile import TemporaryDirectory

from decmesh.launch.certificates import certificates, holders
from decmesh.scenario.load import load
from protocol.process.certificates import pem_file
from protocol.robot.scenario import Security
from tests.bench.decmesh_job import lockstep
from tests.bench.registry import Contender, Figures, Group, Ratio, Settings
from tests.bench.startup import time_release

JOINTS = ("ankle", "knee", "hip")


def group(settings: Settings) -> Group:
    """Return the group that measures the same robot at each security level."""
    return Group(
        "security",
        "plant and 3 boards by who may take part, ticks/s",
        [Contender(level, partial(measure_level, settings, level)) for level in Security],
        [
            Ratio(f"{label}, {level} of {Security.OPEN}", level, Security.OPEN, figure)
            for label, figure in (("rate", "ticks_per_s"), ("cold start", "seconds"))
            for level in (Security.SECRET, Security.MTLS)
        ],
    )


def measure_level(settings: Settings, level: Security) -> Figures:
    """Measure the lockstep tick rate, and the time from starting all processes to tick 0."""
    with TemporaryDirectory(prefix="decmesh-bench-") as keys:
        for name, content in certificates(
            holders(JOINTS), now=datetime.now(UTC), valid_days=1
        ).items():
            pem_file(keys, name).write_bytes(content)
        duration_s = (settings.warm_up + settings.ticks) / 1000
        overrides = [f"run.duration_s={duration_s}", f"rig.security={level}", f"rig.keys={keys}"]
        scenario = load("paper", overrides)
        figures = lockstep(settings, recorded=False, scenario=scenario)
        return {**figures, "seconds": time_release(scenario)["seconds"]}
