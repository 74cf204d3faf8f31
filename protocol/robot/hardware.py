"""Hardware: what a joint board, its motor and its link are, by their data sheets.

Rule 1: a sheet is one table of a board in the resolved scenario; its fields are the table's keys.
Rule 2: whoever wants one of them is given that sheet, and not the scenario.

Sensors have a module of their own (`protocol.robot.sensors`).
"""

from typing import Annotated, Literal

from msgspec import Meta, Struct, structs

NotNegative = Annotated[float, Meta(ge=0.0, le=1e12)]
Positive = Annotated[float, Meta(gt=0.0, le=1e12)]
Angle = Annotated[float, Meta(ge=-6.3, le=6.3)]
"""In radians: a turn to either side, and a little more."""
Ticks = Annotated[int, Meta(ge=0, lt=2**31)]
BOARDS_MAX = 2000
"""Of one body, which has as many joints and links."""
GRAVITY_M_S2 = 9.81
LUMPED_DELAY_TICKS_MAX = 100_000
"""Of a delay line: 10 s in ticks of 0.1 ms."""
Mass = Annotated[float, Meta(ge=1e-6, le=1e6)]
"""In kg: with lengths, no body that is integrated beyond what a float can hold."""
Length = Annotated[float, Meta(ge=1e-4, le=1e3)]
"""In m."""
Beside = Annotated[float, Meta(ge=-1e3, le=1e3)]
"""In m, to either side."""


class Spec(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """A table whose defaults are not written down, so that new fields leave old digests alone."""

    def __post_init__(self) -> None:
        """Make what equals its default the default: of floats, msgspec leaves out only those."""
        defaults = self.__struct_defaults__
        for name, default in zip(self.__struct_fields__[-len(defaults) :], defaults, strict=True):
            if getattr(self, name) == default:
                structs.force_setattr(self, name, default)


class Segment(Spec, frozen=True):
    """Anthropometrics of the link above a board's joint."""

    mass_kg: Mass
    length_m: Length
    com_m: Length
    """From the joint to the link's centre of mass, along the line to the next joint."""
    inertia_kg_m2: NotNegative
    """About the link's centre of mass."""
    com_forward_m: Beside = 0.0
    """How far the centre of mass lies in front of that line, when the link is upright."""


class ServoGains(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """One module's servo: the paper's table I, and what it leaves out or leaves open."""

    kp_nm_rad: NotNegative
    kd_nm_s_rad: NotNegative
    ki_nm_rad_s: NotNegative
    g_servo: NotNegative
    """Weight of the servo's torque, without a unit."""
    gravity_weight: NotNegative
    """G_g as a fraction of the load's stiffness."""
    torque_limit_nm: Positive
    derives_error: bool = False
    """Whether K_d acts on the rate of the error, instead of that of the controlled variable."""
    starts_empty: bool = False
    """Whether nothing is in the delay line at the release, instead of the posture held so far."""
    load_stiffness_nm_rad: NotNegative | None = None
    """m g h of all that the joint carries, for G_g; None: the same as K_p, or heard of."""
    heard: Literal["nothing", "load", "gains"] = "nothing"
    """What follows from m g h as the board hears of it: nothing; G_g; or all gains, and then K_p,
    K_d and K_i are multiples of it."""


class EstimatorSpec(Spec, frozen=True):
    """The disturbance estimators of one DEC module. A gain of 0: that one is off."""

    servo_gain: NotNegative = 1.0
    """Of the error itself."""
    gravity_gain: NotNegative = 0.0
    """Of the sway of what the joint carries."""
    gravity_threshold_rad: NotNegative = 0.0
    tilt_gain: NotNegative = 0.0
    """Of the orientation in space of what the joint stands on."""
    tilt_threshold_rad_s: NotNegative = 0.0
    smoothness: NotNegative = 0.0
    """Of all thresholds; 0: they have corners."""
    translation_gain: NotNegative = 0.0
    """Of the acceleration of what the joint stands on."""
    translation_threshold_m_s2: NotNegative = 0.0
    contact_gain: Annotated[float, Meta(ge=0.0, lt=1.0)] = 0.0
    """Of the torque that pushes from outside. Below 1, for what is wrong with the estimate is in it
    too, and would be held against itself for ever."""
    contact_threshold_nm: NotNegative = 0.0
    force_filter_s: NotNegative = 0.05
    """Time constant of the low-pass behind accelerations and torques from outside."""
    feedback_rad_nm: NotNegative = 0.0
    """Of torque that lasts."""
    feedback_s: Positive = 20.0
    """For how long it has to."""
    lag_s: NotNegative = 0.0
    """Time constant of each of two lags that all goes through; 0: none."""
    further_delay_ticks: Annotated[int, Meta(ge=0, le=LUMPED_DELAY_TICKS_MAX)] = 0
    """By which estimates are older than the servo's own samples."""

    def in_periods(self, ticks_per_period: int) -> "EstimatorSpec":
        """The same for a loop that counts in periods of so many ticks: to the nearest one."""
        periods = (self.further_delay_ticks + ticks_per_period // 2) // ticks_per_period
        return structs.replace(self, further_delay_ticks=periods)


class ClockSpec(Struct, frozen=True, forbid_unknown_fields=True):
    """What is wrong with a board's clock and loop."""

    skew_ppm: Annotated[float, Meta(ge=-10_000.0, le=10_000.0)] = 0.0
    """Positive: fast."""
    jitter_s: NotNegative = 0.0
    """The loop starts up to so much off, all equally likely; shorter than a tick."""
    start_up_ticks: Ticks = 0
    start_up_jitter_ticks: Ticks = 0
    """From plugged in to admitted, and up to so many more, all equally likely."""
    overrun_ticks: tuple[Ticks, ...] = ()
    """Ticks that the board's loop does not finish in time."""

    @property
    def even(self) -> bool:
        """Whether its readings are taken exactly a tick apart."""
        return self.skew_ppm == self.jitter_s == 0.0


class MotorSpec(Struct, frozen=True, forbid_unknown_fields=True):
    """What a motor cannot do, besides its torque limit. None and zeros: nothing."""

    torque_rate_nm_s: Positive | None = None
    """How fast its torque can change; None: at once."""
    torque_step_nm: NotNegative = 0.0
    """Its command is a whole number of such steps."""
    lag_s: NotNegative = 0.0
    """Time constant of the first-order lag from command to torque."""
    hold_ticks: Ticks = 10
    """How long the last valid command stands in for one that is no number."""

    @property
    def ideal(self) -> bool:
        """Whether it gives at once what it is asked for."""
        return self.torque_rate_nm_s is None and self.torque_step_nm == self.lag_s == 0.0


class UnattendedJoint(Struct, frozen=True, forbid_unknown_fields=True):
    """What a joint without a board does (S17)."""

    how: Literal["limp", "braked", "passive"]
    """Turns freely, is locked, or has a spring and a damper."""
    stiffness_nm_rad: NotNegative
    damping_nm_s_rad: NotNegative


class PassiveElement(Struct, frozen=True, forbid_unknown_fields=True):
    """The joint's own spring and damper, beside the motor (the paper's table I: 0)."""

    rest_rad: Angle
    stiffness_nm_rad: NotNegative
    damping_nm_s_rad: NotNegative


class StopSpec(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """How far the joint turns; None: there is no stop on that side."""

    low_rad: Angle | None = None
    high_rad: Angle | None = None


class FootSpec(Struct, frozen=True, forbid_unknown_fields=True):
    """The sole, from the ankle."""

    ahead_m: Positive
    behind_m: Positive


NO_ELEMENT = PassiveElement(0.0, 0.0, 0.0)
STEADY = ClockSpec()
IDEAL = MotorSpec()
