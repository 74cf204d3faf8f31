"""Entry point of one joint board: `python -m module_agent knee --scenario paper`."""

import argparse
import signal
import sys
from pathlib import Path

from module_agent.firmware.config import BoardConfig, board_config
from module_agent.process import configuration
from module_agent.process.open_files import flushed_before_exit
from module_agent.process.runtime import serve
from protocol.process import priority
from protocol.process.addresses import parse_port
from protocol.process.exit_codes import ExitCode, rejection_code
from protocol.process.os_errors import run_main_with_hard_exit
from protocol.process.scenario_loader import exit_code_of, load, load_module
from protocol.process.stop_signals import StoppedError, stop_at_end_of_input, stop_on_signals
from protocol.robot.modules import Module, ModuleError, module_advice
from protocol.robot.scenario import Scenario, ScenarioError
from protocol.wire.enrolment import EnrolmentVerdict
from protocol.wire.wiring import Rig, rig_of


class UnknownJointError(Exception):
    """The body has no such joint."""


def main() -> int:
    """Start one board, and return its exit code."""
    arguments = _parse_arguments()
    name = arguments.joint or arguments.configuration
    try:
        stop_on_signals()
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGINT])  # `decmesh board` blocks it.
        if arguments.lifeline:
            stop_at_end_of_input()
        config, rig = _load_config(arguments)
        name = config.joint
        has_code = bool(config.controller or config.baseline or config.rule)
        with flushed_before_exit(config.joint, needed=has_code):
            return serve(
                config,
                rig,
                arguments.gdb,
                priority=arguments.realtime_priority,
                by_hand=not arguments.lifeline,
            )
    except UnknownJointError as error:
        print(error, file=sys.stderr)
        return rejection_code(EnrolmentVerdict.UNKNOWN_JOINT)
    except (ScenarioError, ModuleError) as error:
        print(error, file=sys.stderr)
        return exit_code_of(error)
    except StoppedError:
        print(f"{name}: stopped", file=sys.stderr)
        return ExitCode.STOPPED
    finally:
        if assignments := sys.modules.get("module_agent.custom.assignments"):  # Often not loaded.
            assignments.report_changes_to_parent()


def _load_config(arguments: argparse.Namespace) -> tuple[BoardConfig, Rig]:
    """Load the board's configuration and rig. Raises `ScenarioError` or `UnknownJointError`."""
    if arguments.configuration is not None:
        loaded = configuration.load(arguments.configuration)
        return loaded.board, loaded.rig
    scenario = load(arguments.scenario, arguments.set)
    if arguments.joint not in scenario.joints:
        joints = ", ".join(scenario.joints)
        raise UnknownJointError(f"{arguments.joint}: unknown joint; the body has {joints}")
    module = _load_socket_module(scenario, arguments.joint, arguments.module)
    return board_config(scenario, arguments.joint, module), rig_of(scenario)


def _load_socket_module(scenario: Scenario, joint: str, source: str | None) -> Module | None:
    """Read the module that a socket needs. Raises `ModuleError`."""
    is_socket = scenario.joints.index(joint) in scenario.sockets
    if source is None:
        if is_socket:
            advice = module_advice(board.link for board in scenario.boards)
            raise ModuleError(f"{joint} is a socket; add a module, {advice}")
        return None
    if not is_socket:
        raise ModuleError(f"{joint} is not a socket; omit --module")
    return load_module(source, scenario.run.tick_s * 1e3)


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m module_agent",
        description="Run one board: enrol with the plant and control a joint until the run ends.",
        epilog="Example: python -m module_agent knee --scenario paper",
    )
    parser.add_argument("joint", nargs="?", help="the joint to drive, such as knee")
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument(
        "--scenario", help="built-in scenario name, .toml file or resolved .json file"
    )
    source.add_argument(
        "--configuration",
        type=Path,
        metavar="FILE",
        help="file written by decmesh deploy; replaces the joint and --scenario",
    )
    parser.add_argument(
        "--module",
        metavar="FILE",
        help="module file or built-in module to attach to the socket; needs --scenario",
    )
    parser.add_argument(
        "--set",
        action="append",
        default=[],
        metavar="KEY=VALUE",
        help="override a scenario value; must match the plant",
    )
    parser.add_argument(
        "--gdb", type=parse_port, metavar="PORT", help="serve GDB on loopback for the emulated chip"
    )
    parser.add_argument(priority.FLAG, action="store_true", help=priority.HELP)
    parser.add_argument(
        "--lifeline", action="store_true", help="exit when standard input is closed"
    )
    arguments = parser.parse_args()
    if (arguments.joint is None) == (arguments.configuration is None):
        parser.error("specify a joint and --scenario, or --configuration")
    if arguments.module is not None and arguments.configuration is not None:
        parser.error("--module needs a socket and --scenario instead of --configuration")
    return arguments


if __name__ == "__main__":
    run_main_with_hard_exit(main)
