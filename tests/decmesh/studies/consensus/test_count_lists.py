"""Lists and ranges of boards and rounds."""

import json

import pytest

import decmesh as api
from decmesh.studies.consensus.count_lists import parse_counts
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.decmesh.studies.without_figures import without_figures


@pytest.mark.parametrize(
    ("text", "counts"),
    [
        ("7", [7]),
        ("5, 3,5", [5, 3]),
        ("3:6", [3, 4, 5, 6]),
        ("10:55:20", [10, 30, 50]),
        ("2:16:x2,3", [2, 4, 8, 16, 3]),
        ("2:4:x1.2", [2, 3]),
        ("10:100000:x100", [10, 1000, 100_000]),
    ],
)
def test_values_and_ranges_are_expanded(text, counts):
    assert parse_counts(text, "--boards") == counts


@pytest.mark.parametrize(
    "text", ["", "2.5", "3:", "6:3", "3:6:0", "3:6:0.5", "3:6:x1", "3:6:x", "1:2:3:4", "2:99999999"]
)
def test_an_invalid_item_is_named(text):
    with pytest.raises(ValueError, match=f"^--boards '{text}'"):
        parse_counts(f"3,{text}", "--boards")


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"protocol": "quorum"}, {"channel": "superposition"}])
@pytest.mark.usefixtures("_forked_workers")
def test_a_list_of_rounds_gives_the_rows_of_its_single_values(options):
    def measure(rounds):
        return api.measure_consensus(
            boards="3:4", graph="line", loss=0.2, epochs=10, rounds=rounds, workers=1, **options
        )

    six, eight = measure(6), measure(8)
    assert measure([6, 8]) == [row for pair in zip(six, eight, strict=True) for row in pair]


@pytest.mark.slow
def test_a_resumed_measurement_adds_further_rounds(tmp_path):
    def measure(rounds):
        options = "--graph line --boards 3 --loss 0.2 --epochs 10 --workers 1 --json"
        process = without_figures(
            "measure", "consensus", *options.split(), "--rounds", rounds, "--out", tmp_path
        )
        return json.loads(process.stdout)["cases"]

    first, both = measure("3"), measure("2:3")
    assert [row["rounds"] for row in both] == [2, 3]
    assert both[1:] == first


@pytest.mark.slow
@pytest.mark.parametrize("rounds", ["0", "2,200000", "auto"])
def test_invalid_rounds_are_rejected(rounds):
    process = decmesh("measure", "consensus", "--rounds", rounds)
    assert process.returncode == ExitCode.BAD_INPUT
    assert "--rounds" in process.stderr
    assert rounds.split(",")[-1] in process.stderr
