"""`check` calls a ring overloaded only if its usual frames do not fit the bus."""

import pytest

from decmesh.metrics.run_metrics import RunMetrics
from tests.commands import decmesh
from tests.decmesh import recordings

pytestmark = pytest.mark.slow
REAL = "deploy/examples/real.toml"


@pytest.mark.parametrize(
    ("setting", "drops"),
    [("run.seed=1", False), ("bus.background_load=0.3", True), ("bus.arbitration=slots", True)],
)
def test_an_overload_is_reported_if_a_run_drops_frames(setting, drops):
    settings = "bus.data_bit_rate=2000000", "run.duration_s=1", setting
    assert bool(RunMetrics(recordings.run(REAL, *settings)).bus.dropped) == drops
    checked = decmesh("check", REAL, *(f"--set={each}" for each in settings))
    assert ("overloaded" if drops else "near its limit") in checked.stdout.splitlines()[0]
    assert checked.returncode == (24 if drops else 0)
    assert drops or "faster bus" not in checked.stdout + checked.stderr
