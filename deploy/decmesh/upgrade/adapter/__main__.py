"""Start a wire-1 board program on a private loopback network and bridge it to the robot."""

import argparse
import errno
import json
import secrets
import shutil
import socket
import subprocess
import sys
from contextlib import ExitStack, closing, suppress
from pathlib import Path

import zenoh

from decmesh.isolation import exit_with_parent
from decmesh.launch.reservations import reserve
from decmesh.upgrade.adapter.bridge import Bridge
from decmesh.upgrade.adapter.scenario import check_supported, old_scenario
from module_agent.firmware.config import BoardConfig, board_config
from protocol.process.credentials import with_credentials
from protocol.process.exit_codes import ExitCode
from protocol.process.os_errors import run_main
from protocol.process.scenario_loader import is_resolved, load
from protocol.process.stop_signals import StoppedError, ignore_signals, stop_on_signals
from protocol.process.streams import one_line
from protocol.robot.scenario import Scenario, ScenarioError, Security
from protocol.wire.access import board_access
from protocol.wire.wiring import Rig, board_session, plant_session, rig_of

LOOPBACK = "127.0.0.1"
BASE_PORTS = range(28_000, 31_000)
"""Below the ephemeral range, where an outgoing connection could take the board's port."""
PORT_ATTEMPTS = 20
PORT_MIN, PORT_MAX = 1024, 65_535
TERMINATE_TIMEOUT_S = 1.0
SIGNAL_EXIT_BASE = 128


def main() -> int:
    """Run the adapter and return the exit code of the board program."""
    arguments = _arguments()
    try:
        stop_on_signals()
        scenario = load(arguments.scenario, [])
        _check(arguments, scenario)
        with ExitStack() as stack:
            return _serve(arguments, scenario, stack)
    except ScenarioError as error:
        print(error, file=sys.stderr)
        return ExitCode.BAD_INPUT
    except zenoh.ZError as error:
        print(f"network error: {one_line(str(error))}", file=sys.stderr)
        return ExitCode.NO_NETWORK
    except StoppedError:
        return ExitCode.STOPPED


def _check(arguments: argparse.Namespace, scenario: Scenario) -> None:
    check_supported(scenario)
    if arguments.joint not in scenario.joints:
        joints = ", ".join(scenario.joints)
        raise ScenarioError(f"unknown joint {arguments.joint!r}; expected one of {joints}")
    if shutil.which(arguments.program[0]) is None:
        raise ScenarioError(f"program {arguments.program[0]!r} not found; check its path")
    port, highest = arguments.base_port, PORT_MAX - len(scenario.boards)
    if port is not None and not PORT_MIN <= port <= highest:
        raise ScenarioError(f"invalid --base-port {port}; expected {PORT_MIN} to {highest}")


def _serve(arguments: argparse.Namespace, scenario: Scenario, stack: ExitStack) -> int:
    config, rig = board_config(scenario, arguments.joint), rig_of(scenario)
    base_port = arguments.base_port or _reserve_base_port(config, stack)
    private = Rig(rig.name, LOOPBACK, base_port, rig.boards, rig.lease_ms)
    if rig.security is not Security.OPEN:
        print("wire 1 has no authentication: local users can drive this joint", file=sys.stderr)
    session = stack.enter_context(_listen(private, 0))
    # The board also dials its neighbours. These sessions only accept the connection: all frames
    # use the plant's connection, which keeps link frames ahead of their torque.
    for neighbour in config.neighbours:
        stack.enter_context(_listen(private, 1 + neighbour))
    access = board_access(rig.name, config.joint, config.neighbour_joints)
    settings = with_credentials(board_session(rig, config.index, config.neighbours), rig, access)
    robot = zenoh.Config.from_json5(json.dumps(settings))
    bridge = stack.enter_context(closing(Bridge(session, robot, config, rig=rig.name)))

    file = Path(arguments.scenario).with_name(f"{config.joint}.wire1.json")
    file.write_bytes(old_scenario(scenario, private))
    stack.callback(file.unlink, missing_ok=True)
    redirections = {
        arguments.scenario: str(file),
        rig.endpoint(0): private.endpoint(0),
        rig.address(1 + config.index).listen_endpoint: private.endpoint(1 + config.index),
    }
    board = _start(arguments.program, redirections)
    stack.callback(_terminate, board)
    while board.poll() is None:
        bridge.step()
    for _ in range(len(bridge.events)):
        bridge.step()
    return board.returncode if board.returncode >= 0 else SIGNAL_EXIT_BASE - board.returncode


def _reserve_base_port(config: BoardConfig, stack: ExitStack) -> int:
    """Reserve free ports until `stack` closes, and return the first. Raises OSError."""
    offsets = [0, *(1 + board for board in (config.index, *config.neighbours))]
    for _ in range(PORT_ATTEMPTS):
        base_port = secrets.choice(BASE_PORTS[:: config.boards + 1])
        ports = [(LOOPBACK, base_port + offset) for offset in offsets]
        with suppress(OSError), reserve(ports) as reservation:
            for port in ports:
                socket.create_server(port).close()
            stack.push(reservation.pop_all())
            return base_port
    raise OSError(errno.EADDRINUSE, "no free loopback ports; choose them with --base-port")


def _listen(rig: Rig, port_offset: int) -> zenoh.Session:
    settings = plant_session(rig._replace(base_port=rig.base_port + port_offset))
    return zenoh.open(zenoh.Config.from_json5(json.dumps(settings)))


def _start(command: list[str], redirections: dict[str, str]) -> "subprocess.Popen[bytes]":
    """Start the board with its arguments pointing to the private network."""
    program, *arguments = command
    for public, private in redirections.items():
        arguments = [argument.replace(public, private) for argument in arguments]
    executable = shutil.which(program) or program
    return subprocess.Popen(
        [sys.executable, "-I", "-S", exit_with_parent.__file__, executable, *arguments]
    )


def _terminate(board: "subprocess.Popen[bytes]") -> None:
    ignore_signals()
    board.terminate()
    with suppress(subprocess.TimeoutExpired):
        board.wait(TERMINATE_TIMEOUT_S)
    board.kill()
    board.wait()


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m decmesh.upgrade.adapter", description=__doc__)
    parser.add_argument(
        "--base-port", type=int, help="plant port that the program dials; default: a free one"
    )
    parser.add_argument("joint", help="the joint to drive: {joint}")
    parser.add_argument("scenario", help="the resolved scenario: {scenario}")
    parser.add_argument("program", nargs=argparse.REMAINDER, help="the program and its arguments")
    arguments = parser.parse_args()
    if not arguments.program:
        parser.error("the board program is missing; add it after the scenario")
    if not is_resolved(arguments.scenario):
        parser.error(f"{arguments.scenario!r} is not a resolved scenario; expected a .json file")
    return arguments


if __name__ == "__main__":
    run_main(main)
