"""The options, tables, notes and figure of own timers, fail-overs, cores and round trips."""

import csv
import re

import pytest
from matplotlib import style

import decmesh
from decmesh.cli.table_layout import natural_width
from decmesh.plots.figures import STYLE
from decmesh.studies.consensus.case import Epoch, Leadership
from decmesh.studies.consensus.comparison_figure import comparison_drawing
from decmesh.studies.consensus.leader_figure import leader_captions
from decmesh.studies.consensus.loss_lists import parse_losses
from decmesh.studies.consensus.network import BatchResult
from decmesh.studies.consensus.round_trip_advice import round_trip_advice
from decmesh.studies.consensus.run import rows
from decmesh.studies.consensus.table import consensus_table, leader_table
from decmesh.studies.consensus.table_notes import leader_legend_lines, legend_lines
from decmesh.studies.figure_files import caption_of
from protocol.process.exit_codes import ExitCode
from tests import commands
from tests.decmesh.studies.consensus.timed_cases import RAFT, timed_case, timed_row
from tests.decmesh.studies.without_figures import without_figures
from tests.interruptions import interrupting


def row_of(failover_ticks, *arguments, cores=None, **options):
    case = timed_case(*arguments, **options)
    leadership = Leadership(failover_ticks, 2, 7) if case.variant.is_timed else None
    epochs = [Epoch(0, 1, 1, agreed_ticks=2, decided_ticks=5)]
    return next(rows([case], [BatchResult(case, epochs, leadership=leadership, cores=cores)]))


def cells(table):
    return {" ".join(each.header.split()): [*map(str, each.cells)] for each in table.columns}


def legend(*results):
    return "\n".join(legend_lines(results, consensus_table(results)))


def test_a_failover_that_never_ended_counts_in_the_percentiles():
    results = [row_of(ticks) for ticks in ([9, None, 3], [None, 4, None], [])]
    assert [row.failover_ms[::3] for row in results] == [(9, None), (None, None), (None, None)]
    found = cells(leader_table(results))
    assert found["lost leaders"] == ["3", "3", "0"]
    assert found["p50 fail-over"] == ["9", "none", "-"]
    assert (found["overlap"], found["no leader"]) == (["2"] * 3, ["7"] * 3)


def test_both_tables_of_the_guide_fit_a_terminal():
    protocols = "max-consensus", "quorum"
    results = [row_of([100, 200], "ring", n, name, loss=0.1) for n in (3, 20) for name in protocols]
    assert max(natural_width(table(results)) for table in (consensus_table, leader_table)) <= 80


@pytest.mark.parametrize(("graph", "can_split"), [("ring", False), ("line", True), ("tree", True)])
def test_a_graph_that_an_outage_can_split_is_named(graph, can_split):
    lines = "\n".join(leader_legend_lines([row_of([3], graph, 5), row_of([3], "ring", 4)]))
    assert (f"can split {graph}." in lines, "split" in lines) == (can_split, can_split)


def test_one_line_names_the_shared_clock():
    shared, own = row_of([], timer="plant", failover=False), row_of([])
    for results in ([shared], [shared, own], [shared._replace(bus="can")]):
        (line,) = (line for line in legend(*results).splitlines() if "share a clock" in line)
        assert ("--timer" in line) == (not results[0].bus)
    assert "share a clock" not in legend(own)


@pytest.mark.parametrize(("cores", "is_noted"), [(None, False), (2, True), (3, False)])
def test_a_note_names_the_cores_that_the_boards_outnumber(cores, is_noted):
    row = row_of([], timer="plant", failover=False, cores=cores)
    assert row.cores == cores
    assert ("core" in legend(row)) == is_noted


@pytest.mark.slow
@pytest.mark.parametrize(
    ("graph", "boards", "timer", "delay"),
    [("ring", 4, "plant", 0), ("ring", 10, "plant", 2), ("ring", 8, "gossip", 3)],
)
def test_the_suggested_rounds_let_raft_win(graph, boards, timer, delay):
    def raft(rounds):
        return timed_row(graph, boards, RAFT, timer, failover=False, delay=delay, rounds=rounds)

    rounds = int(round_trip_advice([raft(1)]).split("--rounds")[1])
    assert raft(rounds).enabled_1 > 0
    assert round_trip_advice([raft(rounds)]) is None


def test_the_suggested_rounds_shorten_no_other_row_and_are_not_repeated():
    never_won = row_of([], "ring", 10, RAFT, "plant", failover=False)._replace(
        enabled_0=1, enabled_1=0
    )
    assert round_trip_advice([never_won]).endswith("--rounds 10")
    assert round_trip_advice([never_won._replace(enabled_0=2, enabled_1=1)]).endswith("--rounds 10")
    assert round_trip_advice([never_won._replace(enabled_1=1)]) is None
    assert round_trip_advice([never_won, row_of([], rounds=40)]).endswith("--rounds 40")
    assert "--rounds" not in round_trip_advice([never_won._replace(rounds=10)])


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("0:0.3:0.1", [0, 0.1, 0.2, 0.3]),
        ("0:20%:10%,50%,10%", [0, 0.1, 0.2, 0.5]),
        ("1e-5:0.001:x10", [1e-5, 1e-4, 1e-3]),
    ],
)
def test_a_loss_can_be_a_range(text, expected):
    assert parse_losses(text) == expected


@pytest.mark.parametrize("text", ["0:0.3", "0.3:0:0.1", "0:1:0", "0:0.1:x2", "x2", "", "0:nan:1"])
def test_an_invalid_range_of_losses_is_named(text):
    with pytest.raises(ValueError, match=f"--loss '{text}'"):
        parse_losses(text)


@pytest.mark.parametrize("option", ["--timer gossip", "--failover"])
@pytest.mark.parametrize(
    "other", ["--bus can", "--processes", "--exact", "--channel superposition"]
)
def test_an_unsupported_combination_is_rejected_by_name(option, other, tmp_path):
    arguments = f"consensus --boards 3 {option} {other}".split()
    result = without_figures("measure", *arguments, "--out", tmp_path / "out")
    assert result.exit_code == ExitCode.BAD_INPUT
    assert all(flag.split()[0] in result.output for flag in (option, other))


def test_a_schedule_is_rejected_by_name(tmp_path):
    (tmp_path / "arcs.txt").write_text("a b\nb a 1\nb c 2\nc b\n")
    with pytest.raises(decmesh.FailedError, match=r"failover=True .* schedule of arcs"):
        decmesh.measure_consensus(graph=tmp_path / "arcs.txt", failover=True)


@pytest.mark.slow
def test_python_takes_timers_outages_and_a_range_of_losses():
    options = {"graph": "ring", "boards": 3, "epochs": 12, "workers": 1, "failover": True}
    table = decmesh.measure_consensus(timer=["plant", "gossip"], loss="0:0.1:0.1", **options)
    assert table.column("timer") == ["plant", "gossip"] * 2
    assert table.column("loss") == [0, 0, 0.1, 0.1]
    assert table[3]["failover_ms_max"] == timed_row(loss=0.1).failover_ms.max


@pytest.mark.slow
def test_an_interruption_saves_the_finished_cases(tmp_path):
    options = "--graph ring --boards 3,4 --loss 0 --epochs 12 --timer gossip --failover --workers 1"
    arguments = "measure", "consensus", *options.split(), "--out", "out"
    second_case = interrupting("decmesh.studies.consensus.timed_case.TimedCase.run", 2)

    def saved():
        lines = (tmp_path / "out/consensus.csv").read_text("utf-8").splitlines()
        return [*csv.DictReader(lines)]

    stopped = commands.decmesh(*arguments, cwd=tmp_path, env=second_case)
    assert stopped.returncode == ExitCode.STOPPED
    (first,) = saved()
    assert commands.decmesh(*arguments, cwd=tmp_path).returncode == ExitCode.OK
    assert [row == first for row in saved()] == [True, False]


@pytest.mark.slow
@pytest.mark.parametrize("graphs", [["ring"], ["ring", "line"]])
def test_the_figure_shows_failovers_and_marks_those_that_never_ended(graphs):
    ticks = {3: [4, 6, 8], 5: [7, 9, None]}
    results = [row_of(ticks[boards], graph, boards) for graph in graphs for boards in ticks]
    with style.context(["default", STYLE]):
        figure = comparison_drawing(results)
    panels = {axes.get_ylabel().split("\n")[0]: axes for axes in figure.axes}
    assert len(figure.axes) == 6 * len(graphs)
    assert [*panels["Fail-over"].lines[0].get_ydata()] == [6, 9]
    assert [text.get_text() for text in panels["Fail-over"].texts] == [">108"]
    assert [*panels["Longest overlap"].lines[0].get_ydata()] == [2, 2]
    assert re.search(r"Lost leaders per point: 3\b", caption_of(figure))


def test_the_captions_name_what_any_point_lacks():
    def captions(*results):
        return " ".join(leader_captions(results, lambda row: row.protocol))

    ended, endless = row_of([3]), row_of([None])
    untimed = row_of([], timer="plant", failover=False)
    assert "not measured" in captions(ended, untimed)
    assert "not measured" not in captions(ended, endless)
    assert "had not ended" in captions(ended, endless)
    assert "had not ended" not in captions(ended, untimed)
