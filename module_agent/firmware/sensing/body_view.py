"""A board's samples of the body, and the fallbacks for missing samples (S9).

1. A sample is identified by the tick in which it was taken. Only values of the same tick are
   combined.
2. If a sample is missing, the newest older one is held for up to 5 ticks, then extrapolated with
   its rates for up to 20 more. After that, the view uses dead reckoning: the supported mass is
   treated as rigid, and orientations are summed from the foot up.
3. In lockstep the board has a local measurement for every tick. In realtime it misses some. The
   previous measurement then fills a gap between two received ones, and is held for up to
   `hold_ticks_max` ticks after the newest. Driving is unsafe after that.
4. Realtime clocks agree only to within a period, and a slower board above does not supply a sample
   in every local period. Its newest sample therefore counts as current while it is at most
   `sample_spacing` periods old.

The joint angle comes from the board's own sensors. The segment's orientation comes from its IMU, or
from the board above (that board's orientation minus the joint angle between them). The supported
mass also comes from above. Accelerations and forces (`dynamics`) are available only in complete
samples, and only at or below an IMU.
"""

from enum import IntEnum
from typing import Any, NamedTuple

from module_agent.firmware.sensing.dynamics import (
    UNLOADED,
    JointDynamics,
    MeasuredAccelerations,
    add_forces,
    sum_dynamics,
    upper_end_acceleration,
)
from module_agent.firmware.sensing.kinematics import (
    NO_MASS,
    CarriedMass,
    CarriedShape,
    add_segment,
    carried_rigidly,
    lump_masses,
    shape_of,
)
from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.robot.hardware import Segment
from protocol.robot.states import State
from protocol.wire.frames import NO_TICK, LinkFrame

HOLD_TICKS_MAX = 5
EXTRAPOLATE_TICKS_MAX = 20
GAP_TICKS_MAX = HOLD_TICKS_MAX + EXTRAPOLATE_TICKS_MAX
CLEANUP_INTERVAL_TICKS = 32
LATENESS_TICKS_MAX = 64
"""A frame that is later than this is no longer useful."""


class AngleAndRate(NamedTuple):
    """An orientation or joint angle, and its rate."""

    rad: float
    rad_s: float


LEVEL = AngleAndRate(0.0, 0.0)
"""The foot rests on a fixed support (paper, section III-B)."""
UNKNOWN = AngleAndRate(0.0, 0.0)
"""Placeholder for an angle before its first reading."""


class Suspect(IntEnum):
    """The sensor that a fail-operational board replaces."""

    NONE = 0
    JOINT = 1
    IMU = 2


class MeasuredAngles(NamedTuple):
    """One tick's measurements from the board's own sensors."""

    joint: AngleAndRate
    imu: AngleAndRate
    support: AngleAndRate = LEVEL
    """The foot's tilt and its rate. Used only by the bottom board."""
    accelerations: MeasuredAccelerations | None = None
    """None if there is no reading of the previous tick to differentiate against."""
    suspect: Suspect = Suspect.NONE
    failed: bool = False
    """Whether the suspect sensor's value is too old to use when nothing replaces it."""


class BodySample(NamedTuple):
    """One tick's sample of this board's joint, its segment and the mass that it supports."""

    joint: AngleAndRate
    link: AngleAndRate
    """The orientation of the segment in space."""
    supported: CarriedMass
    dynamics: JointDynamics | None = None
    """The joint's acceleration and the forces on the supported mass, or None if unknown."""

    @property
    def sway(self) -> AngleAndRate:
        """Angle of the supported centre of mass from the vertical at the joint, and its rate."""
        return AngleAndRate(self.supported.sway_rad(), self.supported.sway_rad_s())


class BodyView:
    """Local measurements combined with the neighbours' data of the same tick."""

    def __init__(
        self,
        segment: Segment,
        *,
        tick_s: float,
        lumped_delay_ticks: int,
        has_imu: bool,
        bottom: bool,
        holder: bool = False,
        branches: int = 1,
        imu_height_m: float = 0.0,
        hold_ticks_max: int = 0,
        sample_spacing: int = 0,
        arithmetic: Arithmetic = LIBM,
    ) -> None:
        self._arithmetic = arithmetic
        self.segment = segment
        self.imu_height_m = imu_height_m
        self.tick_s = tick_s
        self.has_imu = has_imu
        self.bottom = bottom
        self.holder = holder
        self.requests_pause = False
        """Whether the upward frames ask the boards above to pause (S35)."""
        self.hides_forces = False
        """Whether the downward frames omit the forces, which marks the leg as degraded (S35)."""
        self.branches = branches
        """Number of child boards, whose joints are mounted on the segment's upper end."""
        self.empty_branches: set[int] = set()
        """Branches that are sockets from which no module has sent data. Samples do not wait for
        them.
        """
        self.lumped_delay_ticks = lumped_delay_ticks
        self.hold_ticks_max = hold_ticks_max
        """Ticks for which a local measurement replaces missing ones; 0 if none can be missing."""
        self.sample_spacing = sample_spacing
        """Local periods between two samples of the slowest board above; 0 in lockstep."""
        self.output_was_late = False
        """Whether the previous tick repeated old frames, so that its samples are still unsent."""
        self._kept_ticks = lumped_delay_ticks + GAP_TICKS_MAX + LATENESS_TICKS_MAX
        self._init_samples()

    def _init_samples(self) -> None:
        self._joint: dict[int, AngleAndRate] = {}
        self._imu: dict[int, AngleAndRate] = {}
        self._accelerations: dict[int, MeasuredAccelerations] = {}
        self._lower: dict[int, AngleAndRate] = {}
        self._above: dict[int, dict[int, LinkFrame]] = {}
        """Frames of the child boards by sample tick and branch, collected until all have arrived.
        """
        self._complete: dict[int, BodySample] = {}
        self._just_completed: list[int] = []
        """The ticks of the samples that have become complete since the last punctual output."""
        self._stores: list[dict[int, Any]] = [self._joint, self._imu, self._accelerations]
        self._stores += self._lower, self._above, self._complete
        self._newest_tick = NO_TICK
        """Tick of the newest local measurement."""
        self._newest_measured = MeasuredAngles(UNKNOWN, UNKNOWN)
        self._expired_tick = NO_TICK
        """Samples up to this tick have expired. They are deleted in `_next_cleanup_tick`."""
        self._next_cleanup_tick = NO_TICK
        self._newest_complete_tick = NO_TICK
        self._newest_lower_tick = NO_TICK
        self._last_lower = UNKNOWN
        self._shape: CarriedShape | None = None
        self._offset_rad = 0.0
        """The orientation by the IMU minus that by the encoders, if a subclass estimates it."""

    def advance(self, tick: int) -> None:
        """Start a tick, possibly after a gap: fill in missing measurements, drop expired ones."""
        if not self.output_was_late:
            self._just_completed.clear()
        if self.hold_ticks_max and self._newest_tick != NO_TICK:
            sample_needed = tick - self.lumped_delay_ticks
            self._hold(min(sample_needed, self._newest_tick + self.hold_ticks_max) + 1)
        self._expired_tick = tick - self._kept_ticks
        if tick >= self._next_cleanup_tick:
            latest = tick - tick % CLEANUP_INTERVAL_TICKS
            self._next_cleanup_tick = latest + CLEANUP_INTERVAL_TICKS
            expired = latest - self._kept_ticks
            for store in self._stores:
                for old in [sample_tick for sample_tick in store if sample_tick <= expired]:
                    del store[old]

    def add_measurement(self, tick: int, measured: MeasuredAngles) -> None:
        """Store the local measurement of a tick, unless it is a repetition or too old.

        With an IMU and no child boards, the measurement is a complete sample. So is that of a
        holder, whose segment has no other orientation than its joint angle.
        """
        if tick <= max(self._newest_tick, self._expired_tick):
            return
        if self.hold_ticks_max and self._newest_tick != NO_TICK:
            self._hold(tick)
        self._newest_tick, self._newest_measured = tick, measured
        self._joint[tick] = measured.joint
        if self.has_imu:
            self._imu[tick] = measured.imu
        if measured.accelerations is not None:
            self._accelerations[tick] = measured.accelerations
        if self.bottom:
            self._store_lower(tick, measured.support)
        if self.has_imu and self.branches == len(self.empty_branches):
            self._complete_sample(tick, measured.imu, NO_MASS, UNLOADED)
        elif self.holder:
            self._complete_sample(tick, measured.joint, NO_MASS, None)

    def receive_from_above(self, frame: LinkFrame, branch: int = 0) -> None:
        """Combine a child board's frame with the local measurement of the same tick.

        `branch` identifies the child. The sample is complete when every child has sent its frame.
        """
        tick = frame.sample_tick
        if tick not in self._joint:
            return
        frames = [frame]
        if self.empty_branches:
            self.empty_branches.discard(branch)
        if self.branches > 1:
            by_branch = self._above.setdefault(tick, {})
            by_branch[branch] = frame
            needed = [child for child in range(self.branches) if child not in self.empty_branches]
            if not all(map(by_branch.__contains__, needed)):
                return
            frames = [by_branch[child] for child in needed]
        reported = AngleAndRate(frames[0].lower_link_rad, frames[0].lower_link_rad_s)
        above = lump_masses([_supported_mass(part) for part in frames])
        forces = sum_dynamics([_joint_dynamics(part) for part in frames])
        self._complete_sample(tick, self._orientation(tick, reported), above, forces)

    def receive_from_below(self, frame: LinkFrame) -> None:
        """Store the orientation of the segment below, summed over the encoders from the foot."""
        if frame.sample_tick in self._joint:
            self._store_lower(
                frame.sample_tick, AngleAndRate(frame.lower_link_rad, frame.lower_link_rad_s)
            )

    def has_measurement(self, tick: int) -> bool:
        """Return whether there is a local measurement for `tick`."""
        return tick in self._joint

    def sample_at(self, tick: int) -> tuple[BodySample, State]:
        """Return the sample of `tick` or its best substitute, and the matching board state."""
        joint = self._joint.get(tick)
        sample = self._complete.get(tick)
        if sample is not None and joint is sample.joint:
            return sample, State.RUNNING
        for age in range(max(self.sample_spacing, GAP_TICKS_MAX) + 1):
            older = self._complete.get(tick - age)
            if older is None:
                continue
            held = older if joint is None or joint is older.joint else older._replace(joint=joint)
            if age <= self.sample_spacing:
                return held, State.RUNNING
            if age <= HOLD_TICKS_MAX:
                return held, State.HOLDING
            return self._extrapolated(held, age * self.tick_s), State.EXTRAPOLATING
        return self._dead_reckoned(tick), State.RECKONING

    def for_below(self, state: State) -> tuple[int, BodySample | None]:
        """Return the tick and the newest sample for the board below, dead-reckoned if needed."""
        if state is not State.RECKONING:
            return self._newest_complete_tick, self._complete.get(self._newest_complete_tick)
        if self._newest_lower_tick not in self._joint:
            return NO_TICK, None
        return self._newest_lower_tick, self._dead_reckoned(self._newest_lower_tick)

    def backfill(self, sent_tick: int) -> tuple[int, BodySample] | None:
        """Return a newly complete sample that the one of `sent_tick` has overtaken, if any."""
        newest = sorted(self._just_completed)[-2:]
        older = [tick for tick in newest if tick < sent_tick and tick in self._complete]
        return (older[-1], self._complete[older[-1]]) if older else None

    def for_above(self) -> tuple[int, AngleAndRate]:
        """Return the tick and the segment's newest orientation according to the encoders."""
        tick = self._newest_lower_tick
        if tick not in self._joint:
            return NO_TICK, UNKNOWN
        lower, joint = self._last_lower, self._joint[tick]
        return tick, AngleAndRate(lower.rad + joint.rad, lower.rad_s + joint.rad_s)

    def _orientation(self, tick: int, otherwise: AngleAndRate) -> AngleAndRate:
        """Return the segment's orientation by its IMU, if it has one."""
        return self._imu.get(tick, otherwise)

    def _carrier(self, orientation: AngleAndRate) -> AngleAndRate:
        """Return the orientation with which dead reckoning turns the supported mass."""
        return orientation

    def _complete_sample(
        self, tick: int, orientation: AngleAndRate, above: CarriedMass, forces: JointDynamics | None
    ) -> None:
        supported = add_segment(
            self.segment, orientation.rad, orientation.rad_s, above, self._arithmetic
        )
        dynamics = None if forces is None else self._dynamics(tick, orientation, forces)
        if tick not in self._complete:
            self._just_completed.append(tick)
        self._complete[tick] = BodySample(self._joint[tick], orientation, supported, dynamics)
        if tick >= self._newest_complete_tick:
            self._newest_complete_tick = tick
            self._shape = shape_of(above, orientation.rad, self._arithmetic)

    def _dynamics(
        self, tick: int, orientation: AngleAndRate, above: JointDynamics
    ) -> JointDynamics | None:
        """Compute the joint's dynamics from the local IMU, or else from the data from above."""
        measured = self._accelerations.get(tick)
        if measured is None:
            return None
        if self.has_imu:
            above_imu_m = self.segment.length_m - self.imu_height_m
            x_m_s2, y_m_s2 = upper_end_acceleration(
                measured, above_imu_m, orientation.rad, orientation.rad_s, self._arithmetic
            )
            above = JointDynamics(
                measured.segment_rad_s2,
                x_m_s2,
                y_m_s2,
                above.force_x_n,
                above.force_y_n,
                above.moment_nm,
            )
        return add_forces(
            self.segment,
            orientation.rad,
            orientation.rad_s,
            measured.joint_rad_s2,
            above,
            self._arithmetic,
        )

    def _store_lower(self, tick: int, lower: AngleAndRate) -> None:
        self._lower[tick] = lower
        if tick >= self._newest_lower_tick:
            self._newest_lower_tick, self._last_lower = tick, lower

    def _extrapolated(self, sample: BodySample, ahead_s: float) -> BodySample:
        def advanced(angle: AngleAndRate) -> AngleAndRate:
            return AngleAndRate(angle.rad + angle.rad_s * ahead_s, angle.rad_s)

        _mass, x_m, y_m, x_m_s, y_m_s = sample.supported
        moved = sample.supported._replace(x_m=x_m + x_m_s * ahead_s, y_m=y_m + y_m_s * ahead_s)
        return sample._replace(link=advanced(sample.link), supported=moved, dynamics=None)

    def _by_encoders(self, lower: AngleAndRate, joint: AngleAndRate) -> AngleAndRate:
        """Return the segment's orientation, given that of the segment below."""
        rad = lower.rad + joint.rad
        if self._offset_rad:  # Adding zero would lose the sign of a negative zero.
            rad += self._offset_rad
        return AngleAndRate(rad, lower.rad_s + joint.rad_s)

    def _dead_reckoned(self, tick: int) -> BodySample:
        joint = self._joint[tick]
        lower = self._lower.get(tick, self._last_lower)
        orientation = self._orientation(tick, self._by_encoders(lower, joint))
        above = NO_MASS
        if self._shape is not None:
            carrier = self._carrier(orientation)
            above = carried_rigidly(self._shape, carrier.rad, carrier.rad_s, self._arithmetic)
        return BodySample(
            joint,
            orientation,
            add_segment(self.segment, orientation.rad, orientation.rad_s, above, self._arithmetic),
        )

    def _hold(self, end: int) -> None:
        """Repeat the newest local measurement for all missing ticks before `end`."""
        held = self._newest_measured
        for missing in range(max(self._newest_tick, self._expired_tick) + 1, end):
            if missing not in self._joint:
                self._joint[missing] = held.joint
                if self.has_imu:
                    self._imu[missing] = held.imu


def _supported_mass(frame: LinkFrame) -> CarriedMass:
    return CarriedMass(
        frame.mass_kg, frame.com_x_m, frame.com_y_m, frame.com_x_m_s, frame.com_y_m_s
    )


def _joint_dynamics(frame: LinkFrame) -> JointDynamics | None:
    if not frame.felt:
        return None
    return JointDynamics(
        frame.lower_link_rad_s2,
        frame.joint_x_m_s2,
        frame.joint_y_m_s2,
        frame.force_x_n,
        frame.force_y_n,
        frame.moment_nm,
    )
