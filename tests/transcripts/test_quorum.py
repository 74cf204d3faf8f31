"""A readable transcript of a quorum with gossip: `quorum_leader_cut_off.txt` beside this file.

No frame contains a promise or a lease, so these are read from the Python boards.
"""

from collections.abc import Iterator

import pytest

from decmesh.launch.twin import Twin
from module_agent.firmware.board import Board
from module_agent.firmware.election.promises import NO_BOARD
from plant_server.session.record import TickRecord
from protocol.robot.event_text import EventFormatter
from protocol.robot.scenario import Scenario
from tests.transcripts.changes import Facts, describe_tick, only_changes
from tests.transcripts.stored import JOINTS, assert_matches, leaning_robot

PERIOD_TICKS, ROUNDS = 40, 24
SETTINGS = "election.protocol=quorum", "election.timer=gossip", f"election.rounds={ROUNDS}"
CUT = '{at_s=0.03, do="cut", link="knee-hip"}'
TITLE = """\
The hip leads, and is cut off in tick 30. Its lease ends before the promises that it was given.
Only then can the ankle and the knee vote for another board, so no tick has two leaders."""
LEGEND = """\
A tick is 1 ms. Each paragraph lists what has changed for each board. An epoch opens every 40
ticks, and each board then claims the lead. For 6 ticks, it adopts any more urgent claim that it
receives. Then it votes, which is a promise to vote for no other board for 52 ticks from the
adoption. Two of three votes win a lease, which lasts 51 ticks from the claim. The board with the
lease may move (y = 1). "Until" names the first tick without the promise or the lease."""


def describe_board(tick: int, board: Board) -> dict[str, str]:
    """With exact clocks, a pass of the control loop is a tick."""
    rule = board.election.rule
    promise_end, lease_end = (
        tick + end - rule.passes for end in (rule.promise_end, rule.lease_end)
    )
    voters = ", ".join(joint for index, joint in enumerate(JOINTS) if rule.votes >> index & 1)
    is_own = rule.best.board == board.config.index
    claim = "claims the lead" if is_own else f"adopts the claim of {JOINTS[rule.best.board]}"
    facts = {
        "claim": f"{claim} for epoch {tick // PERIOD_TICKS}",
        "promise": "is bound by no promise",
        "votes": f"knows {rule.votes.bit_count()} of 3 votes: {voters}" if voters else "",
        "lease": "has no lease",
        "y": f"has y = {board.enabled:d}",
    }
    if rule.promised != NO_BOARD and tick < promise_end:
        facts["promise"] = f"is promised to {JOINTS[rule.promised]} until tick {promise_end}"
    if tick < lease_end:
        facts["lease"] = f"has a lease until tick {lease_end}"
    return facts


def facts_by_tick(scenario: Scenario) -> Iterator[tuple[TickRecord, Facts]]:
    twin = Twin(scenario)
    for record in twin.run():
        if record.tick >= 0:
            boards = zip(JOINTS, twin.boards, strict=True)
            described = {joint: describe_board(record.tick, board) for joint, board in boards}
            yield (
                record,
                {
                    (joint, subject): text
                    for joint, facts in described.items()
                    for subject, text in facts.items()
                    if text
                },
            )


def ticks_with(text: str, joint: str, ticks: list[tuple[TickRecord, Facts]]) -> list[int]:
    return [
        record.tick
        for record, facts in ticks
        if any(owner == joint and fact.startswith(text) for (owner, _), fact in facts.items())
    ]


def test_a_change_of_the_leader_matches_its_transcript(pytestconfig: pytest.Config) -> None:
    scenario = leaning_robot(CUT, 2, *SETTINGS, period_ticks=PERIOD_TICKS)
    ticks = list(facts_by_tick(scenario))
    ankle, knee, hip = (ticks_with("has y = 1", joint, ticks) for joint in JOINTS)
    promised_until = min(ticks_with("is promised to hip", joint, ticks)[-1] for joint in JOINTS[:2])
    assert (knee, hip[-1], ankle[-1]) == ([], 50, 2 * PERIOD_TICKS - 1)
    assert hip[0] < 30 < hip[-1] < promised_until < ankle[0]
    formatter = EventFormatter.from_scenario(scenario)
    described = (
        "\n".join(describe_tick(record, changes, formatter))
        for record, changes in only_changes(ticks)
        if record.events or changes
    )
    assert_matches("quorum_leader_cut_off.txt", [TITLE, LEGEND, *described], pytestconfig)
