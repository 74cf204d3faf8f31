"""Every clause finds the mistake that it is about, and no other clause does."""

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
def once(recipe: Recipe) -> Recipe:
    """The script of a recipe, made once for all these boards."""
    script = recipe(robot())
    return lambda _robot: script


def failed(mistake: Mistake | None) -> list[str]:
    """The clauses that a board with this mistake breaks."""

    def play(played: Script) -> Performance:
        program = Rehearsal(played.scenario, played.joint)
        if mistake is not None:
            mistake(program)
        replies = []
        for given, due in played.steps:
            replies.append(program.give(given))
            if replies[-1].reaction is not due.reaction:
                break
        return Performance(tuple(replies))

    clauses = [clause._replace(recipe=once(clause.recipe)) for clause in CLAUSES]
    exam = Examination(robot(), play)
    return [one.clause.name for one in exam.examine(clauses, []) if one in exam.failed]


def test_every_clause_has_a_board_that_breaks_it() -> None:
    assert set(MISTAKES) == {clause.name for clause in CLAUSES}


def test_a_board_without_a_mistake_breaks_none() -> None:
    assert failed(None) == []


@pytest.mark.parametrize("name", MISTAKES)
def test_a_mistake_breaks_its_own_clause_and_no_other(name: str) -> None:
    assert failed(MISTAKES[name]) == [name]


def test_a_quorum_scenario_has_election_scripts_that_compare_the_votes() -> None:
    scripted = ScriptedRobot("paper", ["election.protocol=quorum"], "knee")
    assert script_builders.keep_last(scripted).scenario.election.incomplete == "keep-last"
    clause = next(clause for clause in CLAUSES if clause.name == "election")
    replies = [clause.values(due) for _, due in clause.recipe(scripted).steps if due.links]
    assert any((7.0,) in reply.values() for reply in replies)


def test_a_compact_scenario_sends_and_expects_compact_frames() -> None:
    script = script_builders.calm(ScriptedRobot("paper", ["run.link_frame=compact"], "knee"))
    edited = [
        one._replace(frame=encode(decode(LinkFrame, one.frame))) if one.cue is Cue.HEAR else one
        for one in script.inputs
    ]
    assert written(script.scenario, "knee", edited).inputs == script.inputs
    reply = [due for _, due in script.steps if due.links][-1]
    full = reply._replace(links=tuple(encode(decode(LinkFrame, one)) for one in reply.links))
    clause = next(clause for clause in CLAUSES if clause.links)
    assert clause.values(full) != clause.values(reply)
