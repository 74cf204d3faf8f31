"""The one table covers all elections, marks its lower bounds and fits a terminal."""

import json
import re
from pathlib import Path
from random import Random

import pytest

from decmesh.cli.table_layout import natural_width
from decmesh.studies.consensus.case import Epoch
from decmesh.studies.consensus.network import BatchResult
from decmesh.studies.consensus.precision import lower_bound_note, lower_bound_text
from decmesh.studies.consensus.process_reports import Ballots, Votes
from decmesh.studies.consensus.run import Quantiles, Rates, records, rows
from decmesh.studies.consensus.table import consensus_table
from decmesh.studies.consensus.table_notes import legend_lines
from tests.decmesh.studies.consensus.test_comparison import case, row

REFERENCE = Path(__file__).parents[4] / "deploy/docs/reference/elections.md"


def row_of(taken, walls_ms, **options):
    single = case(boards=5, loss=0.3, **options)
    epochs = [Epoch(n, each, 1, walls_ms[n]) for n, each in enumerate(taken)]
    return next(rows([single], [BatchResult(single, epochs)]))


def cells(table):
    return {" ".join(each.header.split()): [*map(str, each.cells)] for each in table.columns}


def test_elections_without_agreement_count_and_unopposed_epochs_do_not():
    found = row_of([1, 0, 0, 0, 2, None, None, None], [None, 0.1, 0.1, 0.1, 2.0, 5.559, 6.0, 7.0])
    printed = cells(consensus_table([found], 200))
    headings = "mean rounds", "p50 rounds", "p99 rounds", "p50 wall ms", "p99 wall ms"
    assert [printed[each][0] for each in headings] == [">3.0", ">4", ">4", ">5.55", ">7"]
    assert found.election_rounds_mean is found.election_wall_ms.p50 is None
    assert (found.timed_epochs, found.wall_ms.max) == (4, 2.0)


def test_the_mean_and_the_wall_time_omit_unopposed_epochs():
    found = row_of([1, 0, 0, 4], [None, 0.1, 0.1, 3.0])
    assert (found.election_rounds_mean, *found.election_wall_ms) == (2.5, 3.0, 3.0, 3.0, 3.0)
    assert lower_bound_note([found]) is None


@pytest.mark.parametrize("seed", range(10))
def test_no_bound_exceeds_the_value_of_a_longer_observation(seed):
    random = Random(seed)
    taken = [random.randint(1, 8) for _ in range(30)]
    round_ms = [random.uniform(0.5, 3.0) for _ in taken]

    def observed(limit):
        walls_ms = [min(n, limit) * ms for n, ms in zip(taken, round_ms, strict=True)]
        rounds = [n if n <= limit else None for n in taken]
        return row_of(rounds, [None, *walls_ms[1:]], rounds=limit, bus="can")

    bounds, full = observed(4).bounds, observed(8)
    lows = *bounds.rounds, *bounds.ms, *bounds.wall_ms
    values = *full.election_rounds, *full.election_ms, *full.election_wall_ms
    assert all(low <= value for low, value in zip(lows, values, strict=True))
    assert bounds.rounds_mean < full.election_rounds_mean
    assert bounds.ms.max == full.decision_ms.max / 2


@pytest.mark.parametrize(("bound", "text"), [(0.29, ">0.29"), (11.99, ">11.9"), (1234.9, ">1,234")])
def test_a_bound_is_rounded_down(bound, text):
    assert lower_bound_text(bound) == text


def test_processes_time_an_election_without_agreement_until_its_end():
    ballots, votes = Ballots(case()), Votes(case())
    for board in range(3):
        ballot = [1, board, [board, board], 0, True, 0, 0, (2 + board) * 10**6]
        built_in = ballots.add(board, json.dumps(ballot))
        sent = [[[1, round_, [board, board]], round_ * board * 10**6] for round_ in range(3)]
        custom = votes.add(board, json.dumps([1, sent, True, None]))
    assert built_in[:4] == custom[:4] == (1, None, 3, 4.0)


@pytest.mark.parametrize("seed", range(12))
def test_the_printed_rounds_remove_every_bound_of_max_consensus(seed):
    random = Random(seed)
    network = random.choice(["line", "tree", "random"]), random.randint(6, 12)
    options = {"loss": random.choice([0.0, 0.3, 0.6]), "delay": random.choice([1, 2])}
    note = lower_bound_note([row(*network, rounds=1, **options)])
    rounds = int(re.search(r"--rounds (\d+)$", note)[1])
    assert None not in row(*network, rounds=rounds, **options).election_rounds


@pytest.mark.parametrize("protocol", ["event-triggered", "quorum"])
def test_another_protocol_is_promised_rounds_only_with_enough_repeats(protocol):
    found = [row(loss=0.5, protocol=protocol)]
    text = " ".join(legend_lines(found, consensus_table(found)))
    assert ">: " in text
    assert ("--rounds" in text) == ("repeats=" in text)
    assert ("repeats" in text, "quorum" in text) == (protocol != "quorum", protocol == "quorum")


def remedy(*results):
    return lower_bound_note(results).partition(" use ")[2]


def unfinished(parameters, **options):
    """Return a row of event-triggered without agreement. At 30 % loss, it needs 6 repeats."""
    return row_of([1, None], [None] * 2, protocol=f"event-triggered{parameters}", **options)


@pytest.mark.parametrize(
    ("parameters", "rounds", "bus", "expected"),
    [
        ("", 4, "can", "--protocol event-triggered/repeats=6 and more --rounds"),
        ("/repeats=5", 4, "none", r"--protocol event-triggered/repeats=6 --rounds \d+"),
        ("/repeats=6", 4, "none", r"--rounds \d+"),
        ("/repeats=9", 4, "can", "more --rounds"),
        ("/repeats=5", 200, "none", "--protocol event-triggered/repeats=6"),
        (
            "/threshold_rad=0.1",
            200,
            "can",
            "--protocol event-triggered/threshold_rad=0.1/repeats=6",
        ),
        ("/repeats=9", 200, "none", ""),
    ],
)
def test_the_remedy_names_only_what_is_too_low(parameters, rounds, bus, expected):
    assert re.fullmatch(expected, remedy(unfinished(parameters, rounds=rounds, bus=bus)))


def test_the_remedy_of_a_comparison_omits_a_protocol_with_enough_repeats():
    results = (unfinished(f"/repeats={repeats}", rounds=200) for repeats in (1, 2, 9))
    assert remedy(*results) == "--protocol event-triggered/repeats=6"


@pytest.mark.slow
@pytest.mark.parametrize("repeats", [1, 9, 20])
def test_the_remedy_removes_the_bounds_of_event_triggered(repeats):
    network, protocol = ("line", 5, 0.25), f"event-triggered/repeats={repeats}"
    words = remedy(row(*network, protocol=protocol)).split()
    options = dict(zip(words[::2], words[1::2], strict=True))
    assert ("--protocol" in options) == (repeats == 1)
    protocol, rounds = options.get("--protocol", protocol), int(options["--rounds"])
    assert lower_bound_note([row(*network, protocol=protocol, rounds=rounds)]) is None


def test_shared_settings_move_into_the_title_before_a_column_is_dropped():
    found = [row(loss=0.3), row(loss=0.3, protocol="event-triggered")]
    wide, narrow = consensus_table(found, 200), consensus_table(found)
    assert set(cells(wide)) - set(cells(narrow)) == {"graph", "boards", "loss", "R"}
    assert "line, 3 boards, 30% loss, R = 2" in narrow.title


@pytest.mark.parametrize(
    "label", ["raft:Raft", "deploy.examples.raft:Raft", "a/b:C/step=0.25/gain=2"]
)
@pytest.mark.parametrize("unopposed", [0, 1])
def test_a_comparison_of_processes_fits_80_columns_with_whole_names(label, unopposed):
    first = row_of([1, 2, None], [None, 120.5, 345.6])
    changes = {"graph": "random", "boards": 50, "rounds": 49, "protocol": label, "enabled_0": 3}
    table = consensus_table([first, first._replace(began_agreed_epochs=unopposed, **changes)])
    printed = cells(table)
    assert natural_width(table) <= 80
    assert printed["protocol"][1].replace("\n", "") == label
    assert ("several winners" in printed) == ("no winner" in printed)
    assert ("omitted" in " ".join(legend_lines([first], table))) == ("no winner" not in printed)
    assert "R for 0.1%" in printed


def test_the_reference_lists_all_columns():
    (record,) = records([case()], [])
    section = REFERENCE.read_text("utf-8").split("### Columns")[1].split("###")[0]
    names = set(re.findall(r"`([\w*]+)`", section))
    listed = {name.replace("*", each) for name in names for each in Quantiles._fields}
    listed |= {f"{n}_rate_{end}" for n in names & set(Rates._fields) for end in ("low", "high")}
    assert not set(record) - listed


def test_the_bound_of_the_mean_is_rounded_down():
    found = row_of([1, 3, None], [None] * 3)
    assert found.bounds.rounds_mean == pytest.approx(8 / 3)
    assert cells(consensus_table([found], 200))["mean rounds"] == [">2.6"]


def test_the_printed_rounds_do_not_shorten_a_row_that_agreed():
    note = lower_bound_note([row(boards=6, rounds=1), row(rounds=40)])
    assert int(note.split("--rounds")[1]) >= 40
