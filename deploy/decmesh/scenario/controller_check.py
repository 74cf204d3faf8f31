"""Whether somebody's class can be taken for a controller: tried in a process of its own.

Its file is executed to find out, and may do to the process what it wants: change its folder, leave
threads and programs behind, end it. None of that reaches the process that asks.
"""

import inspect
import json
import sys
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from decmesh.children import POLL_S, Children
from module_agent.custom import sandbox
from module_agent.custom.parameters import parameter_problem
from module_agent.firmware.config import Source
from module_agent.process.watchdog import Watchdog
from protocol.process.exit_codes import ExitCode
from protocol.process.interpreter import module_command
from protocol.process.os_errors import run_among_controllers
from protocol.process.stop_signals import stop_at_end_of_input
from protocol.process.streams import child_environment, output_apart
from protocol.robot.scenario import ScenarioError


class ControllerInterface(NamedTuple):
    """What a class must have to be taken for a controller."""

    method: str
    argument: str


def misfit(source: Source, door: ControllerInterface, params: Mapping[str, Any]) -> str | None:
    """Return why a class does not fit an interface or its `params`, or None if it fits."""
    answers: list[str] = []
    with Children(_say) as children:
        children.start(
            source.reference,
            module_command(__name__, *source, *door, json.dumps(params)),
            child_environment(),
            on_line=answers.append,
            on_error=_say,
        )
        while (code := children.ended(source.reference)) is None:
            children.listen(POLL_S)
    if code != ExitCode.OK or len(answers) != 1:
        return (
            f"{source.reference}: the process exited with code {code} while importing the file;"
            " check its top-level code"
        )
    trouble: str | None = json.loads(answers[0])
    return trouble


def main() -> int:
    """Execute a file, and say what is wrong with a class of it, as JSON."""
    own = output_apart()
    stop_at_end_of_input()
    source, door = Source(*sys.argv[1:4]), ControllerInterface(*sys.argv[4:6])
    name = Path(source.path).name

    def stuck(where: str) -> None:
        _say(f"{name}: the import has not finished; it is blocked in {where}")

    with Watchdog(lambda: 0, stuck):
        trouble = _trouble(source, door, json.loads(sys.argv[6]))
    print(json.dumps(trouble), file=own)
    return ExitCode.OK


def _say(line: str) -> None:
    print(line, file=sys.stderr, flush=True)


def _trouble(source: Source, door: ControllerInterface, params: Mapping[str, Any]) -> str | None:
    try:
        made = sandbox.load(source)
    except ScenarioError as error:
        return str(error)
    except sandbox.FAILURES as error:
        what, *where = sandbox.summary(error)
        return f"{source.reference}: {what}" + (f" ({where[0]})" if where else "")
    problem = interface_problem(made, door, params)
    return problem and f"{source.reference}: {problem}"


def interface_problem(
    cls: type, interface: ControllerInterface, params: Mapping[str, Any]
) -> str | None:
    """Return why a loaded class does not fit an interface or its `params`, or None if it fits."""
    method = getattr(cls, interface.method, None)
    if not callable(method):
        return f"has no method {interface.method}({interface.argument})"
    if problem := parameter_problem(cls, params):
        return problem
    if not _takes(method, 2):
        return f"{interface.method} must take one argument, {interface.argument}"
    return None


def _takes(what: Callable[..., Any], count: int) -> bool:
    """Whether something can be called with so many positional arguments."""
    try:
        inspect.signature(what).bind(*[None] * count)
    except TypeError:
        return False
    return True


if __name__ == "__main__":
    run_among_controllers(main)
