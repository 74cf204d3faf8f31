"""Every built-in study resumes from its journal with identical results."""

import pytest

from deploy.experiments.study.journal import JOURNAL
from deploy.experiments.sweep import journal_key
from deploy.scenario_file.load import load
from tests.commands import typed


def test_an_unused_input_keeps_the_key():
    paper = load("paper")
    assert journal_key(paper) == journal_key(paper, engine=None) == paper.digest.hex()
    assert len({journal_key(paper, engine=engine) for engine in (None, "a", "b")}) == 3


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "measure posture --sines 1 --cycles 2",
        "measure posture --raised-cosine 1",
        "study readings --only equation",
    ],
)
def test_resuming_repeats_only_the_damaged_case(command, tmp_path):
    words = *command.split(), "--out", tmp_path, "--json"
    first = typed(*words).stdout
    tables = {path: path.read_bytes() for path in tmp_path.glob("*.csv")}
    lost, *kept = (tmp_path / JOURNAL).read_bytes().splitlines()
    only_key = lost.partition(b",")[0] + b"}"
    lines = [*kept, b"5", b"{}", b"\xff", only_key, lost[:50]]
    (tmp_path / JOURNAL).write_bytes(b"\n".join(lines))
    assert typed(*words).stdout == first
    assert {path: path.read_bytes() for path in tables} == tables != {}
    assert (tmp_path / JOURNAL).read_bytes().splitlines() == [*lines, lost]
