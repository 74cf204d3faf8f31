"""Mutant boards: for each clause, one with a single defect that fails only that clause.

A mutant wraps the built-in firmware in memory. Some reuse the simulator's mutants.
"""

from collections.abc import Callable
from functools import partial

from decmesh.conformance.script import Cue, Input, Reaction, Reply, ScriptRunner
from module_agent.firmware.board import Board
from module_agent.firmware.election.epochs import Election
from module_agent.firmware.links.frame_writer import TickOutput
from module_agent.firmware.links.link_receiver import LinkReceiver
from protocol.robot.states import COUNTERS
from protocol.wire.enrolment import (
    EnrolmentVerdict,
    decode_reply,
    decode_request,
    encode_enrolment,
)
from protocol.wire.frames import (
    NO_TICK,
    LinkFrame,
    Neighbour,
    TorqueFrame,
    decode,
    encode,
    receive,
    seal,
)
from tests.sim.mutants import driving, elections, links, samples
from tests.sim.mutants.mutant import Method, modify_statement, wrap_method

Mutant = Callable[[ScriptRunner], None]


def in_firmware(mutate: Callable[[Board], None]) -> Mutant:
    """Return a mutant that modifies every admitted board."""

    def mutated(boot: Method, run_id: int, incarnation: int) -> Board:
        board: Board = boot(run_id, incarnation)
        mutate(board)
        return board

    return lambda runner: wrap_method(runner, "boot", lambda boot: partial(mutated, boot))


def in_elections(mutate: Callable[[Board], None]) -> Mutant:
    return in_firmware(lambda board: None if board.config.election is None else mutate(board))


def in_reply(change: Callable[[Input, Reply], Reply]) -> Mutant:
    """Return a mutant that modifies the response to each input."""
    return lambda runner: wrap_method(
        runner, "feed", lambda feed: lambda given: change(given, feed(given))
    )


def never(reaction: Reaction, instead: Reaction = Reaction.WAITS) -> Mutant:
    return in_reply(
        lambda _given, expected: Reply(instead) if expected.reaction is reaction else expected
    )


def in_torque_frame(change: Callable[[TorqueFrame], TorqueFrame]) -> Mutant:
    """Return a mutant that modifies every torque frame."""

    def changed(_given: Input, expected: Reply) -> Reply:
        if expected.reaction is not Reaction.SENDS:
            return expected
        return expected._replace(frame=encode(change(decode(TorqueFrame, expected.frame))))

    return in_reply(changed)


def in_request(**fields: float) -> Mutant:
    def changed(_given: Input, expected: Reply) -> Reply:
        if expected.reaction is not Reaction.REQUESTS:
            return expected
        request = decode_request(expected.frame)._replace(**fields)  # type: ignore[arg-type]
        return expected._replace(frame=encode_enrolment(request))

    return in_reply(changed)


def not_counted(counter: str) -> Mutant:
    index = COUNTERS.index(counter)
    return in_torque_frame(
        lambda torque: torque._replace(counted=torque.counted * (torque.counter != index))
    )


def does_not_exit_on(cue: Cue) -> Mutant:
    def stays(given: Input, expected: Reply) -> Reply:
        exits = given.cue is cue and expected.reaction is Reaction.EXITS
        return Reply() if exits else expected

    return in_reply(stays)


def ignores_rejection(verdict: EnrolmentVerdict) -> Mutant:
    def stays(given: Input, expected: Reply) -> Reply:
        rejected = given.cue is Cue.ENROL and decode_reply(given.frame).verdict == verdict
        return Reply() if rejected else expected

    return in_reply(stays)


def exits_when_frozen(runner: ScriptRunner) -> None:
    cues = [Cue.ENROL]

    def mutated(feed: Method, given: Input) -> Reply:
        cues.append(given.cue)
        reply: Reply = feed(given)
        return Reply(Reaction.EXITS) if cues[-2] is Cue.FREEZE else reply

    wrap_method(runner, "feed", lambda feed: partial(mutated, feed))


def drops_early_observation(runner: ScriptRunner) -> None:
    def mutated(enrol: Method, answer: bytes) -> Reply:
        runner._early = b""
        reply: Reply = enrol(answer)
        return reply

    wrap_method(runner, "_enrol", lambda enrol: partial(mutated, enrol))


def keeps_the_newest_frame_only(board: Board) -> None:
    def mutate(receiver: LinkReceiver, put: Method) -> Method:
        def mutated(payload: bytes) -> int:
            tick: int = put(payload)
            for old in sorted(receiver._waiting)[:-1]:
                del receiver._waiting[old]
            return tick

        return mutated

    on_links(board, "put", mutate)


def never_waits_for_frames(board: Board) -> None:
    wrap_method(board, "missing_link", lambda _missing: lambda _observation: None)


def sends_negated_rate(board: Board) -> None:
    def mutate(bodies: Method) -> Method:
        def mutated(*args: object) -> list[object]:
            return [body._replace(lower=(body.lower[0], -body.lower[1])) for body in bodies(*args)]

        return mutated

    wrap_method(board.writer, "bodies", mutate)


def accepts_out_of_range_frame(board: Board) -> None:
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


def checks_no_crc_after_a_gap(board: Board) -> None:
    def mutate(receiver: LinkReceiver, read: Method) -> Method:
        def mutated(payload: bytes) -> LinkFrame | None:
            has_gap = NO_TICK < receiver.newest_tick < receiver._consumed_tick
            frame: LinkFrame | None = read(seal(payload[:-4]) if has_gap else payload)
            return frame

        return mutated

    on_links(board, "read", mutate)


def stops_receiving_in_a_flood(board: Board) -> None:
    def mutate(receiver: LinkReceiver, put: Method) -> Method:
        return lambda payload: NO_TICK if sum(receiver.rejected.values()) > 100 else put(payload)

    on_links(board, "put", mutate)


def enabled_a_tick_late(board: Board) -> None:
    history: list[bool] = []

    def late(statement: TickOutput) -> TickOutput:
        history.append(statement.enabled)
        return statement._replace(enabled=history[-2:][0])

    modify_statement(board, late)


def always_keeps_last(board: Board) -> None:
    assert isinstance(board.election, Election)
    board.election.config = board.election.config._replace(keeps_last=True)


def forgets_last_tick_of_predecessor(board: Board) -> None:
    def mutate(receiver: LinkReceiver, take: Method) -> Method:
        def mutated(tick: int, neighbour: Neighbour) -> list[LinkFrame]:
            if neighbour.incarnation > max(receiver.incarnation, 1):
                receiver.newest_tick = NO_TICK
            arrived: list[LinkFrame] = take(tick, neighbour)
            return arrived

        return mutated

    on_links(board, "take", mutate)


def without_link_faults(**faults: float) -> Mutant:
    """Return a mutant whose links override these fault parameters."""

    def mutate(board: Board) -> None:
        for receiver in board.receivers:
            receiver.link.parameters = receiver.link.parameters._replace(**faults)

    return in_firmware(mutate)


def ignores_segment_change(board: Board) -> None:
    segment = board.view.segment

    def mutate(apply_command: Method) -> Method:
        def mutated(payload: bytes) -> None:
            apply_command(payload)
            board.view.segment = segment

        return mutated

    wrap_method(board, "apply_command", mutate)


def on_links(board: Board, name: str, mutate: Callable[[LinkReceiver, Method], Method]) -> None:
    for receiver in board.receivers:
        assert isinstance(receiver, LinkReceiver)
        wrap_method(receiver, name, partial(mutate, receiver))


MUTANTS: dict[str, Mutant] = {
    "enrolment": in_request(mass_kg=1.0),
    "frames": in_torque_frame(lambda torque: torque._replace(incarnation=torque.incarnation + 1)),
    "end": does_not_exit_on(Cue.END),
    **{
        f"refused: {verdict.name.lower().replace('_', ' ')}": ignores_rejection(verdict)
        for verdict in EnrolmentVerdict
        if verdict
    },
    "freeze": exits_when_frozen,
    "overtaken": drops_early_observation,
    "warm-up": in_firmware(driving.torque_is_sent_while_syncing),
    "said again": never(Reaction.RETRANSMITS),
    "early frames": in_firmware(keeps_the_newest_frame_only),
    "missing frame": in_firmware(never_waits_for_frames),
    "body": in_firmware(sends_negated_rate),
    "torque": in_torque_frame(lambda torque: torque._replace(torque_nm=0.999 * torque.torque_nm)),
    "useless frames": in_firmware(accepts_out_of_range_frame),
    "invalid frames": in_firmware(checks_no_crc_after_a_gap),
    "storm": in_firmware(stops_receiving_in_a_flood),
    "replaced": does_not_exit_on(Cue.OBSERVE),
    "wrong size": not_counted("refused_size"),
    "wrong CRC": not_counted("refused_corrupt"),
    "wrong version": not_counted("refused_version"),
    "malformed": not_counted("refused_malformed"),
    "wrong run": not_counted("refused_run"),
    "old incarnation": not_counted("refused_incarnation"),
    "late frame": not_counted("refused_tick"),
    "out of range": not_counted("refused_range"),
    "receipts": in_torque_frame(
        lambda torque: torque._replace(
            links=tuple(use._replace(unheard_ticks=9) for use in torque.links)
        )
    ),
    "election": in_firmware(links.gossip_is_of_the_epoch_before),
    "latch": in_firmware(enabled_a_tick_late),
    "in doubt": in_elections(always_keeps_last),
    "keep-last": in_elections(elections.last_is_not_kept),
    "gaps": in_firmware(samples.extrapolation_goes_half_the_way),
    "memory": in_firmware(samples.samples_are_kept_for_ever),
    "sensors": in_firmware(samples.sensors_are_believed_again_at_once),
    "given up": never(Reaction.RE_ENROLS, instead=Reaction.EXITS),
    "another plant": in_request(former_run=0),
    "hot-plug": in_elections(elections.newcomer_is_enabled),
    "successor": in_firmware(forgets_last_tick_of_predecessor),
    "loss": without_link_faults(loss=0.0),
    "bursts": without_link_faults(burst_start=0.0),
    "delays": in_firmware(links.late_frames_are_a_tick_later),
    "cut": in_firmware(links.links_stay_as_they_were),
    "reference": in_firmware(links.reference_stays_as_it_was),
    "own link": in_firmware(ignores_segment_change),
}
"""The mutants, by the clause that each fails."""
