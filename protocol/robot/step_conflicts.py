"""The boards and settings that cannot be combined with step boards."""

from collections.abc import Iterator, Sequence

from protocol.robot.bus import BusSettings
from protocol.robot.election_protocols import MAX_CONSENSUS
from protocol.robot.realtime_conflict import RealtimeConflict
from protocol.robot.settings import BoardSettings, ElectionSettings, RigSettings
from protocol.robot.step import step_param_problems

TO_CONTROLLER = "replace only the control law (controller=FILE.c:FUNCTION)"
"""The kind of custom C code that works with every feature of the built-in boards."""
SERVO_KEYS = (".controller", ".estimators", ".derivative", ".delay_line")
"""The keys of the control law, which a controller in C replaces as well."""


def step_conflicts(
    boards: Sequence[BoardSettings],
    *,
    rig: RigSettings,
    election: ElectionSettings,
    bus: BusSettings | None,
    in_realtime: bool,
    to_wired: str,
) -> Iterator[str]:
    """Yield the conflicts of a robot with at least one step board, as `path: reason`.

    `to_wired` has the overrides that a message recommends for a wireless robot.
    """
    first = next(board for board in boards if board.step is not None)
    for board in boards:
        if board.step is None:
            yield _mix_conflict(rig, board, first)
        else:
            yield from _board_conflicts(rig, board)
    if in_realtime:
        problem = f"run.mode: realtime is not supported with the step board {first.joint}"
        yield RealtimeConflict.of(problem, rig, f", or {TO_CONTROLLER}")
    unsupported = [("election.medium", "wireless", to_wired, election.air is not None)]
    if bus is not None:
        unsupported += [
            ("bus.kind", bus.kind, "bus.kind=can-fd", bus.kind == "rs485"),
            ("bus.arbitration", "slots", "bus.arbitration=priority", bus.arbitration == "slots"),
            ("bus.every_ticks", str(bus.every_ticks), "bus.every_ticks=1", bus.every_ticks != 1),
            ("bus.queue_frames", str(bus.queue_frames), "bus.queue_frames=1", bus.queue_frames > 1),
        ]
    for key, value, fix, applies in unsupported:
        if applies:
            yield (
                f"{key}: {value} is not supported with the step board {first.joint}; set {fix}, or"
                f" {TO_CONTROLLER}"
            )
    problem = f"needs the built-in firmware, which the step board {first.joint} does not run"
    if election.rule is not None:
        yield (
            f"election.rule: the custom rule {election.rule.reference} {problem}; remove it, or"
            f" {TO_CONTROLLER}"
        )
    if election.protocol != MAX_CONSENSUS.name:  # The default, so the key was not set.
        yield (
            f"election.protocol: {election.protocol} {problem}; set"
            f" election.protocol=max-consensus, or {TO_CONTROLLER}"
        )
    yield from _built_in_settings(
        first.joint,
        {
            "election.incomplete=each-side": election.incomplete != "each-side",
            "election.disabled_holds=controlled-variable": election.disabled_holds
            != "controlled-variable",
        },
    )


def _mix_conflict(rig: RigSettings, board: BoardSettings, other: BoardSettings) -> str:
    assert other.step is not None
    why = " (its ELF has no symbol decmesh_mailbox)" * (other.step.kind == "elf")
    problem = f"cannot read the CAN frames of the step board {other.joint}{why}"
    if board.socket:
        return (
            f"socket.{board.joint}: a module's built-in board {problem}; remove the socket, or"
            f" {TO_CONTROLLER}"
        )
    kinds = {
        "an external program": board.joint in rig.commands,
        "a board with a controller in C": board.compiled is not None,
        "mailbox firmware": board.mcu is not None,
        "a board with a JSON program or a Python controller": board.controller is not None,
    }
    kind = next((kind for kind, applies in kinds.items() if applies), "a built-in board")
    return (
        f"board.{board.joint}: {kind} {problem}; give all boards step firmware, or on"
        f" {other.joint} {TO_CONTROLLER} or the process (command)"
    )


def _board_conflicts(rig: RigSettings, board: BoardSettings) -> Iterator[str]:
    key = f"board.{board.joint}"
    if board.joint not in rig.firmware:
        yield f"{key}.step: requires a file in rig.firmware"
    if board.joint in rig.commands:
        yield f"{key}.command: a step board cannot also be an external program; remove one of them"
    if board.step is not None and board.step.kind == "elf" and board.mcu is None:
        yield f"{key}.step: an ELF file requires an mcu table"
    yield from _built_in_settings(
        board.joint,
        {
            f"{key}.controller": board.controller is not None,
            f"{key}.estimators": board.estimators is not None,
            f"{key}.servo.derivative=controlled-variable": board.servo.derives_error,
            f"{key}.servo.delay_line=full": board.servo.starts_empty,
            f"{key}.clock.overrun_at_s": bool(board.clock.overrun_ticks),
        },
    )
    yield from step_param_problems(board.joint, board.params)


def _built_in_settings(joint: str, differs: dict[str, bool]) -> Iterator[str]:
    """Yield a conflict for each setting that differs from its `key=default`, or `key` if unset."""
    for setting in filter(differs.__getitem__, differs):
        key, _, default = setting.partition("=")
        yield (
            f"{key}: configures the built-in firmware, which the step board {joint} does not run;"
            f" {f'set {setting}' if default else 'remove the key'}"
            + f", or {TO_CONTROLLER}"
            * (not key.endswith(SERVO_KEYS))
        )
