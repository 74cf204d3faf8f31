"""The keys of a board that cannot be combined with a control law in C."""

from collections.abc import Iterator

from protocol.robot.settings import BoardSettings, RigSettings
from protocol.robot.step import step_param_problems


def compiled_conflicts(board: BoardSettings, rig: RigSettings) -> Iterator[str]:
    """Yield the conflicts of a board whose controller is in C, as `path: reason`."""
    assert board.controller is not None
    key, law = f"board.{board.joint}", f"the controller {board.controller.reference}"
    if board.joint in rig.commands:
        yield (
            f"{key}.command: an external program replaces the whole process, so {law} would not"
            " run; remove one of them"
        )
    if board.mcu is not None and board.mcu.elf_sha256 is not None:
        yield (
            f"{key}.mcu.elf: an ELF file replaces the whole firmware, so {law} would not run;"
            " remove the key to build the controller for the chip"
        )
    elif board.step is not None:
        yield (
            f"{key}.source: a source replaces the whole firmware, so {law} would not run; remove"
            " one of them"
        )
    elif board.joint in rig.serial:
        yield (
            f"{key}.serial: a real chip runs whole firmware (source), not {law}; to run the"
            f" controller on an emulated chip, use {key}.mcu instead"
        )
    built_in_servo = {
        "estimators": (board.estimators is not None, "remove the table"),
        "servo.derivative": (board.servo.derives_error, 'set it to "controlled-variable"'),
        "servo.delay_line": (board.servo.starts_empty, 'set it to "full"'),
    }
    for name, (is_set, fix) in built_in_servo.items():
        if is_set:
            yield f"{key}.{name}: configures the built-in servo, which {law} replaces; {fix}"
    yield from step_param_problems(board.joint, board.params)
