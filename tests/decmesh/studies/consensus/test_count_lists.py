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


@pytest.mark.parametrize(("text", "count"), [("3:6:4", 1), ("3:6:x4,2:3:5", 2), ("3:6:3,7", 0)])
def test_each_range_with_one_value_is_reported(text, count):
    lines = []
    assert parse_counts(text, "--boards", lines.append) == parse_counts(text, "--boards")
    assert [line.startswith("warning: --boards: the step exceeds") for line in lines] == [
        True
    ] * count


@pytest.mark.slow
@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize(
    ("name", "text"), [("loss", "0:0.3:4"), ("boards", "3:5:4"), ("rounds", "2:5:4")]
)
def test_a_step_that_exceeds_its_range_warns_and_changes_nothing(name, text, caplog, tmp_path):
    options = {"graph": "line", "boards": 3, "loss": 0, "rounds": 2, "epochs": 5, "workers": 1}
    assert api.measure_consensus(**options | {name: text}) == api.measure_consensus(**options)
    (logged,) = caplog.messages
    assert f"{name}: the step exceeds" in logged
    flags = [f"--{key}={value}" for key, value in (options | {name: text}).items()]
    result = without_figures("measure", "consensus", *flags, "--out", tmp_path)
    assert result.exit_code == ExitCode.OK
    assert f"--{name}: the step exceeds" in result.stderr
