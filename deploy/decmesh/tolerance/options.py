"""The options of a stress test, and the division of its run budget."""

from math import isfinite
from typing import Literal, NamedTuple

from decmesh.failure import FailedError
from protocol.process.exit_codes import ExitCode

OUTAGE_S, COMBINED_FAULT_S = 1.0, 0.3
"""The default of the longest fault in the tolerance table, and in a combination."""
FAULTS_MAX, LONGEST_S_MAX, PUSH_N_MIN, PUSH_N_MAX = 8, 600.0, 0.1, 10_000.0
BASELINE_RUNS = 2
RUNS_PER_TARGET, LOSS_RUNS, SEARCH_RUNS = 80, 330, 600
"""The default runs per row of the table, for the loss curve, and for combinations."""
DEFAULT_RUNS_MAX, RUNS_MAX = 3000, 1_000_000


class StressOptions(NamedTuple):
    """The parts of a stress test and their limits. By default: the table and the loss curve."""

    runs: int | None = None
    """The budget of all parts together. Default: by the number of targets, at most 3,000."""
    allow: frozenset[str] = frozenset()
    """Kinds of warnings that do not fail a run, besides `failed-elections`."""
    longest_s: float | None = None
    """The longest fault. Default: 1 s, or 0.3 s in a combination."""
    only: Literal["table", "loss"] | None = None
    """Run only the table, or only the loss curve."""
    faults: int | None = None
    """Search for combinations of this many faults instead. Default with a push: 1."""
    push_n: float | None = None
    """Add a push of up to this force to each combination."""
    random: int | None = None
    """Sample this many combinations at random, without guidance."""

    @property
    def combines(self) -> bool:
        """Whether the test searches for combinations, in place of the table and the loss curve."""
        return (self.faults, self.push_n, self.random) != (None, None, None)

    @property
    def fault_count(self) -> int:
        """The number of faults in a combination."""
        return 1 if self.faults is None else self.faults

    @property
    def fault_limit_s(self) -> float:
        """`longest_s`, or its default."""
        return self.longest_s or (COMBINED_FAULT_S if self.combines else OUTAGE_S)

    def validate(self) -> None:
        """Raise `FailedError` for a value out of range, or for options that exclude each other."""
        for name, value, low, high in (
            ("--runs", self.runs, 1, RUNS_MAX),
            ("--random", self.random, 1, RUNS_MAX // 2),
            ("--faults", self.faults, 0, FAULTS_MAX),
            ("--longest", self.longest_s, 1e-6, LONGEST_S_MAX),
            ("--push", self.push_n, PUSH_N_MIN, PUSH_N_MAX),
        ):
            if value is not None and not (isfinite(value) and low <= value <= high):
                raise _invalid(f"{name} {value:g} is out of range; use {low:g} to {high:,.0f}")
        if self.only not in (None, "table", "loss"):
            raise _invalid(f"--only {self.only!r} is not a part; choose table or loss")
        if self.only and self.combines:
            raise _invalid("--only cannot be combined with --faults, --push or --random; remove it")
        if self.faults == 0 and self.push_n is None:
            raise _invalid("--faults 0 leaves nothing to search; add --push, e.g. --push 30N")


class Shares(NamedTuple):
    """The runs that each part of a stress test may use."""

    total: int
    targets: tuple[int, ...] = ()
    """The runs of each row of the table."""
    loss: int = 0
    search: int = 0


def divide_runs(options: StressOptions, targets: int, loss_rates: int) -> Shares:
    """Divide the budget as the defaults do. Raises `FailedError` if it is too small."""
    if options.combines:
        needed = BASELINE_RUNS + (options.random or 1)
        total = options.runs or BASELINE_RUNS + (options.random or 0) + SEARCH_RUNS
        _require(total, needed)
        return Shares(total, search=total - BASELINE_RUNS)
    targets = 0 if options.only == "loss" else targets
    loss_rates = 0 if options.only == "table" else loss_rates
    loss_default = LOSS_RUNS if loss_rates else 0
    default = RUNS_PER_TARGET * targets + loss_default
    total = options.runs or min(BASELINE_RUNS + default, DEFAULT_RUNS_MAX)
    _require(total, BASELINE_RUNS + targets + loss_rates)
    runs = total - BASELINE_RUNS
    # Unless the user has cut the budget, a large robot keeps enough runs to confirm a loss rate.
    loss = runs * loss_default // default if options.runs else loss_default
    loss = min(max(loss, loss_rates), runs - targets)
    return Shares(total, tuple((runs - loss + row) // targets for row in range(targets)), loss)


def _require(runs: int, needed: int) -> None:
    if runs < needed:
        raise _invalid(f"a budget of {runs:,} runs is too small; use at least --runs {needed}")


def _invalid(line: str) -> FailedError:
    return FailedError(ExitCode.BAD_INPUT, line)
