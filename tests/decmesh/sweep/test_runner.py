"""Every built-in study resumes from its journal with identical results."""

import json
import weakref

import pytest

from decmesh.launch.twin import gc_disabled
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.studies.interpretations.run import FITS, QUICK, cases
from decmesh.sweep.journal import JOURNAL
from decmesh.sweep.runner import _run_case, journal_key
from decmesh.verdict.analysis import RunAnalysis
from tests.commands import decmesh

COARSE = ("--set", "run.tick_ms=5", "--set", "run.substeps=auto")
"""A fifth of the ticks; the journal does not depend on the quality of the motion."""


def test_an_unused_input_keeps_the_key():
    paper = load("paper")
    assert journal_key(paper) == journal_key(paper, engine=None) == paper.digest.hex()
    assert len({journal_key(paper, engine=engine) for engine in (None, "a", "b")}) == 3


def test_the_key_covers_the_version_of_an_external_engine(monkeypatch):
    free = load("paper", ["run.engine=mujoco"])
    before = journal_key(free)
    monkeypatch.setattr("decmesh.sweep.runner.version", lambda _name: "0.0")
    assert journal_key(free) != before


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "measure posture --sines 1 --cycles 2",
        "measure posture --raised-cosine 1",
    ],
)
def test_resuming_repeats_only_the_damaged_case(command, tmp_path):
    argv = *command.split(), *COARSE, "--out", str(tmp_path), "--json"
    first = decmesh(*argv).stdout
    assert {run["ending"] for run in json.loads(first)["runs"]} == {"complete"}
    tables = {path: path.read_bytes() for path in tmp_path.glob("*.csv")}
    lost, *kept = (tmp_path / JOURNAL).read_bytes().splitlines()
    only_key = lost.partition(b",")[0] + b"}"
    lines = [*kept, b"5", b"{}", b"\xff", only_key, lost[:50]]
    (tmp_path / JOURNAL).write_bytes(b"\n".join(lines))
    assert decmesh(*argv).stdout == first
    assert {path: path.read_bytes() for path in tables} == tables != {}
    assert (tmp_path / JOURNAL).read_bytes().splitlines() == [*lines, lost]


@pytest.mark.slow
def test_a_fit_survives_the_journal():
    built_in, searched = cases(["equation"], QUICK, 1)
    assert len(set(map(FITS.key, (built_in, searched, searched._replace(seed=2))))) == 3
    result = FITS.task(built_in)
    assert FITS.decode(built_in, json.loads(json.dumps(FITS.encode(result)))) == result


@pytest.mark.slow
def test_a_run_on_two_legs_is_freed_before_the_next_case():
    run, analyses = simulated(load("biped", ["run.duration_s=0.05", "event=[]"])), []

    def live_analyses(_case):
        analyses.append(weakref.ref(RunAnalysis(run).legs["left"]))
        return sum(analysis() is not None for analysis in analyses)

    with gc_disabled():
        counts = [_run_case(live_analyses, lambda _: {}, (0, None))[1] for _ in range(3)]
    assert counts == [1, 1, 1]
