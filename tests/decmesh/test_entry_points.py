"""Every command and API function that takes a scenario gives the same notes and errors for it.

The entry points are found in the command table and in `decmesh.__all__`, so a new one fails here
until it has a row in `ENTRY_POINTS`. A row states how the entry point differs from `decmesh test`.
All calls are in-process, and a call with long work is stopped where that work begins.
"""

import inspect
import re
import sys
import warnings
from collections.abc import Callable
from contextlib import AbstractContextManager
from pathlib import Path
from typing import NamedTuple

import pytest

import decmesh
from decmesh.cli import application
from decmesh.cli.command_table import LazyCommands
from module_agent import __main__ as board_program
from protocol.process.exit_codes import ExitCode

FILE = "robot.toml"
BASE = """\
extends = "paper"
event = [{ at_s = 0.02, do = "cut", link = "knee-hip", duration_s = 0.01 }]
run.duration_s = 0.1
"""
SUPPORT_MOTION = '{ at_s = 0, do = "tilt", peak_to_peak_deg = 1, stimulus.kind = "prts" }'


class Case(NamedTuple):
    """A scenario that extends `BASE`, and a pattern for the one message that it causes."""

    line: str | None
    """The line that the scenario adds; None if its file is missing."""
    message: str
    needs_file: bool = False
    """Whether `--set` cannot cause the message."""


GOOD = "run.seed = 1"
NOTES = {
    "dropped-fault": Case(
        'event = [{ at_s = 0.02, do = "push", segment = "trunk", force_n = 1, duration_s = 0.01 }]',
        r"the events of robot.toml replace 1 event of base.toml.*",
        needs_file=True,
    ),
    "empty-requirement": Case('require = ["several_enabled <= 5"]', r"every value meets .*"),
    "unused-key": Case("realtime.rate_hz = 250.0", r"realtime.rate_hz is not used.*"),
}
ERRORS = {
    "unknown-key": Case("run.sead = 1", r"run.sead: unknown key"),
    "invalid-value": Case("run.seed = -1", r"run.seed: -1 .* 0"),
    "invalid-requirement": Case('require = ["enrgy_j <= 5"]', r"require: 'enrgy_j.*'energy_j'"),
    "invalid-claim": Case('tolerate.cutt = "100ms"', r"tolerate: 'cutt=100ms'.*'cut'"),
    "invalid-syntax": Case(
        "run.seed = = 1", r"robot.toml: invalid .*line 2, column 12", needs_file=True
    ),
    "deep-file": Case(
        f"event = {'[' * 5000}{']' * 5000}", r"robot.toml: [^/]*deeply", needs_file=True
    ),
    "missing-file": Case(None, r"robot.toml: no such file", needs_file=True),
}


class EntryPoint(NamedTuple):
    """A call, and its differences from `decmesh test`, as names of cases."""

    call: str | Callable[[], object]
    """The arguments of a command, or a function that calls the API."""
    work: str = ""
    """The function that begins the long work, at which the call is stopped."""
    accepts: str = "invalid-claim"
    """The errors that it ignores. Never remove one: a user's scenario would stop working."""
    omits: str = ""
    """The notes that it does not show, because it does not use their keys or prints only data."""
    warns: str = ""
    """The cases that issue a Python warning. Never add one: `-W error` would raise it."""
    needs_support_motion: bool = False


# `accepts` is the behaviour of release 0.6.0.
UNTESTED = "invalid-claim invalid-requirement"
UNVALIDATED = f"{UNTESTED} unknown-key invalid-value"
EMPTY, ALL_NOTES = "empty-requirement", " ".join(NOTES)
STRESS_RUNS = "decmesh.tolerance.stress_test.StressTest.run"
STUDY_RUNS = "decmesh.studies.study.run.Study.run"
CONSENSUS_BOARDS = "decmesh.studies.consensus.step_choice._check_boards"

ENTRY_POINTS = {
    "test": EntryPoint(FILE, accepts=""),
    "check": EntryPoint(FILE, accepts=""),
    "check --resolved": EntryPoint(FILE, accepts="", omits=ALL_NOTES),
    "run": EntryPoint(f"{FILE} --twin"),
    "plant": EntryPoint(FILE, "decmesh.cli.plant.run_and_print"),
    "paper": EntryPoint(f"--scenario {FILE} --twin", "decmesh.cli.paper._run_experiment"),
    "stress": EntryPoint(FILE, STRESS_RUNS),
    "explain": EntryPoint(FILE, accepts=UNTESTED),
    "new --tests": EntryPoint(FILE, "decmesh.cli.new_tests._planned"),
    "tune": EntryPoint(FILE, "decmesh.cli.tuning.tune_with_progress", UNTESTED),
    "study SCENARIO": EntryPoint(
        f"{FILE} --vary run.seed=1,2", "decmesh.cli.study_scenario.print_result"
    ),
    "study posture": EntryPoint(
        FILE, "decmesh.cli.study.run_sweep", UNTESTED, needs_support_motion=True
    ),
    "measure posture": EntryPoint(
        FILE, "decmesh.cli.measure_posture.run_sweep", UNTESTED, needs_support_motion=True
    ),
    "measure te": EntryPoint("--set LINE", STUDY_RUNS, UNTESTED, EMPTY),
    "measure consensus": EntryPoint(f"--protocol {FILE}", CONSENSUS_BOARDS, UNTESTED, ALL_NOTES),
    "firmware": EntryPoint(
        f"--scenario {FILE}", "decmesh.cli.firmware._scenario_targets", UNTESTED
    ),
    "firmware --template": EntryPoint(
        f"minimal board --scenario {FILE}", "decmesh.cli.firmware._targets", UNTESTED
    ),
    "conform": EntryPoint(
        f"true --joint knee --scenario {FILE}", "decmesh.cli.conform._build_suite", UNTESTED
    ),
    "keys": EntryPoint(f"{FILE} --to keys", accepts=UNTESTED),
    "deploy": EntryPoint(f"{FILE} --to hosts", "decmesh.hosts.parts.with_named_hosts", UNTESTED),
    "decmesh.test": EntryPoint(lambda: decmesh.test(FILE), accepts="", warns="unused-key"),
    "decmesh.run": EntryPoint(lambda: decmesh.run(FILE), warns="unused-key"),
    "decmesh.Robot": EntryPoint(lambda: decmesh.Robot(FILE), warns="unused-key"),
    "decmesh.stress": EntryPoint(lambda: decmesh.stress(FILE), STRESS_RUNS, warns="unused-key"),
    "decmesh.study": EntryPoint(
        lambda: decmesh.study(FILE, {"run.seed": [1]}), warns="unused-key invalid-claim"
    ),
    "decmesh.measure_consensus": EntryPoint(
        lambda: decmesh.measure_consensus(protocol=FILE), CONSENSUS_BOARDS, UNTESTED, ALL_NOTES
    ),
    "decmesh.Scenario.check": EntryPoint(
        lambda: decmesh.Scenario(FILE).check(), warns="unused-key"
    ),
    "decmesh.Scenario.resolved": EntryPoint(
        lambda: decmesh.Scenario(FILE).resolved(), omits=ALL_NOTES
    ),
    # A scenario may be invalid while it is edited.
    "decmesh.Scenario": EntryPoint(lambda: decmesh.Scenario(FILE), "", UNVALIDATED, ALL_NOTES),
    "decmesh.Scenario.changed": EntryPoint(
        lambda: decmesh.Scenario(FILE).changed({}), "", UNVALIDATED, ALL_NOTES
    ),
    "decmesh.Scenario.save": EntryPoint(
        lambda: decmesh.Scenario(FILE).save("saved.toml"), "", UNVALIDATED, ALL_NOTES
    ),
}
"""By the words that begin the command, or by the name in Python."""
DELEGATING = {"board"}
"""The commands that leave their scenario to another entry point. Each has a test of its own."""
OTHER_PARAMETERS = {
    "an output": ("--out", "out", "decmesh.Result.save folder"),
    "a running robot": ("--rig", "rig"),
    "a recording": ("decmesh.load folder",),
    "a module": ("plug --module", "decmesh.Robot.plug module"),
    "the keys of an event": ("tilt keys", "translate keys", "wrench keys"),
    "the name of a file to print": ("scenarios name",),
    "requirements": ("decmesh.Result.require requirements",),
    "a field of a record": ("decmesh.BoardConfig scenario_digest", "decmesh.StressResult scenario"),
}
"""The parameters that mention a scenario or a TOML file, or take a path, but load no scenario."""


class WorkReachedError(BaseException):
    """The scenario was accepted. No handler of the product catches this."""


def stop(*_arguments, **_options):
    raise WorkReachedError


class InProcessPool(AbstractContextManager):
    """A `WorkerPool` without workers, whose start would take longer than these runs."""

    def __init__(self, work, _workers, **_options):
        self._work = work

    def __exit__(self, *_error):
        pass

    def run_tasks(self, tasks, on_result, *_handlers):
        results = []
        for task in tasks:
            results.append(self._work(task))
            on_result(results[-1])
        return results, True


class Outcome(NamedTuple):
    error: str
    """The message with which the scenario was rejected; empty if it was accepted."""
    shown: str
    """Everything else that was printed, logged or issued as a warning."""
    has_warned: bool


@pytest.fixture
def outcome_of(tmp_path_factory, monkeypatch, capsys, caplog):
    """Return a function that passes a scenario through an entry point, in an empty folder."""
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path_factory.mktemp("runtime")))
    monkeypatch.setattr("decmesh.sweep.pool.SizedPool", InProcessPool)

    def call(name, entry, line):
        """Return the error. Any other exception than the documented one fails the test."""
        try:
            if callable(entry.call):
                entry.call()
                return ""
            words = f"{name.removesuffix(' SCENARIO')} {entry.call}".split()
            monkeypatch.setattr(
                sys, "argv", ["decmesh", *(line if w == "LINE" else w for w in words)]
            )
            application.main()
        except WorkReachedError:
            return ""
        except decmesh.ScenarioError as error:
            assert callable(entry.call)
            return str(error)
        except decmesh.FailedError as error:
            assert name == "decmesh.measure_consensus"  # Its scenario is part of an option.
            return str(error)
        except RecursionError:
            code = "RecursionError"  # pytest would take seconds to format its traceback.
        except SystemExit as end:
            code = end.code
        assert code in (ExitCode.OK, ExitCode.BAD_INPUT)
        return capsys.readouterr().err if code else ""

    def outcome(name, line):
        entry = ENTRY_POINTS[name]
        monkeypatch.chdir(tmp_path_factory.mktemp("entry"))
        write_files(line, with_support_motion=entry.needs_support_motion)
        caplog.clear()
        with monkeypatch.context() as patch, warnings.catch_warnings(record=True) as issued:
            warnings.simplefilter("always")
            if entry.work:
                patch.setattr(entry.work, stop)
            error = call(name, entry, line)
        shown = [*capsys.readouterr(), *caplog.messages, *(str(each.message) for each in issued)]
        return Outcome(error, "\n".join(shown), bool(issued))

    return outcome


def write_files(line, *, with_support_motion=False):
    events = f"event = [{SUPPORT_MOTION}, " if with_support_motion else "event = ["
    Path("base.toml").write_text(BASE.replace("event = [", events))
    if line is not None:
        Path(FILE).write_text(f'extends = "base.toml"\n{line.replace("event = [", events)}\n')


def combinations(cases):
    """Return each entry point with each case that it can be given."""
    return [
        (name, key)
        for name, entry in ENTRY_POINTS.items()
        for key, case in cases.items()
        if not (case.needs_file and "LINE" in str(entry.call))
    ]


_REFERENCES = {}


@pytest.fixture
def reference(outcome_of):
    """Return a function that gives the message of `decmesh test` for a case."""

    def message(case):
        if case not in _REFERENCES:
            outcome = outcome_of("test", case.line)
            (_REFERENCES[case],) = re.findall(case.message, outcome.error or outcome.shown)
        return _REFERENCES[case]

    return message


@pytest.mark.slow
@pytest.mark.parametrize("name", ENTRY_POINTS)
def test_a_good_scenario_gets_no_note_and_no_warning(name, outcome_of):
    outcome = outcome_of(name, GOOD)
    assert (outcome.error, outcome.has_warned) == ("", False)
    assert not [key for key, case in NOTES.items() if re.search(case.message, outcome.shown)]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "key"), combinations(NOTES))
def test_a_note_is_shown_once_and_is_no_new_warning(name, key, outcome_of, reference):
    entry, case = ENTRY_POINTS[name], NOTES[key]
    expected = [] if key in entry.omits.split() else [reference(case)]
    outcome = outcome_of(name, case.line)
    assert outcome.error == ""
    assert outcome.has_warned == (key in entry.warns.split())
    assert re.findall(case.message, outcome.shown) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("name", "key"), combinations(ERRORS))
def test_an_error_is_the_same_line_or_is_ignored_as_before(name, key, outcome_of, reference):
    entry, case = ENTRY_POINTS[name], ERRORS[key]
    expected = [] if key in entry.accepts.split() else [reference(case)]
    outcome = outcome_of(name, case.line)
    assert outcome.has_warned == (key in entry.warns.split())
    assert len(outcome.error.splitlines()) == len(expected), outcome.error
    assert re.findall(case.message, outcome.error) == expected


def test_a_board_leaves_its_scenario_to_check(monkeypatch):
    commands = []

    def start_board(_interpreter, command):
        monkeypatch.setattr(sys, "argv", command[command.index("module_agent") :])
        board_program.main()

    def start_check(command, **_options):
        commands.append(command)
        stop()

    monkeypatch.setattr("os.execv", start_board)
    monkeypatch.setattr("subprocess.run", start_check)
    monkeypatch.setattr(sys, "argv", ["decmesh", "board", "knee", "--scenario", FILE])
    with pytest.raises(WorkReachedError):
        application.main()
    assert [command[-3:] for command in commands] == [["check", FILE, "--resolved"]]


def command_parameters(commands, prefix=""):
    """Yield each parameter of each command: the command, the parameter and its description."""
    for name, command in commands.items():
        yield from command_parameters(getattr(command, "commands", {}), f"{prefix}{name} ")
        for each in command.params:
            yield prefix + name, each.opts[0], f"{each.name} {each.metavar} {each.help}"


def api_parameters():
    """Yield the same for each exported function and class, and for each public method."""
    functions = {f"decmesh.{name}": getattr(decmesh, name) for name in decmesh.__all__}
    for name, export in list(functions.items()):
        for method, function in inspect.getmembers(export, inspect.isroutine):
            is_own = not (method.startswith("_") or inspect.ismethoddescriptor(function))
            if inspect.isclass(export) and callable(function) and is_own:
                functions[f"{name}.{method}"] = function
    for name, function in functions.items():
        try:
            parameters = inspect.signature(function).parameters
        except ValueError:  # It is inherited from a built-in type, such as an exception.
            continue
        documented = inspect.getdoc(function.__init__ if inspect.isclass(function) else function)
        for key, parameter in parameters.items():
            meaning = re.findall(
                rf"^    \*?{key}: .*(?:\n        .*)*", documented or "", re.MULTILINE
            )
            yield name, key, f"{name.rpartition('.')[0] if key == 'self' else parameter} {meaning}"


@pytest.mark.slow
def test_every_entry_point_with_a_scenario_is_tested():
    mentions = [
        (name, parameter)
        for name, parameter, text in (*command_parameters(LazyCommands()), *api_parameters())
        if re.search("scenario|toml|pathlike", text, re.IGNORECASE)
    ]
    others = {text for texts in OTHER_PARAMETERS.values() for text in texts}
    found = {name for name, key in mentions if not {key, f"{name} {key}"} & others}
    assert found == {name.partition(" --")[0] for name in ENTRY_POINTS} | DELEGATING
    assert others <= {text for name, key in mentions for text in (key, f"{name} {key}")}
