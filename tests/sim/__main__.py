"""Randomised fault testing: `python -m tests.sim --seeds 1000`, or `--seed N` to replay one.

Each seed that violates an invariant is printed immediately on its own line, even if the output is
redirected. Ctrl-C and SIGTERM stop the run, and print the results so far and the options to resume.

`--planted` shows that the invariants can fail. It runs mutants of the boards and the plant, and
lists the seed that detects each one and the invariant that it violates.
"""

import argparse
import sys
import traceback
from collections import Counter
from multiprocessing import cpu_count

from rich.progress import MofNCompleteColumn, Progress, TimeElapsedColumn, TimeRemainingColumn

from tests.sim.campaign import SeedResult, Simulation, run_seed
from tests.sim.mutants.detection import DETECTED_WITHIN, MUTANTS, Detection, detect
from tests.sim.plans import plan
from tests.sim.workers import run_seed_with_timeout, worker_pool

DETAIL_CHARS_MAX = 160
CHUNK = 8
REPORT_EVERY = 5000
"""Seeds between summary lines when there is no progress bar."""


def main() -> int:
    """Run the command line and return the exit code.

    The code is 0 if no invariant was violated, 1 if one was, and 130 if the run was interrupted
    before any violation. With `--planted` it is 0 if every mutant was detected, and 1 otherwise.
    """
    formatter = argparse.RawDescriptionHelpFormatter
    parser = argparse.ArgumentParser(
        prog="python -m tests.sim", description=__doc__, formatter_class=formatter
    )
    parser.add_argument("--seeds", type=int, default=1000, help="number of seeds to run")
    parser.add_argument("--first", type=int, default=0, help="first seed")
    parser.add_argument("--jobs", type=int, default=cpu_count(), help="number of processes")
    parser.add_argument("--seed", type=int, help="run only this seed, with a traceback")
    parser.add_argument(
        "--planted", action="store_true", help="check that every mutant is detected"
    )
    parser.add_argument("--bug", choices=sorted(MUTANTS), help="with --seed: apply this mutant")
    arguments = parser.parse_args()
    if arguments.seed is not None:
        return replay(arguments.seed, arguments.bug)
    if arguments.planted:
        return detect_mutants(arguments.jobs)
    return SeedCampaign(arguments.first, arguments.seeds).run(arguments.jobs)


class SeedCampaign:
    """A range of seeds that run in any order, and their results."""

    def __init__(self, first: int, seeds: int) -> None:
        self.seeds = range(first, first + seeds)
        self.ticks = self.claimed_epochs = self.falls = 0
        self.violations: list[SeedResult] = []
        self._next = first
        """All lower seeds have finished."""
        self._ahead: set[int] = set()
        """Finished seeds above `_next`."""

    def run(self, jobs: int) -> int:
        """Run all seeds, print the results and return the exit code."""
        interrupted = False
        with worker_pool(jobs) as pool, _progress() as progress:
            task = progress.add_task("seeds", total=len(self.seeds))
            try:
                for result in pool.imap_unordered(
                    run_seed_with_timeout, self.seeds, chunksize=CHUNK
                ):
                    self._record(result)
                    progress.advance(task)
                    if result.violation:
                        progress.console.print(
                            _line(result), markup=False, highlight=False, soft_wrap=True
                        )
                    if progress.disable and self.finished % REPORT_EVERY == 0:
                        print(self._summary(), flush=True)
            except KeyboardInterrupt:
                interrupted = True
                pool.terminate()
        self._print_results(interrupted=interrupted)
        if self.violations:
            return 1
        return 130 if interrupted else 0

    @property
    def finished(self) -> int:
        """The number of finished seeds."""
        return self._next - self.seeds.start + len(self._ahead)

    def _record(self, result: SeedResult) -> None:
        self._ahead.add(result.seed)
        while self._next in self._ahead:
            self._ahead.remove(self._next)
            self._next += 1
        self.ticks += result.ticks
        self.claimed_epochs += result.claimed_epochs
        self.falls += result.fell
        if result.violation:
            self.violations.append(result)

    def _summary(self) -> str:
        return (
            f"{self.finished} seeds, {self.ticks} ticks, {self.claimed_epochs} epochs in which S13"
            f" is claimed, {self.falls} falls, {len(self.violations)} violations"
        )

    def _print_results(self, *, interrupted: bool) -> None:
        print(self._summary())
        for invariant_name, count in Counter(
            result.invariant_name for result in self.violations
        ).most_common():
            seeds = sorted(
                result.seed for result in self.violations if result.invariant_name == invariant_name
            )
            print(f"  {count} times: {invariant_name}; first by seed {seeds[0]}")
        if interrupted:
            remaining = self.seeds.stop - self._next
            print(f"interrupted; resume with --first {self._next} --seeds {remaining}")


def detect_mutants(jobs: int) -> int:
    """Run every mutant, and print the seed and the invariant that detect it."""
    detections: list[Detection] = []
    with worker_pool(jobs) as pool, _progress() as progress:
        task = progress.add_task("mutants", total=len(MUTANTS))
        try:
            for result in pool.imap_unordered(detect, MUTANTS):
                detections.append(result)
                progress.advance(task)
        except KeyboardInterrupt:
            pool.terminate()
            print("interrupted")
            return 130
    order = list(MUTANTS)
    width = max(map(len, MUTANTS))
    print(f"{'mutant':{width}}  seed  violated invariant")
    for name, seed, invariant_name in sorted(
        detections, key=lambda result: order.index(result.name)
    ):
        print(
            f"{name:{width}}  {'-' if seed is None else seed:>4}  {invariant_name or 'NOT FOUND'}"
        )
    missed = sum(result.seed is None for result in detections)
    print(f"{len(MUTANTS) - missed} of {len(MUTANTS)} found within {DETECTED_WITHIN} seeds")
    return int(missed > 0)


def _progress() -> Progress:
    columns = (*Progress.get_default_columns()[:3], MofNCompleteColumn(), TimeElapsedColumn())
    return Progress(*columns, TimeRemainingColumn(), disable=not sys.stdout.isatty())


def replay(seed: int, mutant_name: str | None = None) -> int:
    """Run one seed, and print the traceback of any violation."""
    mutant = MUTANTS[mutant_name] if mutant_name else None
    result = run_seed(seed, mutant)
    if not result.violation:
        print(f"seed {seed}: {result.ticks} ticks, no violation")
        return 0
    print(f"seed {seed}, {result.violation}")
    try:
        Simulation(plan(seed), mutant=mutant).run()
    except Exception:  # noqa: BLE001 - print any failure for debugging.
        traceback.print_exc()
    return 1


def _line(result: SeedResult) -> str:
    shown = (
        result.violation
        if len(result.violation) <= DETAIL_CHARS_MAX
        else f"{result.violation[:DETAIL_CHARS_MAX]}..."
    )
    return f"seed {result.seed}, {shown}"


if __name__ == "__main__":
    sys.exit(main())
