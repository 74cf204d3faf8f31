"""Boards with one mistake each: for every clause one that breaks it, and nothing else.

A mistake is put around what our firmware does in memory. Some are planted bugs of the simulator.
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


def in_firmware(spoil: Callable[[Board], None]) -> Mistake:
    """What every board has that is let in."""

    def spoiled(boot: Method, run_id: int, incarnation: int) -> Board:
        board: Board = boot(run_id, incarnation)
        spoil(board)
        return board

    return lambda program: around(program, "boot", lambda boot: partial(spoiled, boot))


def in_elections(spoil: Callable[[Board], None]) -> Mistake:
    return in_firmware(lambda board: None if board.election is None else spoil(board))


def in_reply(change: Callable[[Input, Reply], Reply]) -> Mistake:
    """What it makes of something."""
    return lambda program: around(program, "give", lambda give: lambda one: change(one, give(one)))


def never(reaction: Reaction, instead: Reaction = Reaction.WAITS) -> Mistake:
    return in_reply(lambda _one, due: Reply(instead) if due.reaction is reaction else due)


def told(change: Callable[[TorqueFrame], TorqueFrame]) -> Mistake:
    """What it says to the plant."""

    def changed(_one: Input, due: Reply) -> Reply:
        if due.reaction is not Reaction.SAYS:
            return due
        return due._replace(frame=encode(change(decode(TorqueFrame, due.frame))))

    return in_reply(changed)


def asked(**fields: float) -> Mistake:
    def changed(_one: Input, due: Reply) -> Reply:
        if due.reaction is not Reaction.ASKS:
            return due
        request = decode_request(due.frame)._replace(**fields)  # type: ignore[arg-type]
        return due._replace(frame=encode_enrolment(request))

    return in_reply(changed)


def not_counted(counter: str) -> Mistake:
    number = COUNTERS.index(counter)
    return told(lambda said: said._replace(counted=said.counted * (said.counter != number)))


def stays_on(cue: Cue) -> Mistake:
    def stays(one: Input, due: Reply) -> Reply:
        leaves = one.cue is cue and due.reaction is Reaction.LEAVES
        return Reply() if leaves else due

    return in_reply(stays)


def stays_though(verdict: EnrolmentVerdict) -> Mistake:
    def stays(one: Input, due: Reply) -> Reply:
        refused = one.cue is Cue.ENROL and decode_reply(one.frame).verdict == verdict
        return Reply() if refused else due

    return in_reply(stays)


def leaves_when_frozen(program: Rehearsal) -> None:
    cues = [Cue.ENROL]

    def spoiled(give: Method, one: Input) -> Reply:
        cues.append(one.cue)
        reply: Reply = give(one)
        return Reply(Reaction.LEAVES) if cues[-2] is Cue.FREEZE else reply

    around(program, "give", lambda give: partial(spoiled, give))


def forgets_what_comes_early(program: Rehearsal) -> None:
    def spoiled(enrol: Method, answer: bytes) -> Reply:
        program._early = b""
        reply: Reply = enrol(answer)
        return reply

    around(program, "_enrol", lambda enrol: partial(spoiled, enrol))


def keeps_the_newest_frame_only(board: Board) -> None:
    def spoil(hearing: LinkReceiver, put: Method) -> Method:
        def spoiled(payload: bytes) -> int:
            tick: int = put(payload)
            for old in sorted(hearing._waiting)[:-1]:
                del hearing._waiting[old]
            return tick

        return spoiled

    on_links(board, "put", spoil)


def waits_for_nobody(board: Board) -> None:
    around(board, "missing", lambda _missing: lambda _observation: None)


def rate_is_told_backwards(board: Board) -> None:
    def spoil(bodies: Method) -> Method:
        def spoiled(*about: object) -> list[object]:
            told = bodies(*about)
            return [(tick, felt, (rad, -rate, *rest)) for tick, felt, (rad, rate, *rest) in told]

        return spoiled

    around(board.writer, "bodies", spoil)


def uses_what_cannot_be(board: Board) -> None:
    def spoil(_hearing: LinkReceiver, read: Method) -> Method:
        def spoiled(payload: bytes) -> LinkFrame | None:
            frame: LinkFrame | None = read(payload)
            if frame is None and len(payload) > 100:
                said, out_of_range = receive_any(payload)
                return said if out_of_range else None
            return frame

        return spoiled

    on_links(board, "read", spoil)


def receive_any(payload: bytes) -> tuple[LinkFrame | None, bool]:
    try:
        said, error = receive(LinkFrame, payload)
    except Exception:  # noqa: BLE001 - whatever is wrong with it, it is another mistake
        return None, False
    return said, error is not None and said.incarnation == 2 and said.tick == 3


def gives_up_in_a_storm(board: Board) -> None:
    def spoil(hearing: LinkReceiver, put: Method) -> Method:
        return lambda payload: NO_TICK if sum(hearing.refused.values()) > 100 else put(payload)

    on_links(board, "put", spoil)


def enabled_a_tick_late(board: Board) -> None:
    before: list[bool] = []

    def late(now: Statement) -> Statement:
        before.append(now.enabled)
        return now._replace(enabled=before[-2:][0])

    say(board, late)


def last_is_kept(board: Board) -> None:
    assert board.election is not None
    board.election.config = board.election.config._replace(keeps_last=True)


def forgets_what_the_predecessor_said(board: Board) -> None:
    def spoil(hearing: LinkReceiver, take: Method) -> Method:
        def spoiled(tick: int, neighbour: Neighbour) -> list[LinkFrame]:
            if neighbour.incarnation > max(hearing.incarnation, 1):
                hearing.newest_tick = NO_TICK
            arrived: list[LinkFrame] = take(tick, neighbour)
            return arrived

        return spoiled

    on_links(board, "take", spoil)


def without(**faults: float) -> Mistake:
    """Its links do not have these faults."""

    def spoil(board: Board) -> None:
        for hearing in board.hearings:
            hearing.link.parameters = hearing.link.parameters._replace(**faults)

    return in_firmware(spoil)


def own_link_stays_as_it_was(board: Board) -> None:
    link = board.view.link

    def spoil(obey: Method) -> Method:
        def spoiled(payload: bytes) -> None:
            obey(payload)
            board.view.link = link

        return spoiled

    around(board, "obey", spoil)


def on_links(board: Board, name: str, spoil: Callable[[LinkReceiver, Method], Method]) -> None:
    for hearing in board.hearings:
        assert isinstance(hearing, LinkReceiver)
        around(hearing, name, partial(spoil, hearing))


MISTAKES: dict[str, Mistake] = {
    "enrolment": asked(mass_kg=1.0),
    "frames": told(lambda said: said._replace(incarnation=said.incarnation + 1)),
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
    "torque": told(lambda said: said._replace(torque_nm=0.999 * said.torque_nm)),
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
        lambda said: said._replace(links=tuple(use._replace(unheard_ticks=9) for use in said.links))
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
"""By the clause that each breaks."""
