"""The implementations that would run a scenario's boards and its tick loop."""

from module_agent.backend import BackendChoice, IgnoredVariable, choose_backend
from module_agent.firmware.config import board_config
from protocol.robot.scenario import Scenario


def board_backends(scenario: Scenario) -> dict[str, BackendChoice]:
    """Return the backend of each board, by joint."""
    joints = scenario.joints[: len(scenario.built_in)]  # A socket's backend depends on its module.
    built_in = {joint: choose_backend(board_config(scenario, joint)) for joint in joints}
    external = BackendChoice("external", "the scenario specifies a command")
    for board in scenario.boards:
        if board.controller is not None and board.compiled is not None:
            choice = built_in[board.joint]
            place = f"on an emulated {board.mcu.core}" if board.mcu else "as a host library"
            reason = f"{choice.reason}; {board.controller.reference} runs {place}"
            built_in[board.joint] = choice._replace(reason=reason)
        elif (mcu := board.mcu) is not None:
            firmware = scenario.rig.firmware.get(board.joint, "built-in firmware")
            reason = f"{firmware} on an emulated {mcu.core} at {mcu.clock_mhz:g} MHz"
            built_in[board.joint] = BackendChoice("C", reason)
        elif board.step is not None:
            reason = f"{scenario.rig.firmware[board.joint]} as a host library"
            built_in[board.joint] = BackendChoice("C", reason)
    return built_in | dict.fromkeys(scenario.rig.commands, external)


def backend_lines(
    backends: dict[str, BackendChoice], tick_loop: BackendChoice | None, *, verbose: bool
) -> list[str]:
    """Name the boards' backends and the tick loop; unless `verbose`, only the unexpected ones."""
    groups: dict[BackendChoice, list[str]] = {}
    for joint, choice in backends.items():
        groups.setdefault(choice, []).append(joint)
    choices = {f"backend of {', '.join(joints)}": choice for choice, joints in groups.items()}
    if tick_loop is not None:
        choices["tick loop of in-process runs"] = tick_loop
    return [
        f"{subject}: {choice.backend} ({choice.reason})"
        for subject, choice in choices.items()
        if verbose or choice.backend == "Python" or isinstance(choice, IgnoredVariable)
    ]
