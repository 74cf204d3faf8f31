"""A board put together: each part is told what its data sheet says."""

from random import Random

import pytest

from module_agent.assembly import assemble
from module_agent.firmware.sensing import Sensing
from protocol.robot.hardware import STEADY, ClockSpec
from protocol.wire.frames import Observation, decode
from tests.module_agent.robot import RUN, UNSENSED, config, observation

UNEVEN = ClockSpec(jitter_s=0.5e-3)
TURNS_RAD_S = 15.0


def accused(sensing: Sensing, *, jitter_s: float) -> int:
    """How often a joint is doubted that turns evenly, sampled up to so much too early or late."""
    chance, seen = Random(1), decode(Observation, observation(1, 0))
    for tick in range(300):
        rad = TURNS_RAD_S * (1e-3 * tick + chance.uniform(-jitter_s, jitter_s)) - 2.0
        told = UNSENSED._replace(joint_rad=rad, joint_rad_s=TURNS_RAD_S)
        sensing.read(seen._replace(tick=tick, readings=told))
    return sensing.inconsistent_samples


@pytest.mark.parametrize(
    ("clock", "jitter_s", "doubted"),
    [(STEADY, 0.0, False), (STEADY, 0.5e-3, True), (UNEVEN, 0.5e-3, False)],
    ids=["even", "even by its sheet alone", "uneven"],
)
def test_a_board_doubts_uneven_readings_unless_its_clock_is_uneven(
    clock: ClockSpec, jitter_s: float, *, doubted: bool
) -> None:
    sensing = assemble(config(1, clock=clock), run_id=RUN, incarnation=1).sensing
    assert (accused(sensing, jitter_s=jitter_s) > 0) == doubted
