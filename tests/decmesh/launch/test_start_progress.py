"""The launcher's output during a slow start and a stalled one."""

import pytest

from decmesh.launch.start_progress import StartProgress
from decmesh.scenario.load import load
from protocol.process.start_hints import AWAITS_BOARDS, AWAITS_PLANT, JSON_PROGRAM_HINT
from protocol.process.stop_signals import RESTARTING


def start(scenario, show=None):
    lines = []
    return StartProgress(scenario, lines.append, show, "state of {}".format), lines


@pytest.mark.parametrize("has_display", [False, True])
def test_a_slow_start_gives_one_line(has_display):
    scenario, shown = load("chain", ["body.modules=30"]), []
    progress, lines = start(scenario, shown.append if has_display else None)
    for joint in scenario.joints:
        assert progress.holds_back(joint, RESTARTING)
        assert progress.holds_back(joint, f"{joint}: {AWAITS_PLANT} 'robot'")
    for enrolled in range(12, 31):
        progress.update(scenario.joints[enrolled:30], [], 10.0 * enrolled)
        progress.report(10.0 * enrolled + 9.0)
    progress.report(1e6)
    counts = [f"{enrolled} of 30 boards have enrolled" for enrolled in range(12, 30)]
    logged = [counts[0], "all 30 boards have enrolled"]
    assert (shown, lines) == (([*counts, ""], []) if has_display else ([], logged))


def test_a_quick_start_is_silent_and_errors_pass():
    progress, lines = start(load("paper"))
    progress.update(["hip"], [], 0.3)
    progress.report(0.4)
    assert not lines
    assert not progress.holds_back("hip", "hip: refused: another scenario")
    assert not progress.holds_back("hip", "hip: waiting for GDB at reset")


@pytest.mark.parametrize("awaited", [(["hip"], ["knee"]), ([], ["hip"])])
def test_a_stall_names_the_awaited_board_once_with_its_report(awaited):
    progress, lines = start(load("paper"), lambda _line: None)
    for joint in ("knee", "hip"):
        progress.holds_back(joint, f"{joint}: {AWAITS_BOARDS} a link")
    progress.update(*awaited, 1.0)
    progress.report(10.0)
    progress.report(100.0)
    assert lines[0].endswith("state of hip")
    assert lines[1:] == [f"hip: {AWAITS_BOARDS} a link"]


def test_a_silent_plant_is_named_instead_of_its_boards():
    progress, lines = start(load("paper"))
    progress.report(10.0)
    (line,) = lines
    assert "state of plant" in line


def test_only_an_external_program_may_lack_the_protocol_or_the_secret():
    progress, lines = start(load("paper", ['board.hip.command=["cat"]']), lambda _line: None)
    progress.update(["knee", "hip"], [], 1.0)
    progress.report(10.0)
    for hint in (JSON_PROGRAM_HINT, "secret"):
        assert [hint in line for line in lines] == [False, True]


def test_the_secret_is_mentioned_once_for_all_programs_and_stalls():
    programs = [f'board.{joint}.command=["cat"]' for joint in ("knee", "hip")]
    progress, lines = start(load("paper", programs), lambda _line: None)
    for now_s, absent in ((1.0, ["knee", "hip"]), (20.0, ["hip"])):
        progress.update(absent, [], now_s)
        progress.report(now_s + 10.0)
    assert ["secret" in line for line in lines] == [True, False, False]
