"""The description of a mismatch between a law and its baseline, in each output."""

import re
from io import StringIO
from pathlib import Path

import pytest
from rich.console import Console

import decmesh
from decmesh.live.recorded_run import RecordedRun
from decmesh.live.recorded_timeline import RecordedTimeline
from decmesh.metrics.measures.mismatch import DIFFERENCE_SIGNAL
from decmesh.metrics.posture.carried_load import carried_load
from decmesh.recording.reading import read_recording
from decmesh.recording.time_range import TimeRange
from decmesh.report.charts.baseline import baseline_chart
from decmesh.report.runs import read_runs
from decmesh.scenario.load import load
from decmesh.text.overview import Advice, labelled_grid
from decmesh.verdict.rules.first_mismatch import accepted_nm
from tests.commands import decmesh as command
from tests.decmesh.report.pages import report_html

LAWS = """
import decmesh


class Model:
    offset = 0.0

    def __init__(self, config):
        pass

    def torque_nm(self, seen):
        extra = self.offset * (seen.tick >= 100)
        decmesh.record("extra_nm", extra)
        decmesh.record("glitch", self.offset * (seen.tick == 20))
        decmesh.record("cause", self.offset * (seen.tick >= 80))
        return extra - 200 * seen.error_rad - 20 * seen.rate_rad_s


class Port(Model):
    offset = 1.5
"""
SCENARIO = """
extends = "paper"
run.duration_s = 0.2
board.hip = { controller = "ported_laws:Port", baseline = "ported_laws:Model" }
"""
LIMIT = "hip.mismatch_nm <= 0.1"
ACCEPTED = 'require = ["hip.mismatch_nm <= 5"]'


@pytest.fixture
def scenario(tmp_path: Path, _in_empty_folder: None) -> Path:
    (tmp_path / "ported_laws.py").write_text(LAWS)
    (path := tmp_path / "port.toml").write_text(SCENARIO)
    return path


def message_of(scenario: Path, requirement: str) -> str:
    return decmesh.run(scenario, set={"require": [requirement]}).requirements[0].message


@pytest.mark.slow
def test_a_failure_gives_the_size_the_time_the_torques_and_the_first_signal(scenario: Path) -> None:
    message = message_of(scenario, LIMIT)
    assert "which is 2 % of hip's load (m g h = 73.58 N m)" in message
    assert re.search("the laws part at 0.1 s, while hip is running and (en|dis)abled", message)
    torques = re.search(r"yours gives (\S+) N m and the baseline (\S+) N m", message)
    assert torques
    assert float(torques[1]) - float(torques[2]) == pytest.approx(1.5, abs=0.01)
    assert "the first signal to differ is hip.cause, with 1.5 instead of 0 at 0.08 s" in message


@pytest.mark.slow
@pytest.mark.parametrize(
    ("requirement", "first"),
    [
        (LIMIT, "part at 0.1 s"),
        ("hip.mismatch_nm == 0", "part at 0.1 s"),
        ("hip.mismatch_nm < 1.5", "part at 0.1 s"),
        ("hip.mismatch_nm[0.15s..] <= 1", "at 0.15 s, yours"),
    ],
)
def test_the_printed_line_accepts_the_run(scenario: Path, requirement: str, first: str) -> None:
    message = message_of(scenario, requirement)
    assert first in message
    (line,) = re.findall(r'require = \[".*"\]', message)
    scenario.write_text(line + SCENARIO)
    (result,) = decmesh.run(scenario).requirements
    assert result.met
    assert "the laws part" not in result.message


@pytest.mark.slow
@pytest.mark.parametrize(("offset_nm", "is_offered"), [(2.4, True), (2.6, False), (40.0, False)])
def test_no_limit_above_a_tenth_of_the_load_is_offered(scenario, offset_nm, is_offered):
    """The load is 73.6 N m, and the round limit after 5 N m is 10."""
    laws = LAWS.replace("offset = 1.5", f"offset = {offset_nm}")
    scenario.with_name("ported_laws.py").write_text(laws)
    message = message_of(scenario, LIMIT)
    assert "the first signal to differ" in message
    assert ("require = " in message) == is_offered


@pytest.mark.slow
def test_a_time_range_invents_no_first_mismatch_and_no_start(scenario: Path) -> None:
    scenario.write_text(f'require = ["{LIMIT}"]{SCENARIO}')
    command("run", "port.toml", "--twin", "--no-follow-up", "--out", "run", cwd=scenario.parent)
    early, late = (read_runs([scenario.parent / "run"], TimeRange(at))[0] for at in (0.07, 0.12))
    before, after = (run.analysis.requirements[0].message for run in (early, late))
    assert "part at 0.1 s" in before
    assert "hip.cause, with 1.5 instead of 0 at 0.08 s" in before
    assert "the laws already differ" in after
    assert not re.search("part at|first signal", after)
    assert "soon after" not in before + after
    legend = baseline_chart(late, "hip").axes[0].get_legend()
    assert legend
    assert legend.get_texts()[-1].get_text().startswith("already differ")


def saved_run(scenario: Path, *requirements: str) -> Path:
    result = decmesh.run(scenario, set={"require": [*requirements]}, follow_up=False)
    return result.save(scenario.with_name("run"))


def legend_of(folder: Path, *range_s: float) -> str:
    (run,) = read_runs([folder], TimeRange(*range_s))
    legend = baseline_chart(run, "hip").axes[0].get_legend()
    assert legend
    return legend.get_texts()[-1].get_text()


@pytest.mark.slow
def test_a_time_range_offers_no_limit_and_marks_its_firsts(scenario: Path) -> None:
    """The laws differ by 2.4 N m at first, and by 0.15 N m from 0.1 s on."""
    offsets = "(2.4 * (20 <= seen.tick < 40) + 0.15 * (seen.tick >= 100)) * bool(self.offset)"
    laws = LAWS.replace("self.offset * (seen.tick >= 100)", offsets)
    scenario.with_name("ported_laws.py").write_text(laws)
    folder = saved_run(scenario, LIMIT)
    assert ACCEPTED in decmesh.load(folder).requirements[0].message
    for start_s, end_s in (0.07, None), (0.07, 0.15), (None, 0.15):
        message = decmesh.load(folder, start_s=start_s, end_s=end_s).requirements[0].message
        assert message.startswith(f"{LIMIT} is violated in the time range: ")
        assert message.endswith("take a new limit from its result")
        assert "require = " not in message
        assert "; in the time range, the laws part at " in message
        assert "; in the time range, the first signal to differ is " in message
    assert legend_of(folder) == "first mismatch at 0.02 s"
    assert legend_of(folder, 0.07) == "in the time range, first mismatch at 0.1 s"


@pytest.mark.slow
def test_a_stopped_run_offers_no_limit(scenario: Path) -> None:
    robot = decmesh.Robot(scenario, set={"require": [LIMIT]})
    robot.step(150)
    message = robot.result().requirements[0].message
    assert "the laws part at 0.1 s" in message
    assert "require = " not in message


@pytest.mark.slow
@pytest.mark.parametrize(
    ("requirements", "ticks"), [([], [100]), ([LIMIT], [100]), (["hip.mismatch_nm <= 5"], [])]
)
def test_playback_has_an_event_where_the_report_has_its_mark(scenario, requirements, ticks):
    folder = saved_run(scenario, *requirements)
    events = RecordedRun("run", read_recording(folder)).events()
    assert [event.tick for event in events if "mismatch" in event.words] == ticks
    assert legend_of(folder) == ("first mismatch at 0.1 s" if ticks else "baseline")


@pytest.mark.slow
def test_the_report_has_the_message_of_each_requirement_once(scenario: Path) -> None:
    html = report_html(saved_run(scenario, LIMIT, "fell == 1", "fell == 0"))
    for text in "the laws part", "fell == 1 is violated", "fell == 0 is met":
        assert html.count(text) == 1


@pytest.mark.slow
@pytest.mark.processes
def test_all_outputs_show_the_same_mismatch(scenario: Path) -> None:
    message, folder = message_of(scenario, LIMIT), scenario.parent
    scenario.write_text(f'require = ["{LIMIT}"]{SCENARIO}')
    assert message in " ".join(str(decmesh.test(scenario, workers=1)).split())
    printed = command("run", "port.toml", "--twin", "--report", "--out", "run", cwd=folder).stdout
    assert message in " ".join(printed.split())
    assert "first mismatch at 0.1 s" in (folder / "run/figures/baseline-hip.svg").read_text()
    timeline = RecordedTimeline(RecordedRun("run", read_recording(folder / "run")))
    signals = timeline._signals
    assert {"law_nm", "baseline_nm"} < signals.keys()
    assert signals[DIFFERENCE_SIGNAL][2].values[[99, 100]] == pytest.approx([0.0, 1.5])


@pytest.mark.parametrize("width", [55, 80])
def test_a_terminal_does_not_wrap_the_line(width: int) -> None:
    for words in range(12):
        (grid := labelled_grid()).add_row("Verdict", Advice("abc " * words + ACCEPTED))
        Console(file=(out := StringIO()), width=width).print(grid)
        assert ACCEPTED in out.getvalue()


@pytest.mark.parametrize(("value", "limit"), [(1e-4, 2e-4), (0.19, 0.5), (0.26, 1), (80, 200)])
def test_an_accepted_limit_is_round_and_has_headroom(value: float, limit: float) -> None:
    assert accepted_nm(value) == limit


def test_the_load_is_the_weight_of_all_carried_segments_times_their_height() -> None:
    paper = load("paper")
    _, thigh, trunk = (board.link for board in paper.boards)
    moment = thigh.mass_kg * thigh.com_m + trunk.mass_kg * (thigh.length_m + trunk.com_m)
    assert carried_load(paper, 1).mgh_nm == pytest.approx(9.81 * moment)


@pytest.mark.slow
@pytest.mark.parametrize(("condition", "is_brief"), [(">= 100", False), ("== 100", True)])
def test_the_discount_of_a_brief_difference_is_stated(scenario, condition, is_brief):
    laws = LAWS.replace(">= 100", condition).replace("offset = 1.5", "offset = 40.0")
    scenario.with_name("ported_laws.py").write_text(laws)
    assert ("10 % of a difference under 5 ticks" in message_of(scenario, LIMIT)) == is_brief
