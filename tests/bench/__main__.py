"""`make bench`: benchmarks of decmesh and of other systems that do the same work.

Nothing here passes or fails, because timings vary with the machine and its load. Contenders run
interleaved (A B A B) and are reported as median and range. `tests/bench/README.md` explains each
figure.
"""

import argparse
import os
import sys
import time
from pathlib import Path

from rich.console import Console

from tests.bench import (
    callbacks,
    chains,
    checks,
    commands,
    decmesh_job,
    emulator,
    exact_elections,
    extensions,
    failover_table,
    fault_search,
    graph_files,
    growth,
    in_c,
    lines,
    lockstep_goals,
    loss,
    own_code,
    passing_claims,
    path,
    ping_logs,
    plant,
    plot,
    reading,
    realtime,
    recorded_commands,
    run_cost,
    same_job,
    security,
    signals,
    spare_links,
    startup,
    step_boards,
    study_cpu,
    ticks,
    time_to_answer,
    time_to_verdict,
    timers,
    trial_cost,
    turning,
    twin,
    unplug_search,
    watched,
)
from tests.bench.children import FIFO
from tests.bench.compare import compare
from tests.bench.machine import machine
from tests.bench.measure import measure
from tests.bench.registry import FULL, QUICK, Group, Settings
from tests.bench.results import Results
from tests.bench.table import comparison_table, footnotes, markdown, result_table

GROUPS = {
    "systems": same_job.group,
    "decmesh": decmesh_job.group,
    "lockstep": lockstep_goals.group,
    "chains": chains.group,
    "twin": twin.group,
    "ticks": ticks.group,
    "ring": spare_links.group,
    "timers": timers.group,
    "callbacks": callbacks.group,
    "libraries": step_boards.whole_runs,
    "lines": lines.group,
    "plant": plant.group,
    "growth": growth.in_twin,
    "processes": growth.processes,
    "diameter": graph_files.group,
    "exact": exact_elections.group,
    "failover": failover_table.group,
    "start": startup.group,
    "memory": startup.memory,
    "security": security.group,
    "c": in_c.group,
    "emulator": emulator.group,
    "step": step_boards.group,
    "live": watched.group,
    "path": path.group,
    "realtime": realtime.group,
    "loss": loss.group,
    "reading": reading.group,
    "commands": commands.times,
    "recorded": recorded_commands.group,
    "verdict": time_to_verdict.group,
    "ping": ping_logs.group,
    "own-code": own_code.group,
    "signals": signals.group,
    "batches": commands.batches,
    "study": study_cpu.group,
    "runs": run_cost.group,
    "claims": passing_claims.group,
    "checks": checks.group,
    "undoubted": checks.verdicts_group,
    "trials": trial_cost.group,
    "extensions": extensions.group,
    "answer": time_to_answer.group,
    "unplugs": unplug_search.group,
    "search": fault_search.group,
    "peaks": commands.memory,
    "knobs": turning.decmesh_group,
    "knobs-bare": turning.bare_zenoh_group,
}
ON_REQUEST = {
    "chains",
    "recorded",
    "verdict",
    "ping",
    "own-code",
    "signals",
    "batches",
    "study",
    "runs",
    "claims",
    "checks",
    "undoubted",
    "trials",
    "extensions",
    "failover",
    "answer",
    "unplugs",
    "peaks",
    "loss",
    "knobs",
    "knobs-bare",
}
"""Groups that are measured only when they are named."""


def main() -> int:
    """Run the selected benchmarks, then print and save the results."""
    arguments = _arguments()
    console = Console(width=None if sys.stdout.isatty() else 140)
    try:
        previous = None if arguments.compare is None else Results.read(arguments.compare)
        folder = arguments.out or Path("runs") / f"bench-{time.strftime('%Y%m%d-%H%M%S')}"
        folder.mkdir(parents=True, exist_ok=True)
    except (OSError, ValueError) as error:
        print(f"bench: {error}", file=sys.stderr)
        return 2
    # Brokers and daemons from Python packages are installed next to the interpreter.
    os.environ["PATH"] = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # Measure start-up with cached bytecode.
    if arguments.cores is not None:
        os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[: arguments.cores])
    settings = QUICK if arguments.quick else FULL
    settings = settings._replace(baseline=arguments.baseline, durations_s=arguments.durations)
    if arguments.repeats is not None:
        settings = settings._replace(repeats=arguments.repeats)
    names = arguments.only or [name for name in GROUPS if name not in ON_REQUEST]
    if arguments.fifo:
        os.environ[FIFO] = "1"
    results = Results(machine(), {**settings._asdict(), "fifo": arguments.fifo})
    stopped = _measure([GROUPS[name](settings) for name in names], settings, results)
    results.write(folder / "bench.json")
    (folder / "bench.md").write_text(markdown(results))
    plot.draw_figure(results, folder / "bench.png")
    console.print(result_table(results))
    for line in footnotes(results):
        console.print(line, highlight=False)
    if previous is not None:
        changes = compare(previous, results)
        same = sum(change.verdict == "same" for change in changes)
        console.print(comparison_table(changes))
        console.print(f"{same} of {len(changes)} figures are the same as in {arguments.compare}")
    console.print(f"{folder}/bench.json, bench.md, bench.png")
    return 130 if stopped else 0


def _measure(groups: list[Group], settings: Settings, results: Results) -> bool:
    """Measure each group into `results`; return whether the user interrupted the run."""
    started = time.monotonic()

    def log(line: str) -> None:
        elapsed_s = int(time.monotonic() - started)
        stamped = f"[{elapsed_s // 60}:{elapsed_s % 60:02d}, load {os.getloadavg()[0]:.1f}] {line}"
        print(stamped, file=sys.stderr, flush=True)

    for group in groups:
        try:
            results.groups[group.name] = measure(group, settings.repeats, log)
        except KeyboardInterrupt:
            log(f"stopped; {group.name} is left out")
            return True
    return False


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m tests.bench",
        description="Benchmark decmesh against other systems. Use an idle machine.",
        epilog="Example: python -m tests.bench --only plant twin --compare runs/bench-1/bench.json",
    )
    parser.add_argument(
        "--only", nargs="+", choices=GROUPS, metavar="GROUP", help=f"any of {', '.join(GROUPS)}"
    )
    parser.add_argument("--quick", action="store_true", help="use fewer ticks and repeats")
    parser.add_argument("--repeats", type=int, metavar="N", help="number of interleaved repeats")
    parser.add_argument(
        "--cores",
        type=int,
        choices=range(1, 1 + len(os.sched_getaffinity(0))),
        metavar="N",
        help="use only N cores of this machine",
    )
    parser.add_argument(
        "--fifo",
        action="store_true",
        help="run plants, boards and brokers under SCHED_FIFO, for a busy machine; needs root",
    )
    parser.add_argument(
        "--compare", type=Path, metavar="FILE", help="report changes since this bench.json"
    )
    parser.add_argument(
        "--baseline",
        metavar="CHECKOUT",
        help="another checkout, installed in its .venv, to measure interleaved with this one",
    )
    parser.add_argument(
        "--durations",
        type=int,
        nargs="+",
        default=FULL.durations_s,
        metavar="S",
        help="simulated seconds for the group peaks; default: %(default)s",
    )
    parser.add_argument(
        "--out", type=Path, metavar="FOLDER", help="output folder; default: in runs/"
    )
    return parser.parse_args()


if __name__ == "__main__":
    sys.exit(main())
