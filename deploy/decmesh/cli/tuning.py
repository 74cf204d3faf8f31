"""Progress, result lines and file output shared by `decmesh new`, `import` and `tune`."""

import errno
import os
import sys
import tomllib
from collections.abc import Collection, Iterator, Sequence
from contextlib import chdir, redirect_stdout
from pathlib import Path
from tempfile import TemporaryDirectory
from textwrap import wrap
from typing import Any, NamedTuple

import typer
from rich import box
from rich.table import Table

from decmesh.cli.terminal import log, out, print_json, print_table
from decmesh.failure import writing
from decmesh.isolation.allocator import retain_freed_memory
from decmesh.isolation.machine import usable_cores
from decmesh.prediction.loop.parts import Parts
from decmesh.progress import err, progress
from decmesh.scenario.load import resolved
from decmesh.scenario.reading import WrittenScenario
from decmesh.tuning.cost import FELL, UNSTABLE
from decmesh.tuning.gains import KINDS, Kind
from decmesh.tuning.parts_verdicts import PartsVerdict, verify_parts
from decmesh.tuning.standing import StandingVerdict, Verification
from decmesh.tuning.tune import Progress, TuningResult, tune_gains
from decmesh.user_files.atomic_file import atomic_new
from protocol.process.exit_codes import ExitCode
from protocol.process.shell import quote_path
from protocol.process.streams import one_line
from protocol.robot.biped import SIDES
from protocol.robot.modules import Attach

PROGRESS_LINES = 5
"""Without a terminal, progress is printed as this many lines at most."""
COMMENT_COLUMNS = 98
BEYOND_GAINS = (
    "Tuning changes only gains. For an unstable robot, decmesh check also tries shorter delays and"
    " heavier rotors (a change of hardware)."
)


class Verdicts(NamedTuple):
    """The verdict on a scenario as it is written, and those with each set of parts."""

    written: StandingVerdict
    parts: dict[Parts, PartsVerdict]
    two_legs: bool = False
    changes: tuple[str, ...] = ()
    """The changes that an import made to the mechanism."""

    @property
    def warnings(self) -> list[str]:
        """The checks that fail with either set of parts."""
        return [warning for verdict in self.parts.values() for warning in verdict.warnings]

    @property
    def exit_code(self) -> ExitCode:
        """The exit code for the verdict on the scenario as it is written."""
        if self.written.status == "inconclusive":
            return ExitCode.INCONCLUSIVE
        return ExitCode.OK if self.written.stands else ExitCode.FELL

    def facts(self) -> dict[str, Any]:
        """Return the verdicts for `--json`."""
        facts = {**self.written._asdict(), "fails_gate": self.exit_code != ExitCode.OK}
        return facts | {"parts": self.parts, "warnings": self.warnings}


def require_new(file: Path) -> None:
    """Fail before a long computation if `file` exists or cannot be created."""
    with writing(file):
        if os.path.lexists(file):
            raise FileExistsError(errno.EEXIST, os.strerror(errno.EEXIST), str(file))
        with TemporaryDirectory(prefix="decmesh-", dir=file.parent):
            pass


def write_new(file: Path, text: str) -> None:
    """Create a file atomically. Raises `FailedError` instead of replacing one."""
    with writing(file), atomic_new(file) as unfinished:
        unfinished.write_text(text, encoding="utf-8")


def parse_generated(text: str, file: Path) -> WrittenScenario:
    """Parse a generated scenario that is to be saved as `file`."""
    return WrittenScenario(file, tomllib.loads(text), [])


def verify(text: str, file: Path) -> Verdicts:
    """Check that a generated scenario stands for its whole duration."""
    scenario, verification = (
        resolved(parse_generated(text, file)),
        Verification(processes=usable_cores()),
    )
    retain_freed_memory()
    parts = verify_parts(scenario, verification)  # The scenario usually has one of these sets.
    return Verdicts(verification.standing(scenario), parts, two_legs=scenario.has_two_legs)


def tuned_verdicts(result: TuningResult) -> Verdicts:
    """Return the verdicts on tuned gains."""
    two_legs = result.tree.get("body", {}).get("legs") == len(SIDES)
    return Verdicts(result.standing, result.parts, two_legs)


def tune_with_progress(
    source: WrittenScenario, kinds: Collection[Kind] = KINDS, modules: Sequence[Attach] = ()
) -> TuningResult:
    """Tune a scenario and show the progress on standard error."""
    share_shown = 0.0

    def show(step: Progress) -> None:
        nonlocal share_shown
        advance(step.fraction - share_shown)
        due = int(step.fraction * PROGRESS_LINES) > int(share_shown * PROGRESS_LINES)
        if due and not err.is_terminal:
            log(
                f"tuning {step.fraction:.0%}: {step.candidates} candidates,"
                f" best {_format_cost(step.best_cost)}"
            )
        share_shown = step.fraction

    retain_freed_memory()
    # Custom controllers run in this process, and may print or change the working folder.
    with (
        progress("tuning", 1.0, "left at most; Ctrl-C writes nothing", threaded=False) as advance,
        redirect_stdout(sys.stderr),
        chdir(Path.cwd()),
    ):
        return tune_gains(
            source, kinds, modules=modules, processes=usable_cores(), on_progress=show
        )


def tuning_facts(result: TuningResult) -> dict[str, Any]:
    """Return a tuning result for `--json`."""
    return {
        "candidates": result.candidates,
        "initial_cost": result.initial_cost,
        "cost": result.cost,
        **({"cases": result.cases} if result.cases else {}),
        "changes": [
            {"key": gain.path, "old": gain.start, "new": value} for gain, value in result.changes
        ],
    }


def tuning_comment(result: TuningResult) -> str:
    """Return the TOML comment that records the verdict in a tuned file."""
    verdicts = _verdict_lines(tuned_verdicts(result))
    lines = ["Gains tuned by decmesh.", *_case_lines(result), *verdicts]
    text = one_line(" ".join(lines))
    return "".join(f"# {line}\n" for line in wrap(text, COMMENT_COLUMNS))


def print_tuning(result: TuningResult) -> None:
    """Print the changed gains and the costs."""
    for line in _case_lines(result):
        out.print_line(line)
    tried = f"{result.candidates} candidates"
    if not result.changes:
        out.print_line(
            f"The gains are unchanged ({_format_cost(result.cost)}): none of {tried} did better."
        )
        return
    table = Table("Joint", "Key", "before", "after", box=box.SIMPLE_HEAD)
    for gain, value in result.changes:
        table.add_row(gain.joint, gain.key, f"{gain.start:g}", f"{value:g}")
    print_table(table)
    out.print_line(
        f"Before: {_format_cost(result.initial_cost)}."
        f" Best of {tried}: {_format_cost(result.cost)}."
    )


def print_written(file: Path, verdicts: Verdicts, *, was_tuned: bool) -> None:
    """Print the verdicts on a new scenario file, and the command to run next."""
    for line in _verdict_lines(verdicts):
        out.print_line(line)
    if was_tuned and verdicts.written.status == "fail" and not verdicts.two_legs:
        out.print_line(BEYOND_GAINS)
    command = "run" if verdicts.written.stands else "check" if was_tuned else "tune"
    out.print_line(f"Wrote {file}. Next: decmesh {command} {quote_path(file)}")


def report_written(
    file: Path, facts: dict[str, Any] | None, result: TuningResult | None, verdicts: Verdicts
) -> None:
    """Print the verdicts on a written file, as JSON if there are `facts`, and set the exit code."""
    if facts is not None:
        tuning_json = None if result is None else tuning_facts(result)
        print_json({"scenario": file, **facts, "tuning": tuning_json, **verdicts.facts()})
    else:
        if result is not None:
            print_tuning(result)
        print_written(file, verdicts, was_tuned=result is not None)
    raise typer.Exit(verdicts.exit_code)


def _case_lines(result: TuningResult) -> list[str]:
    return [f"Tuned {'; '.join(result.cases)}."] if result.cases else []


def _verdict_lines(verdicts: Verdicts) -> Iterator[str]:
    written, changes = verdicts.written, ", ".join(verdicts.changes)
    changed = changes and f" (changed mechanism: {changes})"
    if written.stands:
        decay = ", and small deviations decay" if written.stable_with_elections else ""
        feet = " on two legs" if verdicts.two_legs else ""
        simulation = f"a simulation of {written.simulated_s:g} s"
        yield f"The robot stands{feet} in {simulation}{decay}{changed}."
        if verdicts.two_legs and written.stable_with_elections:
            yield "It also withstands a modest push to each side."
    else:
        if written.status == "inconclusive":
            yield f"The simulation does not show whether the robot stands{changed}:"
        else:
            yield f"The robot does not stand safely with these gains{changed}:"
        yield from (f"- {problem}" for problem in written.problems)
    for parts, verdict in verdicts.parts.items():
        yield f"With {parts} parts: {_outcome(verdict, two_legs=verdicts.two_legs)}."
    yield from (f"Note: {note}." for note in written.notes)
    for parts, verdict in verdicts.parts.items():
        is_listed = parts == "ideal" and written.problems and verdict.problems == written.problems
        yield from (f"Warning: {warning}." for warning in verdict.warnings[bool(is_listed) :])


def _outcome(verdict: PartsVerdict, *, two_legs: bool) -> str:
    if not verdict.stands:
        return "does not stand safely"
    foot = {
        True: "stands, also on the free foot",
        False: "stands, but not on the free foot",
        None: "stands (the free foot was not tested; it needs MuJoCo)",
    }
    cuts = {True: "; stable with any link cut", False: "; unstable with a link cut", None: ""}
    if two_legs and not verdict.stable_with_elections:
        return "stands, and both feet stay in place; long-term stability is not verified"
    if two_legs:
        alike = "" if verdict.stable_with_cuts is None else " in both legs alike"
        return f"stands, and both feet stay in place{cuts[verdict.stable_with_cuts]}{alike}"
    return foot[verdict.stands_on_free_foot] + cuts[verdict.stable_with_cuts]


def _format_cost(cost: float) -> str:
    return (
        "unstable" if cost >= UNSTABLE else "falls or fails" if cost >= FELL else f"cost {cost:.3g}"
    )
