"""The kinds of warnings, and the category of each."""

from enum import StrEnum
from typing import NamedTuple


class WarningKind(StrEnum):
    """The stable names of the warnings."""

    FALL = "fall"
    """The body fell or collapsed."""
    DIVERGENCE = "divergence"
    """The integration diverged."""
    BOARD_DEATH = "board-death"
    """A board exited or timed out without being unplugged. In realtime, this includes one that
    sent no torque in the last 0.4 s of the run."""
    CONTROLLER_FAULT = "controller-fault"
    """A controller or election rule raised an exception or returned an invalid value."""
    SAFE_STATE = "safe-state"
    """A board stayed in the state `safe` for 0.5 s, or for the last 0.15 s of the run, although
    none of its sensors had a fault, no link was cut and no board was missing."""
    OFF_REFERENCE = "off-reference"
    """A controlled variable stayed more than 15° from its reference for 2 s, swung freely
    through it, or had collapsed when the run ended. A board that holds is judged
    against its held value, unless its motor is off, stuck or jammed, or a sensor's offset or drift
    misleads it by more than 15°. The limit for a holder of a roll or yaw joint is 5°."""
    SATURATION = "saturation"
    """A joint's commanded torque stayed at its limit, or that of its weak motor, for 2 s."""
    END_STOP = "end-stop"
    """A joint stayed on an end stop for 2 s, away from its reference."""
    STARVED_JOINT = "starved-joint"
    """A joint stayed more than 15° from its reference without progress, and its board was not
    enabled for 2 s longer than waiting its turn takes. Time isolated, absent or paused does not
    count."""
    GROWING_SWAY = "growing-sway"
    """The control error or the sideways sway grew while the inputs were constant or periodic."""
    CHATTER = "chatter"
    """A joint's torque oscillated regularly without decaying. A swing that
    fades after joints have taken turns as the leader does not count."""
    SOLE_EXCEEDED = "sole-exceeded"
    """The run needed more than the scenario's sole or, without one, a plausible sole. This
    includes a free foot that tipped or lifted, a fixed foot that would slip, and a body that was
    toppling when the run ended. With two legs: a foot tilted by 5° in any direction, or the body
    was toppling."""
    FOOT_SLIP = "foot-slip"
    """A free foot moved along the support by more than 2 % of its length. With two legs: a foot
    slid, turned or lifted by 2 cm."""
    UNDRIVEN_HOLDER = "undriven-holder"
    """With two legs, a roll or yaw joint had no driving board or no working motor when the run
    ended."""
    ANKLE_LINK = "ankle-link"
    """With two legs, the link between the ankles lost all frames of one direction for 0.5 s, or
    until the run ended."""
    FAILED_ELECTIONS = "failed-elections"
    """At least one election ended without agreement, or without exactly one winner. A quorum
    election with one winner needs no agreement. With `keep-last`, an election also fails if it
    leaves a [stale leader](elections.md#measures-of-a-run). The message names the faults or
    settings that caused it. A test also reports [free timers that drift](#own-timers)."""
    UNJUDGED_ELECTIONS = "unjudged-elections"
    """Boards with `clock.counts_from_boot` may have
    [lost the plant's time](execution.md#clocks-that-count-from-boot). Later elections count neither
    as failed nor as correct."""
    WRONG_WINNER = "wrong-winner"
    """With a custom election rule or step boards, all boards agreed on a leader, but the only
    enabled board was a less urgent one."""
    OVERLAPPING_LEASES = "overlapping-leases"
    """With quorum elections, several boards were enabled in the same tick. In realtime this
    means that a board stalled or its clock was off; in lockstep, that custom firmware is wrong,
    or that free timers are more than one tick apart."""
    SILENT_LINK = "silent-link"
    """In realtime, a link between two running boards delivered no frame for more than 0.5 s.
    Modelled faults do not count."""
    OVERRUN = "overrun"
    """An emulated board needed more cycles than a tick has. For step firmware: in a whole tick,
    it neither slept nor wrote a torque."""
    EARLY_FRAMES = "early-frames"
    """Mailbox firmware computed for longer than `bus.ready_ms`, so the bus sent its frames
    earlier than a real board could."""
    BUS_OVERLOAD = "bus-overload"
    """The bus dropped frames, because a queue overflowed or they timed out."""
    STARVED_LINK = "starved-link"
    """The bus delivered no frame of a link for 32 ticks beyond its sending interval."""
    SHARED_IDENTIFIER = "shared-identifier"
    """Several step boards sent one identifier with different data, which collides on a real bus."""
    LOST_EVENT = "lost-event"
    """An event of the scenario was not executed before the run completed, or had no effect.
    This includes an outage that a board started by hand delayed or shortened, and a link fault
    that an [external program](#link-faults-of-a-program) did not inject. In realtime, it includes a
    plugged board or module that never drove its joint, a timed fault that began while its module
    started, a sensor fault that was never sampled, and a link fault that met no frame."""
    LATE_FAULT = "late-fault"
    """The robot failed in the follow-up, after the end of the run. Without a follow-up: a fault or
    disturbance began [too late](#follow-up) to show its effect."""
    SUBSTITUTED_BOARD = "substituted-board"
    """The built-in board stood in for an external program. An in-process run starts no program,
    and `decmesh board` starts the built-in board. Or a stated controller runs on no board, because
    one with a more specific key has priority."""


class RunWarning(NamedTuple):
    """One warning about a run."""

    kind: str
    """Stable name of the warning, e.g. `fall`."""
    finding: str
    """The problem itself, which the line of a verdict shows."""
    joint: str | None = None
    """The affected joint; None if the warning concerns the whole robot."""
    causes: tuple[str, ...] = ()
    """The faults and the further observations that explain it."""
    advice: str = ""
    """The remedy; empty if there is none."""

    @property
    def message(self) -> str:
        """The finding, the causes and the advice in one line."""
        return clauses(self.finding, *self.causes, self.advice)


def clauses(*parts: str) -> str:
    """Join the parts of a message that are not empty."""
    return "; ".join(filter(None, parts))


class Category(StrEnum):
    """The classes of reasons why a run might not pass, from the most serious."""

    SUBSTITUTION = "substitution"
    """The run did not use the scenario's own code, so no other reason can make it fail."""
    HOST_LIMIT = "host-limit"
    """The host missed the rate of a realtime run or had a full disk, which can explain failures."""
    FATAL = "fatal"
    """The body fell, the integration diverged, or a board died or crashed."""
    VIOLATION = "violation"
    """A requirement is violated."""
    LOST_POSTURE = "lost-posture"
    """The robot does not stand, although it did not fall."""
    LATER_FAILURE = "later-failure"
    """The robot failed in the follow-up, after the end of the run."""
    EXCEEDED_LIMIT = "exceeded-limit"
    """A foot, motor, chip, link or election did not work within its limits."""
    FAULTY_ELECTIONS = "faulty-elections"
    """Elections failed without a fault or did not recover from one, or the links fail most."""
    CONSEQUENCE = "consequence"
    """The direct effect of an injected fault, which a robot that tolerates it shows too."""
    UNCONFIRMED = "unconfirmed"
    """A requirement was met by a value that does not test it."""
    UNFINISHED = "unfinished"
    """The run was stopped, or only a part of it was read."""
    AT_REST = "at-rest"
    """A fault met a robot that rested exactly, which needs no control."""
    UNTESTED = "untested"
    """A fault could not act or began too late to show its effect, or elections were not judged."""
    UNDECIDED = "undecided"
    """A fault needs a follow-up that the run lacks, or the sway did not settle. Not a warning."""

    @property
    def is_inconclusive(self) -> bool:
        """Whether this is missing evidence, and not a failure."""
        return self in (
            self.SUBSTITUTION,
            self.HOST_LIMIT,
            self.UNCONFIRMED,
            self.UNFINISHED,
            self.AT_REST,
            self.UNTESTED,
            self.UNDECIDED,
        )


CATEGORIES: dict[str, Category] = {
    WarningKind.FALL: Category.FATAL,
    WarningKind.DIVERGENCE: Category.FATAL,
    WarningKind.BOARD_DEATH: Category.FATAL,
    WarningKind.CONTROLLER_FAULT: Category.FATAL,
    WarningKind.SAFE_STATE: Category.LOST_POSTURE,
    WarningKind.OFF_REFERENCE: Category.LOST_POSTURE,
    WarningKind.SATURATION: Category.LOST_POSTURE,
    WarningKind.END_STOP: Category.LOST_POSTURE,
    WarningKind.STARVED_JOINT: Category.LOST_POSTURE,
    WarningKind.GROWING_SWAY: Category.LOST_POSTURE,
    WarningKind.CHATTER: Category.EXCEEDED_LIMIT,
    WarningKind.SOLE_EXCEEDED: Category.EXCEEDED_LIMIT,
    WarningKind.FOOT_SLIP: Category.EXCEEDED_LIMIT,
    WarningKind.WRONG_WINNER: Category.EXCEEDED_LIMIT,
    WarningKind.OVERLAPPING_LEASES: Category.EXCEEDED_LIMIT,
    WarningKind.SILENT_LINK: Category.EXCEEDED_LIMIT,
    WarningKind.OVERRUN: Category.EXCEEDED_LIMIT,
    WarningKind.EARLY_FRAMES: Category.EXCEEDED_LIMIT,
    WarningKind.BUS_OVERLOAD: Category.EXCEEDED_LIMIT,
    WarningKind.STARVED_LINK: Category.EXCEEDED_LIMIT,
    WarningKind.SHARED_IDENTIFIER: Category.EXCEEDED_LIMIT,
    WarningKind.FAILED_ELECTIONS: Category.CONSEQUENCE,
    WarningKind.UNDRIVEN_HOLDER: Category.CONSEQUENCE,
    WarningKind.ANKLE_LINK: Category.CONSEQUENCE,
    WarningKind.UNJUDGED_ELECTIONS: Category.UNTESTED,
    WarningKind.LOST_EVENT: Category.UNTESTED,
    WarningKind.LATE_FAULT: Category.UNTESTED,
    WarningKind.SUBSTITUTED_BOARD: Category.SUBSTITUTION,
}
"""The category of each kind, unless the run shows a more specific one, such as `AT_REST`."""
