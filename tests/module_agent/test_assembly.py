"""Assembly passes the board's specifications to its parts."""

from random import Random

import pytest

from module_agent.assembly import assemble
from module_agent.firmware.sensing.readings import Sensing
from protocol.robot.hardware import STEADY, ClockSpec
from protocol.wire.frames import Observation, decode
from tests.module_agent.robot import RUN, ZERO_READINGS, config, observation

UNEVEN = ClockSpec(jitter_s=0.5e-3)
TURNS_RAD_S = 15.0


def inconsistent_count(sensing: Sensing, *, jitter_s: float) -> int:
    """Count inconsistent readings of a steadily turning joint that is sampled with jitter."""
    rng, template = Random(1), decode(Observation, observation(1, 0))
    for tick in range(300):
        rad = TURNS_RAD_S * (1e-3 * tick + rng.uniform(-jitter_s, jitter_s)) - 2.0
        readings = ZERO_READINGS._replace(joint_rad=rad, joint_rad_s=TURNS_RAD_S)
        sensing.read(template._replace(tick=tick, readings=readings))
    return sensing.inconsistent_samples


@pytest.mark.parametrize(
    ("clock", "jitter_s", "flagged"),
    [(STEADY, 0.0, False), (STEADY, 0.5e-3, True), (UNEVEN, 0.5e-3, False)],
    ids=["even", "unspecified jitter", "uneven"],
)
def test_jittered_readings_are_flagged_unless_the_clock_specifies_jitter(
    clock: ClockSpec, jitter_s: float, *, flagged: bool
) -> None:
    sensing = assemble(config(1, clock=clock), run_id=RUN, incarnation=1).sensing
    assert (inconsistent_count(sensing, jitter_s=jitter_s) > 0) == flagged
