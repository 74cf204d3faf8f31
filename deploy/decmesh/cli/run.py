"""Commands that run robots: `decmesh paper`, `decmesh run`."""

import sys
from argparse import ArgumentTypeError
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, NamedTuple

import typer

from decmesh.cli.gdb_option import GdbOption, gdb_target
from decmesh.cli.latest_run import remember_run
from decmesh.cli.rate_option import RateOption, load_at_rate
from decmesh.cli.requirements import JunitOption, RequireOption, required, write_junit
from decmesh.cli.run_page import run_page
from decmesh.cli.run_shortcuts import (
    DelayOption,
    DurationOption,
    LossOption,
    check_rate_settings,
    load_with_shortcuts,
    parse_shortcuts,
    seed_settings,
)
from decmesh.cli.scenarios import OptionalScenarioArgument, named_scenario
from decmesh.cli.strict import AllowOption, StrictOption, strict_code
from decmesh.cli.terminal import (
    JsonOption,
    OutOption,
    SetOption,
    log,
    out,
    print_dim,
    print_files,
    print_json,
)
from decmesh.failure import FailedError
from decmesh.launch.allocator import retain_freed_memory
from decmesh.launch.cable_loss import CableLoss, parse_cable_losses
from decmesh.launch.debugging import GdbTarget
from decmesh.launch.disk_space import expected_size, size_notes, space_warnings
from decmesh.launch.emulation import check_emulation
from decmesh.launch.folders import new_folder, release_claims
from decmesh.launch.namespaces import Hosts
from decmesh.launch.processes import SPOOL, LaunchWatch, RunFailedError
from decmesh.progress import abandon_display, tick_progress
from decmesh.recording.files import MCAP
from decmesh.scenario.option_setting import OptionSetting
from decmesh.scenario.stimulus_notes import stimulus_notes
from plant_server.session.record import FELL
from plant_server.session.termination import RUN_ENDS
from protocol.process import priority
from protocol.process.durations import duration_s
from protocol.process.exit_codes import ExitCode
from protocol.process.stop_signals import (
    StoppedError,
    exit_on_signal,
    signals_deferred,
    stop_on_signals,
)
from protocol.process.streams import OutputError
from protocol.robot.scenario import Scenario
from protocol.wire.control_requests import PACE_MAX, PACE_MIN

if TYPE_CHECKING:
    from decmesh.metrics.results import FinishedRun

END_OF_RUN_CODES = {row.code for row in RUN_ENDS}
"""Exit codes with which a plant reports that its run has ended."""
CONTROLLERS = ("original", "distributed")
"""The runs of the paper's experiment, in order."""
SLOW_TO_SAVE_TICKS = 10_000
RECOVER_HINT = (
    "run decmesh recover {} to build run.mcap from the recorded data (--out selects another folder)"
)


ZenohConfigOption = Annotated[
    Path | None,
    typer.Option(
        "--zenoh-config",
        metavar="FILE",
        help="JSON5 file with extra Zenoh settings for the plant, e.g. a router to connect to.",
    ),
]


def _checked_time(text: str | None) -> str | None:
    try:
        if text is not None:
            duration_s(text)
    except ArgumentTypeError as error:
        raise typer.BadParameter(str(error)) from error
    return text


SeedOption = Annotated[int | None, typer.Option(help="Random seed; overrides run.seed.")]
TwinOption = Annotated[
    bool, typer.Option("--twin", help="Run in a single process; the trajectory is bit-identical.")
]
TimeoutOption = Annotated[
    str | None,
    typer.Option(
        metavar="TIME",
        callback=_checked_time,
        help=(
            "Evict a board that does not respond within this timeout, e.g. 200ms. Default: wait "
            "indefinitely."
        ),
    ),
]
RealtimeOption = Annotated[
    bool,
    typer.Option("--realtime", help="Run on the wall clock without lockstep; not deterministic."),
]
PriorityOption = Annotated[
    bool,
    typer.Option(
        priority.FLAG,
        help="In realtime, run plant and boards before all normal processes (SCHED_FIFO).",
    ),
]
PaceOption = Annotated[
    float | None,
    typer.Option(
        min=PACE_MIN,
        max=PACE_MAX,
        metavar="FACTOR",
        help="Speed limit in simulated seconds per wall-clock second, e.g. 1 or 0.25.",
    ),
]
ByHandOption = Annotated[
    bool, typer.Option("--by-hand", help="Start only the plant; start each board yourself.")
]
LiveOption = Annotated[
    bool,
    typer.Option("--live", help="Show the run in a browser; --pace defaults to 1."),
]
ReportOption = Annotated[
    bool, typer.Option("--report", help="Also write report.html, as `decmesh report` does.")
]
NamespacesOption = Annotated[
    bool,
    typer.Option(
        "--namespaces",
        help=(
            "Run each process in its own network namespace, connected by virtual cables (needs "
            "Linux and root)."
        ),
    ),
]
CableLossOption = Annotated[
    list[str] | None,
    typer.Option(
        "--cable-loss",
        metavar="[CABLE=]LOSS",
        help=(
            "With --namespaces: drop real IP packets, e.g. 5%, ankle-knee=20%, plant-hip=0.01 or "
            "boards=5% (all cables between boards). Repeatable; needs nftables."
        ),
    ),
]


def paper(
    scenario: Annotated[
        str,
        typer.Option(metavar="NAME", help="Interpretation of the paper to run: paper or paper-b."),
    ] = "paper",
    twin: TwinOption = False,
    settings: SetOption = None,
    out_folder: OutOption = None,
    as_json: JsonOption = False,
    strict: StrictOption = False,
    allow: AllowOption = None,
) -> None:
    """Run the paper's experiment and compare the results with its Table II.

    Runs the original controller (all joints move at once) and the distributed
    controller (the boards elect one joint to move), and writes the figures.

    Example: decmesh paper
    """
    from decmesh.scenario.load import load
    from decmesh.studies.planar_only import planar

    scenarios = [
        load(scenario, [*(settings or []), f"election.enabled={enabled}"])
        for enabled in ("false", "true")
    ]
    required(planar(scenarios[0], "decmesh paper"), None, recorded=True)
    check_emulation(scenarios[0])
    folder = new_folder(out_folder, scenarios[0].name)
    run_folders = [new_folder(folder / name, name) for name in CONTROLLERS]
    runs: list[_RunOutcome] = []
    try:
        for resolved, run_folder in zip(scenarios, run_folders, strict=True):
            runs.append(_run(resolved, run_folder, twin=twin, label=run_folder.name))
            if runs[-1].stop is not None:
                raise runs[-1].stop
    except StoppedError:
        _print_stopped(runs, partial(_print_unfinished_paper, runs, as_json=as_json))
        raise
    original, distributed = runs
    from decmesh.plots import figures

    first, second = original.finished, distributed.finished
    files = figures.write_experiment_figures(first.trajectory, second.trajectory, folder)
    summaries = {"original": first.summary, "distributed": second.summary}
    if as_json:
        _print_losses(first, second)
        print_json({**summaries, "files": files})
    else:
        from decmesh.text.run_output import paper_output

        out.print(paper_output(first.summary, second.summary))
        print_files(files)
    raise typer.Exit(_exit_code(runs, strict=strict, allow=allow))


def run(
    scenario: OptionalScenarioArgument = None,
    duration: DurationOption = None,
    loss: LossOption = None,
    delay: DelayOption = None,
    twin: TwinOption = False,
    seed: SeedOption = None,
    settings: SetOption = None,
    out_folder: OutOption = None,
    as_json: JsonOption = False,
    report: ReportOption = False,
    require: RequireOption = None,
    strict: StrictOption = False,
    allow: AllowOption = None,
    junit: JunitOption = None,
    patience: TimeoutOption = None,
    realtime: RealtimeOption = False,
    pace: PaceOption = None,
    by_hand: ByHandOption = False,
    live: LiveOption = False,
    namespaces: NamespacesOption = False,
    zenoh_config: ZenohConfigOption = None,
    cable_loss: CableLossOption = None,
    gdb: GdbOption = None,
    rate: RateOption = None,
    realtime_priority: PriorityOption = False,
) -> None:
    """Run a scenario, as separate processes over Zenoh or in a single process.

    Starts the plant and one board per joint, in lockstep by default. Prints how
    the run ended, warnings, and consensus rounds and latency. Writes the
    recording to run.mcap and all performance indices to summary.json.

    Example: decmesh run paper --duration 2 --loss 20% --out short
    """
    source, shortcuts = named_scenario(scenario), parse_shortcuts(duration, loss, delay)
    overrides = _overrides(settings or [], seed, realtime=realtime)
    load = partial(_load, rate_hz=rate, twin=twin)
    is_test = bool(strict or require or junit)
    loaded = load_with_shortcuts(load, source, shortcuts, overrides, is_test=is_test)
    resolved = required(loaded, require, recorded=True)
    _check_clock(in_realtime=resolved.realtime is not None, twin=twin, pace=pace)
    _check_launch(
        twin=twin, by_hand=by_hand, namespaces=namespaces, clients=bool(zenoh_config or live)
    )
    losses = _checked_losses(resolved, cable_loss or [], namespaces=namespaces)
    target = gdb_target(resolved, gdb, patience=patience, by_hand=by_hand, namespaces=namespaces)
    check_emulation(resolved)
    options = _plant_options(resolved, patience, zenoh_config, pace, live=live)
    options += _priority_options(resolved) if realtime_priority else []
    folder = new_folder(out_folder, resolved.name)
    launch = partial(
        _run, resolved, twin=twin, by_hand=by_hand, namespaces=namespaces, label=resolved.name
    )
    launch = partial(launch, cable_losses=losses, plant_options=options, gdb=target)
    if junit is not None:
        launch = partial(_with_junit, launch, junit, (allow or []) if strict else None)
    run_once = partial(_run_once, launch, as_json=as_json, report=report)
    outcome = _run_with_page(run_once, folder) if live else run_once(folder)
    raise typer.Exit(_exit_code([outcome], strict=strict, allow=allow))


def _load(source: str, overrides: list[str], rate_hz: float | None, *, twin: bool) -> Scenario:
    from decmesh.scenario.load import load

    if rate_hz is None:
        return load(source, overrides)
    if twin:
        raise typer.BadParameter("--twin has no wall clock and cannot be combined with --rate")
    check_rate_settings(overrides)
    return load_at_rate(source, overrides, rate_hz)


def _priority_options(scenario: Scenario) -> list[str]:
    """Check that realtime priority is possible; return the plant's options for it."""
    if scenario.realtime is None:
        raise typer.BadParameter(f"{priority.FLAG} needs realtime mode; add --realtime or --rate")
    priority.check_priority(in_realtime=True)
    for joint in scenario.rig.commands:
        log(f"{priority.FLAG} does not apply to {joint}, an external program; use chrt --fifo 1")
    return [priority.FLAG]


def _overrides(settings: Sequence[str], seed: int | None, *, realtime: bool) -> list[str]:
    mode = [OptionSetting.of("--realtime", "run.mode=realtime")] if realtime else []
    return [*settings, *seed_settings(seed), *mode]


def _exit_code(runs: "Sequence[_RunOutcome]", *, strict: bool, allow: Sequence[str] | None) -> int:
    results = [entry for run in runs for entry in run.finished.summary["requirements"]]
    return strict_code(
        max(run.code for run in runs),
        strict=strict,
        warned=any(_warnings(run, allow or ()) for run in runs),
        violated=not all(entry["met"] for entry in results),
    )


def _warnings(outcome: "_RunOutcome", allowed: Sequence[str]) -> list[str]:
    verdicts = outcome.finished.summary["verdicts"]
    return [
        f"{entry['kind']}: {entry['message']}" for entry in verdicts if entry["kind"] not in allowed
    ]


def _with_junit(
    launch: "Callable[[Path], _RunOutcome]", path: Path, allowed: Sequence[str] | None, folder: Path
) -> "_RunOutcome":
    """Run, then write JUnit XML. `allowed` is None if warnings are not tested."""
    outcome = launch(folder)
    from decmesh.metrics.requirements import RequirementResult, junit_cases
    from decmesh.tabular.junit import checked_case

    summary, code = outcome.finished.summary, outcome.code
    name = summary["scenario"]
    warnings = _warnings(outcome, ())
    problems = [f"exit code {code:d}, ending {summary['ending']}", *warnings]
    output = [f"Warning: {warning}" for warning in warnings]
    cases = [checked_case(name, "complete", "; ".join(problems) if code else "", output)]
    results = (RequirementResult(**entry) for entry in summary["requirements"])
    cases += junit_cases(name, results, summary["ending"])
    if allowed is not None:
        cases.append(checked_case(name, "no warnings", "; ".join(_warnings(outcome, allowed))))
    try:
        write_junit(cases, path, name=f"decmesh run {name}")
    except FailedError as error:  # The result is still printed.
        log(str(error))
        return outcome._replace(code=code or ExitCode.NO_OUTPUT)
    return outcome._replace(files=[*outcome.files, path]) if outcome.stop is None else outcome


def _plant_options(
    scenario: Scenario,
    patience: str | None,
    zenoh_config: Path | None,
    pace: float | None,
    *,
    live: bool,
) -> list[str]:
    options = [] if patience is None else ["--patience", patience]
    options += [] if zenoh_config is None else _zenoh_options(scenario, zenoh_config)
    if live and scenario.realtime is None:  # The run waits for its page.
        return [*options, "--hold", "--pace", str(pace or 1.0)]
    return options if pace is None else [*options, "--pace", str(pace)]


class _StopCommandError(StoppedError):
    """The run was ended by `decmesh stop`; the launcher itself received no signal."""


def _run_once(
    launch: "Callable[[Path], _RunOutcome]", folder: Path, *, as_json: bool, report: bool
) -> "_RunOutcome":
    """Run, print the result and optionally write the report. Raises `StoppedError`."""
    outcome = launch(folder)
    report = report and folder / MCAP in outcome.files
    if report and outcome.stop is not None:
        log(f"a stopped run gets no report; write it with decmesh report {folder}")
    _print_result(outcome, as_json=as_json)
    if report:
        from decmesh.cli.report import write_report

        (log if as_json else print_dim)(str(write_report(folder)))
    return outcome


def _run_with_page(run_once: "Callable[[Path], _RunOutcome]", first: Path) -> "_RunOutcome":
    """Run as often as the page requests; return the last run. Raises `StoppedError`."""
    folder: Path | None = first
    with run_page(first) as page:
        while folder is not None:
            try:
                outcome = run_once(folder)
            except _StopCommandError:
                if (folder := page.next_run()) is None:
                    raise
            else:
                folder = page.next_run()
    return outcome


def _print_result(outcome: "_RunOutcome", *, as_json: bool) -> None:
    """Print the result and the files. Raises `StoppedError` afterwards if the run was stopped."""
    if outcome.stop is not None:
        _print_stopped([outcome], partial(_print_summary, outcome, as_json=as_json))
        raise outcome.stop
    _print_summary(outcome, as_json=as_json)
    if not as_json:
        print_files(outcome.files)


def _print_stopped(runs: "Sequence[_RunOutcome]", print_results: Callable[[], None]) -> None:
    """Print the results up to a stop, then the files that contain them."""
    with suppress(OutputError):  # A closed terminal also stops a run; the exit code stays 130.
        print_results()
        sys.stdout.flush()
    for outcome in runs:
        for path in outcome.files:
            log(str(path) if outcome.stop is None else f"{path}: partial run saved")


def _print_unfinished_paper(runs: "Sequence[_RunOutcome]", *, as_json: bool) -> None:
    """Print the runs so far. Table II and the figures need both runs in full."""
    summaries = {
        name: outcome.finished.summary for name, outcome in zip(CONTROLLERS, runs, strict=False)
    }
    if as_json and runs:
        _print_losses(*(outcome.finished for outcome in runs))
        print_json({**dict.fromkeys(CONTROLLERS), **summaries, "files": []})
        return
    for name, summary in summaries.items():
        from decmesh.text.run_output import run_output

        out.print(run_output(summary, name.capitalize()))
        out.line()


def _print_summary(outcome: "_RunOutcome", *, as_json: bool) -> None:
    if as_json:
        _print_losses(outcome.finished)
        print_json(outcome.finished.summary)
        return
    from decmesh.text.run_output import run_output

    out.print(run_output(outcome.finished.summary))


def _print_losses(*runs: "FinishedRun") -> None:
    """Explain the exit code on standard error while standard output is reserved for JSON."""
    for finished in runs:
        for line in finished.trajectory.lost.lines(finished.trajectory.tick_s):
            log(line)
        for entry in finished.summary["requirements"]:
            if not entry["met"]:
                log(f"requirement {entry['message']}")


def _zenoh_options(scenario: Scenario, file: Path) -> list[str]:
    """Validate a Zenoh configuration before the launch; return the plant's options for it."""
    from plant_server.process.zenoh_config import with_custom_config
    from protocol.wire.wiring import plant_session, rig_of

    with_custom_config(plant_session(rig_of(scenario)), file)
    return ["--zenoh-config", str(file.absolute())]


def _checked_losses(
    scenario: Scenario, settings: list[str], *, namespaces: bool
) -> list[CableLoss]:
    if settings and not namespaces:
        raise typer.BadParameter(
            "--cable-loss needs the virtual cables of --namespaces; add that option, or use a "
            "[[link]] table for modelled loss"
        )
    return parse_cable_losses(Hosts(scenario), settings) if settings else []


class _RunOutcome(NamedTuple):
    """The exit code, analysis and output files of a finished run."""

    code: int
    finished: "FinishedRun"
    files: list[Path]
    stop: StoppedError | None = None
    """The stop that ended the run, to be raised once the result is printed."""


def _check_launch(*, twin: bool, by_hand: bool, namespaces: bool, clients: bool) -> None:
    if by_hand and namespaces:
        raise typer.BadParameter(
            "--by-hand cannot be combined with --namespaces, which starts all boards"
        )
    if twin and (by_hand or namespaces or clients):
        raise typer.BadParameter(
            "--twin runs in one process and cannot be combined with --by-hand, --namespaces, "
            "--zenoh-config or --live"
        )


def _check_clock(*, in_realtime: bool, twin: bool, pace: float | None) -> None:
    if twin and (in_realtime or pace is not None):
        raise typer.BadParameter(
            "--twin has no wall clock and cannot be combined with realtime mode or --pace"
        )
    if in_realtime and pace is not None:
        raise typer.BadParameter(
            "--pace cannot be used in realtime mode, which follows the wall clock"
        )


def _run(
    scenario: Scenario,
    folder: Path,
    *,
    twin: bool,
    by_hand: bool = False,
    namespaces: bool = False,
    cable_losses: Sequence[CableLoss] = (),
    label: str,
    plant_options: Sequence[str] = (),
    gdb: GdbTarget | None = None,
) -> _RunOutcome:
    """Run with a progress bar, then write `summary.json` and `run.mcap` from the spool.

    A stopped run gets these files too. Raises `StoppedError` if it recorded nothing to summarise.
    """
    from decmesh.launch.run import run as run_scenario

    remember_run(folder)
    _print_notes(scenario, folder, twin=twin)
    stop_on_signals()
    stop_type: type[StoppedError] = _StopCommandError
    with tick_progress(label, scenario) as bar:
        try:
            code = run_scenario(
                scenario,
                folder,
                twin=twin,
                by_hand=by_hand,
                namespaces=namespaces,
                cable_losses=cable_losses,
                watch=LaunchWatch(bar, log, _preload_analysis),
                plant_options=plant_options,
                gdb=gdb,
            )
            _abandon_on_signal(folder)  # Within the `try`, so that no signal can miss both.
        except StoppedError:
            code, stop_type = ExitCode.STOPPED, StoppedError
            _abandon_on_signal(folder)
    if code == ExitCode.STOPPED and bar.tick >= SLOW_TO_SAVE_TICKS:
        log("stopping; saving the run so far (press Ctrl-C to skip this)")
    finished, files = _write_results(folder, bar.tick)
    if code == ExitCode.STOPPED:
        if finished is None:
            raise StoppedError
        return _RunOutcome(code, finished, files, stop_type() if files else StoppedError())
    died = code < 0
    code = ExitCode.PEER_LOST if died else code
    ended = not died and code in END_OF_RUN_CODES
    if finished is None:
        line = "the run ended before any data was recorded"
        raise RunFailedError(ExitCode.NO_OUTPUT if ended else code, line)
    if ended and finished.summary["ending"] == FELL:  # The plant does not detect a collapse.
        code = ExitCode.FELL
    if ended and not (files and finished.recording.complete):
        code = ExitCode.NO_OUTPUT
    if died and not finished.recording.complete:
        process, ticks = "in-process run" if twin else "plant", finished.trajectory.ticks
        log(f"the {process} died; {ticks:,} {'tick was' if ticks == 1 else 'ticks were'} recorded")
    return _RunOutcome(code, finished, files)


def _print_notes(scenario: Scenario, folder: Path, *, twin: bool) -> None:
    from decmesh.metrics.lost_events import unfinished_fault_notes
    from decmesh.scenario.requirements import requirement_notes

    size = expected_size(scenario, twin=twin)
    notes = [*stimulus_notes(scenario), *unfinished_fault_notes(scenario)]
    notes += requirement_notes(scenario.requirements)
    for line in (*size_notes(size), *space_warnings(size, folder), *notes):
        log(line)


def _preload_analysis() -> None:
    """Import the analysis modules while the processes start, to save time after the run."""
    with signals_deferred:  # A stopped run needs these modules fully imported.
        import decmesh.metrics.results
        import decmesh.text.run_output  # noqa: F401 - loaded ahead of their use


def _write_results(folder: Path, reached_tick: int) -> "tuple[FinishedRun | None, list[Path]]":
    """Analyse a run and write its files. A write failure is reported but not raised.

    The analysis is None if there is nothing to summarise.
    """
    finished: FinishedRun | None = None
    files: list[Path] = []
    try:
        from decmesh.launch.twin import gc_disabled
        from decmesh.metrics import results
        from decmesh.recording.reading import collect

        retain_freed_memory()
        with gc_disabled():
            source = results.open_spool(folder)
            if source is None:
                return None, []
            with results.background_replay(source) as replayed:
                with tick_progress("summary", source.scenario, reached_tick) as on_tick:
                    finished = results.summarise_run(source, collect(source, on_tick=on_tick))
                if finished is not None:
                    ticks = finished.trajectory.ticks
                    with tick_progress("run.mcap", source.scenario, ticks) as on_tick:
                        files.extend(results.write(finished, folder, on_tick, replayed))
    except OSError as error:
        log(f"cannot write to {folder}: {error.strerror}; {RECOVER_HINT.format(folder)}")
    except FailedError as error:
        log(f"cannot write run.mcap: {error}; the raw data remains in {folder / SPOOL}")
    return finished, files


def _abandon_on_signal(folder: Path) -> None:
    exit_on_signal(partial(_abandon_results, folder))


def _abandon_results(folder: Path) -> None:
    """Clean up after an interrupted analysis, and print how to recover the run."""
    abandon_display()
    if (folder / SPOOL).exists():
        print(RECOVER_HINT.format(folder), file=sys.stderr)
        for unfinished in folder.glob("*.unfinished"):
            unfinished.unlink(missing_ok=True)
    release_claims()
    print("stopped", file=sys.stderr)
