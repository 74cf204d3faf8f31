"""`decmesh new --tests`: write the tests of a scenario's custom code."""

from collections.abc import Iterator
from pathlib import Path
from shlex import quote

from decmesh.cli.terminal import log, log_notes, out, print_json
from decmesh.failure import FailedError
from decmesh.generated_tests.control.robot import custom_joints
from decmesh.generated_tests.control.tests import add_control_tests
from decmesh.generated_tests.elections.tests import add_election_tests
from decmesh.generated_tests.folder import Changes, TestFolder
from decmesh.generated_tests.own_run import own_fall
from decmesh.generated_tests.plan import BASE, OPTIONAL, Plan
from decmesh.scenario.prepare import Prepared, prepare
from decmesh.scenario.reading import available
from decmesh.scenario.uses import GENERATE
from decmesh.verdict.rules.requirements import check_requirements
from protocol.counts import counted
from protocol.process.exit_codes import ExitCode
from protocol.process.scenario_loader import is_resolved
from protocol.process.shell import quote_path
from protocol.process.streams import one_line

REPLACED = (
    "The tests extend {name}, but replace its events, link faults, requirements and claims, so"
    " keep testing that file too."
)


def write_tests(name: str, path: Path, *, as_json: bool) -> None:
    """Write the folder and report it. Raises `ScenarioError` or `FailedError`."""
    if is_resolved(name):
        line = f"{name}: a test cannot extend a resolved scenario; name its TOML file"
        raise FailedError(ExitCode.BAD_INPUT, line)
    prepared = prepare(name, (), GENERATE)
    check_requirements(prepared.scenario, prepared.written.path)
    folder = TestFolder(path, prepared.written.path, prepared.scenario)
    log_notes(prepared.notes)
    plan = _planned(name, prepared)
    changes = folder.write(plan.files)
    commands = dict(_commands(plan, path))
    if as_json:
        print_json(
            {"scenario": name, "folder": path, "written": changes.written, "kept": changes.kept}
            | {"deleted": changes.deleted, "left_out": plan.left_out}
            | {"notes": [*_replaced_lines(changes), *plan.notes], "commands": [*commands.values()]}
        )
        return
    for line in (*_file_lines(plan, changes, path), "", *_replaced_lines(changes), *plan.notes, ""):
        out.print_line(one_line(line))
    for label, command in commands.items():
        out.print_line(f"{label}:")
        print(f"  {one_line(command)}")


def _planned(name: str, prepared: Prepared) -> Plan:
    _check_robot(name, prepared)
    if fall := own_fall(prepared.scenario):
        fix = f"repair that first, with the help of decmesh test {quote(name)}"
        log(one_line(f"{name}: its own run fails, so most tests will too: {fall}; {fix}"))
    plan = Plan(notes=[REPLACED.format(name=name)])
    if prepared.scenario.election.rule is not None:
        add_election_tests(plan, prepared.written, prepared.scenario)
    if custom_joints(prepared.scenario):
        add_control_tests(plan, prepared.written, prepared.scenario)
    if not plan.tests:
        reasons = "; ".join(f"{each.name}: {each.reason}" for each in plan.omissions)
        raise FailedError(ExitCode.BAD_INPUT, one_line(f"{name}: no test suits it; {reasons}"))
    plan.notes += _allowed_lines(plan)
    return plan


def _allowed_lines(plan: Plan) -> Iterator[str]:
    """Name the warnings that no test of a kind counts."""
    for kind in ("election", "control", "bench"):
        tests = [each for each in plan.tests if each.name.startswith(kind)]
        if tests and (allowed := set.intersection(*(set(each.allowed) for each in tests))):
            yield f"All {kind} tests allow these warnings: {', '.join(sorted(allowed))}."


def _check_robot(name: str, prepared: Prepared) -> None:
    scenario, problem = prepared.scenario, None
    if scenario.election.rule is None and not custom_joints(scenario):
        problem = "nothing to test, because it has no custom code; set controller or election"
    elif scenario.has_two_legs:
        problem = (
            "--tests does not support two legs; put your code into a planar scenario, such as one"
            ' with extends = "paper"'
        )
    elif scenario.rig.serial:
        problem = "--tests does not support real chips; use a scenario without [board.serial]"
    if problem:
        raise FailedError(ExitCode.BAD_INPUT, f"{name}: {problem}")


def _file_lines(plan: Plan, changes: Changes, path: Path) -> Iterator[str]:
    files = [file for file in plan.files if path / file.name in changes.written]
    for kind, noun in (("", "test"), (OPTIONAL, "optional test"), (BASE, "base file")):
        if names := [Path(file.name).name for file in files if file.kind == kind]:
            yield f"Wrote {counted(len(names), noun)} to {path / kind}:"
            yield from (f"  {name}" for name in names)
    for file in changes.kept:
        yield f"Kept {file}, which you wrote or edited. To renew it, delete it and repeat this."
    for file in changes.deleted:
        yield f"Deleted {file}, an unedited test that no longer applies."
    for name, reason in plan.left_out:
        yield f"Left out {name}: {reason}."


def _replaced_lines(changes: Changes) -> Iterator[str]:
    for other in changes.replaced_scenarios:
        yield f"These replace the folder's tests of {other}. To have both, use --out."


def _commands(plan: Plan, path: Path) -> Iterator[tuple[str, str]]:
    """Yield the commands that run the tests, each with its purpose. The main one is the last."""
    if any(test.kind == OPTIONAL for test in plan.tests):
        label = "Correct code may fail the optional tests. To run them"
        yield label, f"decmesh test {quote_path(path / OPTIONAL)}"
    if plan.sanitizer:
        command = f"CC={quote(plan.sanitizer)} decmesh test {_as_folder(path)}"
        yield "To find undefined behaviour in C code too", command
    yield "Next", f"decmesh test {_as_folder(path)}"


def _as_folder(path: Path) -> str:
    """`test` takes the name of a built-in scenario for that scenario, and not for a folder."""
    return f"./{path}" if str(path) in available(emulated=True) else quote_path(path)
