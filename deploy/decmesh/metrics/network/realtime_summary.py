"""Timing statistics of a realtime run: the key `realtime` of `summary.json`."""

from collections.abc import Sequence
from functools import partial
from typing import TypedDict, cast

import numpy as np

from decmesh.metrics.network.latency import spread
from decmesh.metrics.network.own_overruns import OwnOverruns, overrun_diagnosis
from decmesh.recording.realtime_times import RealtimeBoardTimes, RealtimeTimes
from decmesh.tabular.column_statistics import integer_sum
from decmesh.tabular.columns import Floats
from protocol.process.miss_causes import MISSED_SHARE_MAX, diagnose, rates_of
lazy from decmesh.prediction.quick_stability import is_stable_at

Spread = dict[str, float | None]
"""p50, p99 and max, by nearest rank."""


class DeadlineKeys(TypedDict):
    """Deadline statistics of a board; times are given as p50, p99 and max."""

    rate_hz: float
    """Control loop rate."""
    periods: int
    """Number of traced loop periods: the sum of `in_time`, `late` and `skipped`."""
    in_time: int
    """Periods whose torque was sent before the deadline (the end of the period)."""
    late: int
    """Periods whose torque was sent after the deadline, including catch-up iterations."""
    skipped: int
    """Periods skipped because the board was behind schedule."""
    missed_share: float | None
    """Fraction of periods that were late or skipped."""
    period_ms: Spread
    """Time between the starts of consecutive loop iterations."""
    wake_late_ms: Spread
    """Wake-up latency: from the start of a period to the start of its iteration."""
    busy_ms: Spread
    """Compute time: from wake-up until the torque was sent, including preemption."""
    observation_age_ms: Spread
    """Age of the observation when it was used."""


class ElectionKeys(TypedDict):
    """Election statistics of a board."""

    epochs_decided: int | None
    """Elections that the board completed; null without elections or traces, and for a holder."""
    epochs_missed: int | None
    """Elections that the board did not complete."""
    decision_ms: Spread
    """Time from the start of an election to the board's decision, on the board's clock."""


class BoardKeys(DeadlineKeys, ElectionKeys):
    """Timing statistics of one board since the release of the body."""

    torque_age_ms: Spread
    """Age of the torque that the plant applied, at each tick."""
    torque_stale_ticks: int
    """Ticks in which the torque command had expired and the plant applied 0 N m."""
    neighbour_age_ms: dict[str, Spread]
    """Age of the latest link frame from each present neighbour, after real and modelled loss."""


class SilentLinkKeys(TypedDict):
    """An interval in which a board received no frame from a running neighbour."""

    link: str
    """Name of the link, e.g. `ankle-knee`."""
    sender: str
    """Joint whose frames did not arrive."""
    receiver: str
    """Joint that received nothing."""
    from_s: float
    """Time of the last frame before the interval."""
    until_s: float
    """End of the interval."""
    recovered: bool
    """Whether frames arrived again; false if the run ended or a board left first."""


class HostKeys(TypedDict):
    """The load of the plant's host, averaged over the seconds with the main cause of misses."""

    cores: float
    """Usable cores, after CPU affinity and a container's quota."""
    robot_share: float
    """CPU time of the plant, the launcher and the local boards, as a fraction of these cores."""
    busiest_share: float
    """The robot's fraction of its busiest core."""
    plant_share: float
    """CPU time of the plant's main thread, as a fraction of one core."""
    other_share: float
    """CPU time of all other processes, as a fraction of these cores."""
    stalled_share: float
    """Fraction of the time that the hypervisor took, or in which the plant was suspended."""
    unseen_boards: int
    """Running boards that were not found on this host, and whose CPU time is unknown."""
    realtime_priority: bool
    """Whether the plant had realtime priority."""


class RealtimeKeys(TypedDict):
    """Timing statistics of a realtime run."""

    missed_share: float | None
    """Fraction of deadlines missed, over all boards."""
    missed: str
    """Policy for missed deadlines: `skip` or `catch-up`."""
    round_ms: float
    """Duration of a consensus round."""
    behind_ms_max: float | None
    """Maximum lag of the plant behind the wall clock; null if the recording is incomplete."""
    slipped_s: float | None
    """Wall time that the plant skipped because it lagged by more than 0.1 s."""
    boards: dict[str, BoardKeys]
    """Statistics of each board, by joint name."""
    silent_links: list[SilentLinkKeys]
    """Real link outages longer than 0.5 s and ten periods, one entry per direction."""
    host: HostKeys | None
    """Load of the plant's host; null if it was not measured."""
    miss_cause: str | None
    """`custom-code`, or from `host`: `robot`, `other-processes`, `stalls` or `unknown`. Null if
    none applies, or if no board missed more than 1 % of its deadlines and the plant did not slip.
    """
    suggested_rate_hz: float | None
    """Estimate of a rate that the host can hold; null for stalls and custom code, without a known
    cause, or unless the robot is known to be stable at that rate."""
    miss_explanation: str | None
    """The cause and the advice as text; null without `miss_cause`."""


def realtime_summary(
    times: RealtimeTimes, joints: list[str], overruns: Sequence[OwnOverruns] = ()
) -> RealtimeKeys:
    """Summarise the timing of all boards. A socket that stayed empty has none."""
    boards: dict[str, BoardKeys] = {}
    for index, (joint, board) in enumerate(zip(joints, times.boards, strict=True)):
        if index in times.unused_sockets:
            continue
        boards[joint] = {
            **_deadlines(board),
            **_elections(board, times.epochs),
            "torque_age_ms": _spread(board.torque_age_ms),
            "torque_stale_ticks": board.torque_stale_ticks,
            "neighbour_age_ms": {
                joints[other]: _spread(ages_ms) for other, ages_ms in board.neighbour_age_ms.items()
            },
        }
    missed = sum(keys["late"] + keys["skipped"] for keys in boards.values())
    slow = any((keys["missed_share"] or 0.0) > MISSED_SHARE_MAX for keys in boards.values())
    diagnosis = overrun_diagnosis(overruns)
    if diagnosis is None and times.host is not None and (slow or times.slipped_s):
        scenario = times.scenario
        diagnosis = diagnose(times.host, rates_of(scenario), partial(is_stable_at, scenario))
    return {
        "missed_share": _share(missed, sum(keys["periods"] for keys in boards.values())),
        "missed": times.policy,
        "round_ms": times.round_ms,
        "behind_ms_max": times.behind_ms_max,
        "slipped_s": times.slipped_s,
        "boards": boards,
        "silent_links": [cast("SilentLinkKeys", outage._asdict()) for outage in times.silent_links],
        "host": _host(times),
        "miss_cause": diagnosis.cause if diagnosis else None,
        "suggested_rate_hz": diagnosis.rate_hz if diagnosis else None,
        "miss_explanation": diagnosis.text if diagnosis else None,
    }


def _host(times: RealtimeTimes) -> HostKeys | None:
    if (load := times.host) is None:
        return None
    return {
        "cores": load.cores,
        "robot_share": load.robot_share,
        "busiest_share": load.busiest_share,
        "plant_share": load.plant_share,
        "other_share": load.other_share,
        "stalled_share": load.stalled_share,
        "unseen_boards": round(load.unseen_boards),
        "realtime_priority": bool(round(load.priority)),
    }


def _deadlines(board: RealtimeBoardTimes) -> DeadlineKeys:
    late, skipped = integer_sum(board.late), integer_sum(board.skipped)
    periods = len(board.late) + skipped
    return {
        "rate_hz": board.rate_hz,
        "periods": periods,
        "in_time": len(board.late) - late,
        "late": late,
        "skipped": skipped,
        "missed_share": _share(late + skipped, periods),
        "period_ms": _spread(board.period_ms),
        "wake_late_ms": _spread(board.wake_late_ms),
        "busy_ms": _spread(board.busy_ms),
        "observation_age_ms": _spread(board.observation_age_ms),
    }


def _elections(board: RealtimeBoardTimes, epochs: int | None) -> ElectionKeys:
    is_holder = bool(epochs) and not len(board.decision_ms)
    epochs = epochs if board.traced and not is_holder else None
    decided_ms = board.decision_ms[np.isfinite(board.decision_ms)]
    return {
        "epochs_decided": None if epochs is None else len(decided_ms),
        "epochs_missed": None if epochs is None else epochs - len(decided_ms),
        "decision_ms": _spread(decided_ms),
    }


def _share(part: int, total: int) -> float | None:
    return part / total if total else None


def _spread(column: Floats) -> Spread:
    """Return the median, 99th percentile and maximum; each is None for an empty column."""
    if (distribution := spread(column)) is None:
        return {"p50": None, "p99": None, "max": None}
    return {
        "p50": round(distribution.p50, 3),
        "p99": round(distribution.p99, 3),
        "max": round(distribution.maximum, 3),
    }
