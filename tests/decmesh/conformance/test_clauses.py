"""Each clause detects its own mutant, and no other clause does."""

from functools import cache

import pytest

from decmesh.conformance import script_builders
from decmesh.conformance.clauses import CLAUSES
from decmesh.conformance.comparison import Performance
from decmesh.conformance.script import Cue, Rehearsal, Script, written
from decmesh.conformance.script_builders import Recipe, ScriptedRobot
from decmesh.conformance.suite import Examination
from protocol.wire.frames import LinkFrame, decode, encode
from tests.decmesh.conformance.mutants import MISTAKES, Mistake

pytestmark = pytest.mark.slow


@cache
def robot() -> ScriptedRobot:
    return ScriptedRobot("paper", (), "ankle")


@cache
def once(builder: Recipe) -> Recipe:
    """Build a script once and return a builder that reuses it for all mutants."""
    script = builder(robot())
    return lambda _robot: script


def failed(mutant: Mistake | None) -> list[str]:
    """Return the names of the clauses that a mutant fails."""

    def run(script: Script) -> Performance:
        runner = Rehearsal(script.scenario, script.joint)
        if mutant is not None:
            mutant(runner)
        replies = []
        for given, expected in script.steps:
            replies.append(runner.give(given))
            if replies[-1].reaction is not expected.reaction:
                break
        return Performance(tuple(replies))

    clauses = [clause._replace(recipe=once(clause.recipe)) for clause in CLAUSES]
    suite = Examination(robot(), run)
    return [
        verdict.clause.name for verdict in suite.examine(clauses, []) if verdict in suite.failed
    ]


def test_every_clause_has_a_mutant() -> None:
    assert set(MISTAKES) == {clause.name for clause in CLAUSES}


def test_unmodified_firmware_passes_all_clauses() -> None:
    assert failed(None) == []


@pytest.mark.parametrize("name", MISTAKES)
def test_mutant_fails_only_its_own_clause(name: str) -> None:
    assert failed(MISTAKES[name]) == [name]


def test_a_quorum_scenario_has_election_scripts_that_compare_the_votes() -> None:
    scripted = ScriptedRobot("paper", ["election.protocol=quorum"], "knee")
    assert script_builders.keep_last(scripted).scenario.election.incomplete == "keep-last"
    clause = next(clause for clause in CLAUSES if clause.name == "election")
    replies = [
        clause.values(expected) for _, expected in clause.recipe(scripted).steps if expected.links
    ]
    assert any((7.0,) in reply.values() for reply in replies)


def test_a_compact_scenario_sends_and_expects_compact_frames() -> None:
    script = script_builders.calm(ScriptedRobot("paper", ["run.link_frame=compact"], "knee"))
    edited = [
        given._replace(frame=encode(decode(LinkFrame, given.frame)))
        if given.cue is Cue.HEAR
        else given
        for given in script.inputs
    ]
    assert written(script.scenario, "knee", edited).inputs == script.inputs
    reply = [expected for _, expected in script.steps if expected.links][-1]
    full = reply._replace(links=tuple(encode(decode(LinkFrame, frame)) for frame in reply.links))
    clause = next(clause for clause in CLAUSES if clause.links)
    assert clause.values(full) != clause.values(reply)
