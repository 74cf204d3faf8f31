"""Each clause detects its own mutant, and no other clause does."""

from functools import cache

import pytest

from decmesh.conformance import script_builders
from decmesh.conformance.clauses import CLAUSES
from decmesh.conformance.comparison import ScriptRun
from decmesh.conformance.script import Cue, Script, ScriptRunner, build_script
from decmesh.conformance.script_builders import ScriptBuilder, ScriptedRobot
from decmesh.conformance.suite import ConformanceSuite
from protocol.wire.frames import LinkFrame, decode, encode
from tests.decmesh.conformance.mutants import MUTANTS, Mutant


@cache
def robot() -> ScriptedRobot:
    return ScriptedRobot("paper", (), "ankle")


@cache
def cached_builder(builder: ScriptBuilder) -> ScriptBuilder:
    """Build a script once and return a builder that reuses it for all mutants."""
    script = builder(robot())
    return lambda _robot: script


def failed_clauses(mutant: Mutant | None) -> list[str]:
    """Return the names of the clauses that a mutant fails."""

    def run(script: Script) -> ScriptRun:
        runner = ScriptRunner(script.scenario, script.joint)
        if mutant is not None:
            mutant(runner)
        replies = []
        for given, expected in script.steps:
            replies.append(runner.feed(given))
            if replies[-1].reaction is not expected.reaction:
                break
        return ScriptRun(tuple(replies))

    clauses = [clause._replace(builder=cached_builder(clause.builder)) for clause in CLAUSES]
    suite = ConformanceSuite(robot(), run)
    return [verdict.clause.name for verdict in suite.run(clauses, []) if verdict in suite.failed]


def test_every_clause_has_a_mutant() -> None:
    assert set(MUTANTS) == {clause.name for clause in CLAUSES}


@pytest.mark.slow
def test_unmodified_firmware_passes_all_clauses() -> None:
    assert failed_clauses(None) == []


@pytest.mark.slow
@pytest.mark.parametrize("name", MUTANTS)
def test_mutant_fails_only_its_own_clause(name: str) -> None:
    assert failed_clauses(MUTANTS[name]) == [name]


@pytest.mark.slow
def test_a_quorum_scenario_has_election_scripts_that_compare_the_votes() -> None:
    scripted = ScriptedRobot("paper", ["election.protocol=quorum"], "knee")
    assert script_builders.keep_last(scripted).scenario.election.incomplete == "keep-last"
    clause = next(clause for clause in CLAUSES if clause.name == "election")
    replies = [
        clause.values(expected) for _, expected in clause.builder(scripted).steps if expected.links
    ]
    assert any((7.0,) in reply.values() for reply in replies)


def test_a_compact_scenario_sends_and_expects_compact_frames() -> None:
    script = script_builders.nominal(ScriptedRobot("paper", ["run.link_frame=compact"], "knee"))
    edited = [
        given._replace(frame=encode(decode(LinkFrame, given.frame)))
        if given.cue is Cue.RECEIVE
        else given
        for given in script.inputs
    ]
    assert build_script(script.scenario, "knee", edited).inputs == script.inputs
    reply = [expected for _, expected in script.steps if expected.links][-1]
    full = reply._replace(links=tuple(encode(decode(LinkFrame, frame)) for frame in reply.links))
    clause = next(clause for clause in CLAUSES if clause.links)
    assert clause.values(full) != clause.values(reply)
