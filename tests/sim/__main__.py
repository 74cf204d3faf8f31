"""Hunts for bugs: `python -m tests.sim --seeds 1000`, and `--seed N` to replay one.

Each seed that breaks a law is told at once, on a line of its own, also into a file. Ctrl-C and
SIGTERM end a hunt with what was found so far, and with the options that go on from there.

`--planted` shows that the hunt can find something: bugs that were put into boards and plant on
purpose, with the seed that found each and the law that it broke.
"""

import argparse
import sys
import traceback
from collections import Counter
from multiprocessing import cpu_count

from rich.progress import MofNCompleteColumn, Progress, TimeElapsedColumn, TimeRemainingColumn

from tests.sim.campaign import Found, Game, find
from tests.sim.mutants.detection import BUGS, FOUND_WITHIN, Caught, catch
from tests.sim.plans import plan
from tests.sim.workers import find_in_time, hunters

DETAIL_SHOWN = 160
CHUNK = 8
TELL_EVERY = 5000
"""Seeds, where nobody sees the progress."""


def main() -> int:
    """Read the options; 0: no law broken, 1: one was, 130: interrupted before any was.

    With `--planted` 0: all found, 1: one was not.
    """
    about = argparse.RawDescriptionHelpFormatter
    options = argparse.ArgumentParser(
        prog="python -m tests.sim", description=__doc__, formatter_class=about
    )
    options.add_argument("--seeds", type=int, default=1000, help="how many to play")
    options.add_argument("--first", type=int, default=0, help="the first of them")
    options.add_argument("--jobs", type=int, default=cpu_count(), help="processes")
    options.add_argument("--seed", type=int, help="replay this one, with its traceback")
    options.add_argument("--planted", action="store_true", help="hunt for planted bugs")
    options.add_argument("--bug", choices=sorted(BUGS), help="with --seed: plant this one")
    arguments = options.parse_args()
    if arguments.seed is not None:
        return replay(arguments.seed, arguments.bug)
    if arguments.planted:
        return hunt_planted(arguments.jobs)
    return Hunt(arguments.first, arguments.seeds).run(arguments.jobs)


class Hunt:
    """Many seeds, in no order, and what became of them."""

    def __init__(self, first: int, seeds: int) -> None:
        self.seeds = range(first, first + seeds)
        self.ticks = self.claimed_epochs = self.falls = 0
        self.broken: list[Found] = []
        self._next = first
        """All below have been played."""
        self._ahead: set[int] = set()
        """Of those above, these have been."""

    def run(self, jobs: int) -> int:
        """Play them all, and tell what they found."""
        interrupted = False
        with hunters(jobs) as pool, _progress() as progress:
            task = progress.add_task("seeds", total=len(self.seeds))
            try:
                for one in pool.imap_unordered(find_in_time, self.seeds, chunksize=CHUNK):
                    self._take(one)
                    progress.advance(task)
                    if one.broken:
                        progress.console.print(
                            _line(one), markup=False, highlight=False, soft_wrap=True
                        )
                    if progress.disable and self.played % TELL_EVERY == 0:
                        print(self._summary(), flush=True)
            except KeyboardInterrupt:
                interrupted = True
                pool.terminate()
        self._tell(interrupted=interrupted)
        if self.broken:
            return 1
        return 130 if interrupted else 0

    @property
    def played(self) -> int:
        """How many seeds have been played."""
        return self._next - self.seeds.start + len(self._ahead)

    def _take(self, one: Found) -> None:
        self._ahead.add(one.seed)
        while self._next in self._ahead:
            self._ahead.remove(self._next)
            self._next += 1
        self.ticks += one.ticks
        self.claimed_epochs += one.claimed_epochs
        self.falls += one.fell
        if one.broken:
            self.broken.append(one)

    def _summary(self) -> str:
        return (
            f"{self.played} seeds, {self.ticks} ticks, {self.claimed_epochs} epochs in which S13 is"
            f" claimed, {self.falls} falls, {len(self.broken)} broken laws"
        )

    def _tell(self, *, interrupted: bool) -> None:
        print(self._summary())
        for law, times in Counter(one.law for one in self.broken).most_common():
            seeds = sorted(one.seed for one in self.broken if one.law == law)
            print(f"  {times} times: {law}; first by seed {seeds[0]}")
        if interrupted:
            left = self.seeds.stop - self._next
            print(f"interrupted; go on with --first {self._next} --seeds {left}")


def hunt_planted(jobs: int) -> int:
    """Look for each planted bug, and show which seed finds it and by which law."""
    caught: list[Caught] = []
    with hunters(jobs) as pool, _progress() as progress:
        task = progress.add_task("bugs", total=len(BUGS))
        try:
            for one in pool.imap_unordered(catch, BUGS):
                caught.append(one)
                progress.advance(task)
        except KeyboardInterrupt:
            pool.terminate()
            print("interrupted")
            return 130
    order = list(BUGS)
    width = max(map(len, BUGS))
    print(f"{'planted bug':{width}}  seed  the law that it broke")
    for name, seed, law in sorted(caught, key=lambda one: order.index(one.name)):
        print(f"{name:{width}}  {'-' if seed is None else seed:>4}  {law or 'NOT FOUND'}")
    missed = sum(one.seed is None for one in caught)
    print(f"{len(BUGS) - missed} of {len(BUGS)} found within {FOUND_WITHIN} seeds")
    return int(missed > 0)


def _progress() -> Progress:
    columns = (*Progress.get_default_columns()[:3], MofNCompleteColumn(), TimeElapsedColumn())
    return Progress(*columns, TimeRemainingColumn(), disable=not sys.stdout.isatty())


def replay(seed: int, bug: str | None = None) -> int:
    """Play one seed, and show where it breaks."""
    planted = BUGS[bug] if bug else None
    one = find(seed, planted)
    if not one.broken:
        print(f"seed {seed}: {one.ticks} ticks, no law broken")
        return 0
    print(f"seed {seed}, {one.broken}")
    try:
        Game(plan(seed), bug=planted).play()
    except Exception:  # noqa: BLE001 - shown for whoever looks for the cause.
        traceback.print_exc()
    return 1


def _line(one: Found) -> str:
    shown = one.broken if len(one.broken) <= DETAIL_SHOWN else f"{one.broken[:DETAIL_SHOWN]}..."
    return f"seed {one.seed}, {shown}"


if __name__ == "__main__":
    sys.exit(main())
