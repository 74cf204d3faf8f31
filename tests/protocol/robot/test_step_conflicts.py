"""The settings that step boards reject, checked without building their firmware."""

import pytest
from msgspec.structs import replace

from decmesh.scenario.load import load
from protocol.robot.step import StepSpec
from protocol.robot.step_conflicts import step_conflicts


@pytest.mark.parametrize(
    "settings",
    [
        "election.medium=wireless",
        "election.protocol=quorum",
        "election.incomplete=keep-last",
        "election.disabled_holds=link-orientation",
        "bus.kind=rs485",
        "bus.kind=can-fd bus.every_ticks=2",
        "bus.kind=can-fd bus.queue_frames=2",
        "board.knee.estimators={}",
        "board.knee.clock.overrun_at_s=[0.1]",
    ],
)
def test_the_first_conflict_names_the_unsupported_setting(settings):
    scenario = load("paper", overrides := settings.split())
    line, *_ = step_conflicts(
        [replace(board, step=StepSpec("source", "0" * 64)) for board in scenario.boards],
        rig=replace(scenario.rig, firmware=dict.fromkeys(scenario.joints, "board.c")),
        election=scenario.election,
        bus=scenario.bus,
        in_realtime=False,
        to_wired="",
    )
    assert line.partition(":")[0] == overrides[-1].partition("=")[0]
