"""Benchmark definitions: groups of contenders that run interleaved (A B A B) in every repeat.

A contender is measured once per repeat and returns figures by name, the main one first. A figure's
name ends in its unit. Two contenders are compared by the ratio of their figures from the same
repeat, so that both ran under the same load.
"""

from collections.abc import Callable, Sequence
from typing import NamedTuple

Figures = dict[str, float]
BASELINE, LOOP_OFF = ", baseline", ", loop off"
"""Suffixes of contenders that run in the baseline checkout, or with `PYTHON_LOOP`."""
PYTHON_LOOP = {"DECMESH_LOOP": "python"}


class Settings(NamedTuple):
    """The length and number of repeats of a measurement."""

    repeats: int
    warm_up: int
    """Ticks before the first timed tick."""
    ticks: int
    boards_max: int
    """Largest number of boards in the in-process scaling benchmark."""
    baseline: str | None = None
    """Another checkout, whose commands run interleaved with this one's."""
    durations_s: Sequence[int] = (10, 100, 600)
    """Simulated durations at which peak memory is measured."""
    whole_batches: bool = True
    """Whether the study, the tuning and the stress test have their full size."""
    all_rates: bool = True
    """Whether realtime is also measured below 1 kHz and on a busy machine."""


FULL = Settings(repeats=5, warm_up=1000, ticks=5000, boards_max=1000)
QUICK = Settings(
    repeats=3, warm_up=200, ticks=1000, boards_max=100, whole_batches=False, all_rates=False
)


class Contender(NamedTuple):
    """A named measurement. `measure` may raise `children.UnavailableError`."""

    name: str
    measure: Callable[[], Figures]


class Ratio(NamedTuple):
    """One contender's figure divided by another's. decmesh, if involved, is the numerator."""

    name: str
    numerator: str
    denominator: str
    figure: str
    inverted: bool = False
    """Whether to report the reciprocal, which turns a ratio of times into a speed-up."""
    in_points: bool = False
    """Whether to report the difference of two shares in percentage points instead."""


class Group(NamedTuple):
    """Contenders that are measured interleaved and shown together."""

    name: str
    title: str
    contenders: list[Contender]
    ratios: Sequence[Ratio] = ()


class Kind(NamedTuple):
    """The label and precision of a figure, and which direction is better."""

    label: str
    decimals: int
    more_is_better: bool = False


KINDS = {
    "ticks_per_s": Kind("ticks/s", 0, more_is_better=True),
    "trajectory_ticks_per_s": Kind("with the trajectory, ticks/s", 0, more_is_better=True),
    "p50_us": Kind("p50 of a tick, µs", 0),
    "p99_us": Kind("p99 of a tick, µs", 0),
    "cpu_us": Kind("CPU time per tick, all processes, µs", 0),
    "us_per_board": Kind("per board and tick, µs", 1),
    "us_per_tick": Kind("per tick, µs", 1),
    "error_rad": Kind("off after 1 s, rad", 9),
    "seconds": Kind("s", 3),
    "cpu_s": Kind("CPU time of all processes, s", 2),
    "notice_s": Kind("kill to detection by the plant, s", 4),
    "tick_us": Kind("whole tick, µs", 1),
    "open_us": Kind("plant opens the tick, puts observations up to this board's, µs", 1),
    "there_us": Kind("observation on its way, waking the board, µs", 1),
    "neighbours_us": Kind("board waits for its neighbours' frames, µs", 1),
    "think_us": Kind("board computes, µs", 1),
    "say_us": Kind("board puts its link frames and its torque, µs", 1),
    "back_us": Kind("torque on its way, waking the plant, other answers read before it, µs", 1),
    "close_us": Kind("plant reads the answer, integrates, closes, µs", 1),
    "missed_share": Kind("share of deadlines missed", 4),
    "single_winner_share": Kind(
        "share of elections with one winner (goal: 0.99)", 3, more_is_better=True
    ),
    "failed_runs": Kind("run failed or ended early", 0),
    "observation_age_ms_p50": Kind("age of an observation in use, worst board, p50, ms", 2),
    "observation_age_ms_p99": Kind("the same, p99, ms", 2),
    "torque_age_ms_p50": Kind("age of a torque in use, worst board, p50, ms", 2),
    "torque_age_ms_p99": Kind("the same, p99, ms", 2),
    "decision_ms_p50": Kind("epoch's start to a decision, worst board, p50, ms", 2),
    "decision_ms_p99": Kind("the same, p99, ms", 2),
    "frame_age_ms_p99": Kind("age of a neighbour's frame, p99, mean of the links, ms", 1),
    "elections": Kind("elections", 0),
    "failed_elections": Kind("elections without exactly one winner", 0),
    "s_per_s": Kind("s of the wall per s of the body", 3),
    "runs_to_failure": Kind("runs until the first failure", 1),
    "searches_without_failure": Kind("searches that found none", 0),
    "scenarios": Kind("scenarios", 0),
    "outcomes_crc": Kind("checksum of the outcomes, equal to the baseline's", 0),
    "shown_share": Kind("share of it until 80 % of the failing rows are shown (goal: 0.03)", 3),
    "verdict_s": Kind("until the verdict, s", 3),
    "verdict_ratio": Kind("end over verdict (goal: at least 2.5)", 2, more_is_better=True),
    "ratio": Kind("ratio", 2, more_is_better=True),
    "ring_ratio": Kind("CPU time per tick, ring over chain (goal: at most 2)", 2),
    "resident_mb": Kind("resident, MB", 1),
    "peak_mb": Kind("peak resident, MB", 0),
    "c_cpu_us": Kind("a board in C, CPU time per tick, µs", 0),
    "c_mb": Kind("a board in C, resident, MB", 1),
    "python_cpu_us": Kind("a board in Python, CPU time per tick, µs", 0),
    "python_mb": Kind("a board in Python, resident, MB", 1),
    "own_mb": Kind("of which not shared, MB", 1),
}


def kind_of(figure: str) -> Kind:
    """Return a figure's `Kind`. An unlisted figure is labelled with its name."""
    return KINDS.get(figure, Kind(figure, 3))
