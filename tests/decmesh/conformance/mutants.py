"""Mutant boards: for each clause, one with a single defect that fails only that clause.

A mutant wraps the built-in firmware in memory. Some reuse the simulator's mutants.
"""

from collections.abc import Callable
from functools import partial

from decmesh.conformance.script import Cue, Input, Reaction, Rehearsal, Reply
from module_agent.firmware.board import Board
from module_agent.firmware.frame_writer import Statement
from module_agent.firmware.link_receiver import LinkReceiver
from protocol.robot.states import COUNTERS
from protocol.wire.enrolment import (
    EnrolmentVerdict,
    decode_reply,
    decode_request,
    encode_enrolment,
)
from protocol.wire.frames import NO_TICK, LinkFrame, Neighbour, TorqueFrame, decode, encode, receive
from tests.sim.mutants import driving, elections, links, samples
from tests.sim.mutants.mutant import Method, around, say

Mistake = Callable[[Rehearsal], None]


def in_firmware(mutate: Callable[[Board], None]) -> Mistake:
    """Return a mutant that modifies every admitted board."""

    def mutated(boot: Method, run_id: int, incarnation: int) -> Board:
        board: Board = boot(run_id, incarnation)
        mutate(board)
        return board

    return lambda runner: around(runner, "boot", lambda boot: partial(mutated, boot))


def in_elections(mutate: Callable[[Board], None]) -> Mistake:
    return in_firmware(lambda board: None if board.election is None else mutate(board))


def in_reply(change: Callable[[Input, Reply], Reply]) -> Mistake:
    """Return a mutant that modifies the response to each input."""
    return lambda runner: around(
        runner, "give", lambda give: lambda given: change(given, give(given))
    )


def never(reaction: Reaction, instead: Reaction = Reaction.WAITS) -> Mistake:
    return in_reply(
        lambda _given, expected: Reply(instead) if expected.reaction is reaction else expected
    )


def told(change: Callable[[TorqueFrame], TorqueFrame]) -> Mistake:
    """Return a mutant that modifies every torque frame."""

    def changed(_given: Input, expected: Reply) -> Reply:
        if expected.reaction is not Reaction.SAYS:
            return expected
        return expected._replace(frame=encode(change(decode(TorqueFrame, expected.frame))))

    return in_reply(changed)


def asked(**fields: float) -> Mistake:
    def changed(_given: Input, expected: Reply) -> Reply:
        if expected.reaction is not Reaction.ASKS:
            return expected
        request = decode_request(expected.frame)._replace(**fields)  # type: ignore[arg-type]
        return expected._replace(frame=encode_enrolment(request))

    return in_reply(changed)


def not_counted(counter: str) -> Mistake:
    index = COUNTERS.index(counter)
    return told(lambda torque: torque._replace(counted=torque.counted * (torque.counter != index)))


def stays_on(cue: Cue) -> Mistake:
    def stays(given: Input, expected: Reply) -> Reply:
        exits = given.cue is cue and expected.reaction is Reaction.LEAVES
        return Reply() if exits else expected

    return in_reply(stays)


def stays_though(verdict: EnrolmentVerdict) -> Mistake:
    def stays(given: Input, expected: Reply) -> Reply:
        rejected = given.cue is Cue.ENROL and decode_reply(given.frame).verdict == verdict
        return Reply() if rejected else expected

    return in_reply(stays)


def leaves_when_frozen(runner: Rehearsal) -> None:
    cues = [Cue.ENROL]

    def mutated(give: Method, given: Input) -> Reply:
        cues.append(given.cue)
        reply: Reply = give(given)
        return Reply(Reaction.LEAVES) if cues[-2] is Cue.FREEZE else reply

    around(runner, "give", lambda give: partial(mutated, give))


def forgets_what_comes_early(runner: Rehearsal) -> None:
    def mutated(enrol: Method, answer: bytes) -> Reply:
        runner._early = b""
        reply: Reply = enrol(answer)
        return reply

    around(runner, "_enrol", lambda enrol: partial(mutated, enrol))


def keeps_the_newest_frame_only(board: Board) -> None:
    def mutate(receiver: LinkReceiver, put: Method) -> Method:
        def mutated(payload: bytes) -> int:
            tick: int = put(payload)
            for old in sorted(receiver._waiting)[:-1]:
                del receiver._waiting[old]
            return tick

        return mutated

    on_links(board, "put", mutate)


def waits_for_nobody(board: Board) -> None:
    around(board, "missing", lambda _missing: lambda _observation: None)


def rate_is_told_backwards(board: Board) -> None:
    def mutate(bodies: Method) -> Method:
        def mutated(*args: object) -> list[object]:
            samples_sent = bodies(*args)
            return [
                (tick, has_dynamics, (rad, -rate, *rest))
                for tick, has_dynamics, (rad, rate, *rest) in samples_sent
            ]

        return mutated

    around(board.writer, "bodies", mutate)


def uses_what_cannot_be(board: Board) -> None:
    def mutate(_receiver: LinkReceiver, read: Method) -> Method:
        def mutated(payload: bytes) -> LinkFrame | None:
            frame: LinkFrame | None = read(payload)
            if frame is None and len(payload) > 100:
                parsed, out_of_range = receive_any(payload)
                return parsed if out_of_range else None
            return frame

        return mutated

    on_links(board, "read", mutate)


def receive_any(payload: bytes) -> tuple[LinkFrame | None, bool]:
    try:
        frame, error = receive(LinkFrame, payload)
    except Exception:  # noqa: BLE001 - any other defect belongs to another mutant
        return None, False
    return frame, error is not None and frame.incarnation == 2 and frame.tick == 3


def gives_up_in_a_storm(board: Board) -> None:
    def mutate(receiver: LinkReceiver, put: Method) -> Method:
        return lambda payload: NO_TICK if sum(receiver.refused.values()) > 100 else put(payload)

    on_links(board, "put", mutate)


def enabled_a_tick_late(board: Board) -> None:
    history: list[bool] = []

    def late(statement: Statement) -> Statement:
        history.append(statement.enabled)
        return statement._replace(enabled=history[-2:][0])

    say(board, late)


def last_is_kept(board: Board) -> None:
    assert board.election is not None
    board.election.config = board.election.config._replace(keeps_last=True)


def forgets_what_the_predecessor_said(board: Board) -> None:
    def mutate(receiver: LinkReceiver, take: Method) -> Method:
        def mutated(tick: int, neighbour: Neighbour) -> list[LinkFrame]:
            if neighbour.incarnation > max(receiver.incarnation, 1):
                receiver.newest_tick = NO_TICK
            arrived: list[LinkFrame] = take(tick, neighbour)
            return arrived

        return mutated

    on_links(board, "take", mutate)


def without(**faults: float) -> Mistake:
    """Return a mutant whose links override these fault parameters."""

    def mutate(board: Board) -> None:
        for receiver in board.hearings:
            receiver.link.parameters = receiver.link.parameters._replace(**faults)

    return in_firmware(mutate)


def own_link_stays_as_it_was(board: Board) -> None:
    segment = board.view.link

    def mutate(apply_command: Method) -> Method:
        def mutated(payload: bytes) -> None:
            apply_command(payload)
            board.view.link = segment

        return mutated

    around(board, "obey", mutate)


def on_links(board: Board, name: str, mutate: Callable[[LinkReceiver, Method], Method]) -> None:
    for receiver in board.hearings:
        assert isinstance(receiver, LinkReceiver)
        around(receiver, name, partial(mutate, receiver))


MISTAKES: dict[str, Mistake] = {
    "enrolment": asked(mass_kg=1.0),
    "frames": told(lambda torque: torque._replace(incarnation=torque.incarnation + 1)),
    "end": stays_on(Cue.END),
    **{
        f"refused: {verdict.name.lower().replace('_', ' ')}": stays_though(verdict)
        for verdict in EnrolmentVerdict
        if verdict
    },
    "freeze": leaves_when_frozen,
    "overtaken": forgets_what_comes_early,
    "warm-up": in_firmware(driving.torque_is_sent_while_syncing),
    "said again": never(Reaction.SAYS_AGAIN),
    "early frames": in_firmware(keeps_the_newest_frame_only),
    "missing frame": in_firmware(waits_for_nobody),
    "body": in_firmware(rate_is_told_backwards),
    "torque": told(lambda torque: torque._replace(torque_nm=0.999 * torque.torque_nm)),
    "useless frames": in_firmware(uses_what_cannot_be),
    "storm": in_firmware(gives_up_in_a_storm),
    "replaced": stays_on(Cue.OBSERVE),
    "wrong size": not_counted("refused_size"),
    "wrong CRC": not_counted("refused_corrupt"),
    "wrong version": not_counted("refused_version"),
    "malformed": not_counted("refused_malformed"),
    "wrong run": not_counted("refused_run"),
    "old incarnation": not_counted("refused_incarnation"),
    "late frame": not_counted("refused_tick"),
    "out of range": not_counted("refused_range"),
    "receipts": told(
        lambda torque: torque._replace(
            links=tuple(use._replace(unheard_ticks=9) for use in torque.links)
        )
    ),
    "election": in_firmware(links.gossip_is_of_the_epoch_before),
    "latch": in_firmware(enabled_a_tick_late),
    "in doubt": in_elections(last_is_kept),
    "keep-last": in_elections(elections.last_is_not_kept),
    "gaps": in_firmware(samples.extrapolation_goes_half_the_way),
    "memory": in_firmware(samples.samples_are_kept_for_ever),
    "sensors": in_firmware(samples.sensors_are_believed_again_at_once),
    "given up": never(Reaction.BEGINS_ANEW, instead=Reaction.LEAVES),
    "another plant": asked(former_run=0),
    "hot-plug": in_elections(elections.newcomer_is_enabled),
    "successor": in_firmware(forgets_what_the_predecessor_said),
    "loss": without(loss=0.0),
    "bursts": without(burst_start=0.0),
    "delays": in_firmware(links.late_frames_are_a_tick_later),
    "cut": in_firmware(links.links_stay_as_they_were),
    "reference": in_firmware(links.reference_stays_as_it_was),
    "own link": in_firmware(own_link_stays_as_it_was),
}
"""The mutants, by the clause that each fails."""
