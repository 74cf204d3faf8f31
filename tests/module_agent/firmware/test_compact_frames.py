"""Robots that use the compact link frame."""

import numpy as np
import pytest

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.assembly import assemble, build_board
from module_agent.firmware.board import Board
from protocol.robot.scenario import ScenarioError
from protocol.wire.frames import Reason, TorqueFrame, decode
from tests.decmesh.reference_runs import run_twin

COMPACT = "run.link_frame=compact"


def torques(*settings):
    ticks, _ = run_twin(load("paper", ["run.duration_s=0.3", *settings]))
    return np.array([record.torques_nm for record in ticks])


def test_rounding_changes_the_torques_slightly():
    full, compact = torques(), torques(COMPACT)
    assert 0 < np.abs(compact - full).max() < 0.01 * np.abs(full).max()


def test_the_controller_computes_with_the_rounded_values():
    """The knee has no IMU, so its segment's orientation comes from the hip's frame."""
    twin = Twin(load("paper", [COMPACT]))
    for _ in range(40):
        twin.tick()
    knee = twin.boards[1]
    assert isinstance(knee, Board)
    _, sample = knee.view.for_below(knee.state)
    assert sample.link.rad == float(np.float16(sample.link.rad)) != 0.0


@pytest.mark.parametrize("build", [assemble, build_board])
def test_urgencies_that_differ_only_below_the_resolution_have_one_winner(build):
    settings = ["board.*.controls=joint-angle", "board.*.initial_deg=0.0", "run.duration_s=0.01"]
    references = {"ankle": 3.000000002, "knee": 3.000000001, "hip": 3.0}
    settings += [f"board.{joint}.reference_deg={deg}" for joint, deg in references.items()]
    *_, last = Twin(load("paper", [COMPACT, *settings]), build).run()
    assert [decode(TorqueFrame, answer).enabled for answer in last.answers] == [0, 0, 1]


@pytest.mark.parametrize("build", [assemble, build_board])
def test_corruption_is_detected(build):
    twin = Twin(load("paper", [COMPACT, "link=[{link='all', corrupt=1.0}]"]), build)
    records = [twin.tick() for _ in range(60)]
    sent = sum(record.tick >= 0 for record in records) - 1
    assert twin.boards[0].rejection_counts(0)[Reason.CORRUPT] == sent > 0


@pytest.mark.parametrize(
    ("scenario", "settings", "named"),
    [
        ("wireless", [], "wireless"),
        ("paper", ["election.period_s=1.0", "election.rounds=256"], "election.rounds"),
        ("paper", ["election.period_s=0.003", "run.duration_s=60000"], "epochs"),
    ],
)
def test_a_scenario_beyond_its_limits_is_rejected(scenario, settings, named):
    load(scenario, settings)
    with pytest.raises(ScenarioError, match=rf"run\.link_frame.*{named}"):
        load(scenario, [*settings, COMPACT])
