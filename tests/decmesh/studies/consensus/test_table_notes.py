"""At most four notes follow a table, and no warning displaces another."""

import re

import pytest

from decmesh.cli import terminal
from decmesh.cli.table_layout import natural_width
from decmesh.studies.consensus.table import consensus_table
from decmesh.studies.consensus.table_notes import legend_lines
from protocol.process.exit_codes import ExitCode
from tests.decmesh.studies.consensus.test_comparison import row
from tests.decmesh.studies.consensus.test_table import cells
from tests.decmesh.studies.consensus.timed_cases import RAFT
from tests.decmesh.studies.without_figures import without_figures

PROTOCOLS = f"--protocol max-consensus,event-triggered,quorum,{RAFT}"


def test_all_warnings_fit_into_four_notes():
    plain = row(boards=5, loss=0.4, rounds=3)
    results = [
        plain._replace(graph="random", bus="can", cores=2, began_agreed_epochs=1),
        plain._replace(protocol=RAFT, failovers=1, faulted_epochs=1, enabled_2_or_more=0),
        plain._replace(protocol="quorum", failed=0.0),
    ]
    notes = legend_lines(results, consensus_table(results))
    text = " ".join(" ".join(notes).split())
    assert len(notes) == 4
    assert max(len(line) for note in notes for line in note.splitlines()) <= 80
    for words in (
        *("lower bound", "2 cores", "began in agreement", "has not failed", "outage", "faulted"),
        *("not election.rounds", "share a clock", "sampled 0.0%", "memory", "random graph"),
    ):
        assert words in text


@pytest.mark.parametrize("protocol", ["max-consensus", "event-triggered"])
def test_advised_options_stay_on_one_line_at_every_width(protocol):
    results = [row(boards=5, loss=0.3, rounds=2, protocol=protocol)]
    table = consensus_table(results)
    unwrapped = "\n".join(legend_lines(results, table, 999))
    advised = re.findall(r"use (--.*?)\.?$", unwrapped, re.MULTILINE)
    assert len(advised) == 2
    for width in range(60, 121):
        text = "\n".join(legend_lines(results, table, width))
        assert all(options in text for options in advised), width


def test_a_calm_table_has_only_the_headings_the_clock_and_the_precision():
    headings, clock, precision = legend_lines([row()], consensus_table([row()]))
    assert headings.startswith("R: rounds per election. R for 0.1%: ")
    assert ("share a clock" in clock, "confidence" in precision) == (True, True)


@pytest.mark.parametrize("protocol", ["max-consensus", "event-triggered", "quorum", RAFT])
def test_no_count_of_rounds_is_advised_on_a_bus(protocol):
    results = [row(boards=5, loss=0.3, rounds=2, bus="can", protocol=protocol)]
    table = consensus_table(results, 200)
    assert not re.search(r"--rounds\s+\d", " ".join(legend_lines(results, table)))
    assert "R for 0.1%" not in cells(table)


@pytest.mark.parametrize(("bus", "heading"), [("none", "R for 0.1%"), ("can-fd", "ms for 0.1%")])
def test_the_column_for_the_goal_stays_at_80_columns(bus, heading):
    results = [
        row(boards=boards, loss=loss, rounds=rounds, bus=bus, protocol=protocol)
        for boards, loss, rounds in ((4, 0.01, 5), (6, 0.2, 12))
        for protocol in ("max-consensus", "quorum")
    ]
    table = consensus_table(results, 80)
    assert natural_width(table) <= 80 < natural_width(consensus_table(results, 200))
    assert [cell.startswith("≤ ") for cell in cells(table)[heading]] == [False, True] * 2
    assert f"{heading}: " in " ".join(legend_lines(results, table, 999))


@pytest.mark.slow
@pytest.mark.parametrize(
    "options",
    [
        f"--graph line,random {PROTOCOLS} --rounds 2,8",
        f"--graph line {PROTOCOLS} --bus none,can --delay 0,1ms",
        f"--graph line,ring {PROTOCOLS} --timer plant,gossip --failover",
        f"--graph ring {PROTOCOLS} --timer plant,gossip --delay 1ms",
        "--graph arcs.txt --protocol max-consensus,quorum",
        "--channel superposition",
        f"--graph line --exact --protocol max-consensus,{RAFT} --rounds 2",
    ],
)
def test_at_most_four_notes_follow_each_table(options, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "arcs.txt").write_text("a b\nb a 1\nb c 2\nc b\n")
    size = "--boards 2" if "--exact" in options else "--boards 4 --epochs 10"
    arguments = f"consensus --loss 0,0.3 --workers 1 --out out {size} {options}".split()
    printed = []
    monkeypatch.setattr(terminal, "print_table", lambda _table: printed.append("\n"))
    monkeypatch.setattr(terminal, "print_dim", printed.append)
    assert without_figures("measure", *arguments).exit_code == ExitCode.OK
    blocks = "\n".join(printed).split("\n\n")
    counts = [len(re.findall(r"(?m)^\S", block)) for block in blocks]
    assert 2 <= max(counts) <= 4
