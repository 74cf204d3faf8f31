"""A recording as arrays: the trajectory, the delivery status of each frame, and timestamps.

- Ticks count from the release, 0 ... T-1, as in `Trajectory`; warm-up is excluded.
- Timestamps are monotonic, in nanoseconds, and 0 if unknown, as in an in-process run. Timestamps of
  two processes may be subtracted only if `clocks_shared` is true.
- The history of a link is indexed by the tick in which each frame was sent.
"""

from dataclasses import dataclass, field
from typing import Any

from decmesh.recording.board_log import LogExcerpt
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.recording.epochs import Epochs
from decmesh.recording.realtime_times import RealtimeTimes
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Flags, Integers

__all__ = ["DeliveryStatus", "LinkHistory", "Recording"]

NOT_CONSUMED = -1
"""Value of `LinkHistory.heard_tick` for a frame that was never consumed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LinkHistory:
    """The frames of one directed link. Each array is indexed by the sending tick."""

    sent: Flags
    """Whether a frame was sent, inferred from the plant receiving the sender's torque, (T,)."""
    delivery: Integers
    """`DeliveryStatus` of the frame, (T,)."""
    consumed_tick: Integers
    """Tick in which the frame was first consumed, or `NOT_CONSUMED`, (T,)."""
    frame_bytes: Integers
    """Size of the frame; 0 if unknown, as for some frames of an external board, (T,)."""
    sent_ns: Integers
    """Time at which the sender began to send, on the sender's clock; 0 if unknown, (T,)."""
    arrived_ns: Integers
    """Time of arrival, on the receiver's clock; 0 if unknown, (T,)."""
    rejected: dict[str, int]
    """Number of frames that the receiver rejected, by `frames.Reason`, including warm-up. It
    assumes a network that delivers each frame once, and so counts only void frames and those that
    the link model corrupted.
    """

    def lacks_size(self, rows: slice) -> Flags:
        """Mark the frames that were sent with an unknown size."""
        delivery = self.delivery[rows]
        is_sent = (delivery != DeliveryStatus.UNSAID) & (delivery != DeliveryStatus.SKIPPED)
        lacks: Flags = self.sent[rows] & is_sent & (self.frame_bytes[rows] == 0)
        return lacks

    @property
    def bytes_sent(self) -> int:
        """Total size of all frames sent."""
        return int(self.frame_bytes.sum())


@dataclass(frozen=True, slots=True, kw_only=True)
class Recording:
    """All recorded data of a run of T ticks with N joints."""

    trajectory: Trajectory
    facts: dict[str, Any]
    """Metadata outside the scenario: versions, machine and numeric fingerprint."""
    complete: bool
    """Whether the outcome was recorded. If not, the end of the run is missing."""
    logical_sha256: str
    """Hash of everything that is identical in multi-process and in-process runs (S20)."""
    opened_ns: Integers
    """Time at which the plant opened each tick, on its clock, (T,)."""
    answered_ns: Integers
    """Time at which the plant received each board's torque, on the plant's clock, (T, N)."""
    closed_ns: Integers
    """Time at which the plant closed each tick, before the integration step, (T,)."""
    taken_up_ns: Integers
    """Time at which each board began to process its observation, on its own clock, (T, N)."""
    decided_ns: Integers
    """Time at which each board had computed the tick and began to send, (T, N)."""
    all_sent_ns: Integers
    """Time at which each board had sent all its frames, on its own clock, (T, N)."""
    epochs: Epochs | None
    """The elections; None if they are disabled."""
    links: dict[tuple[int, int], LinkHistory]
    """History of each link, by the board indices (sender, receiver)."""
    network_rejections: list[dict[str, int]]
    """For each board, the number of rejections not caused by the link model, by `Reason`."""
    processes: dict[str, tuple[float, float]]
    """CPU seconds and peak memory in MB of "plant" and each joint's process, or of "twin". For a
    joint with several successive boards, the total time and the largest peak.
    """
    clocks_shared: bool
    """Whether all processes share a clock, so that transit times can be measured."""
    next_tick: int = 0
    """The tick after the last one that was read; negative if the run ended during warm-up."""
    realtime: RealtimeTimes | None = None
    """Timing of the boards in a realtime run. `links` is then empty: a frame is not due in a fixed
    tick and so has no delivery status, and boards report loop iterations instead of ticks.
    """
    logs: dict[str, LogExcerpt] = field(default_factory=dict)
    """The start and end of each firmware's text output, by joint."""
    reconnection_rejections: list[dict[str, int]] = field(default_factory=list)
    """The part of `network_rejections` that is due to boards joining or leaving, if known."""
