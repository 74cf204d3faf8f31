"""The lengths of follow-ups and trials: how long a run continues after the end of its scenario.

The first stage of a follow-up ends at the latest of the times that rules 1 to 6 give.

1. A timed fault or a disturbance is followed until `TAIL_S` after its end. The end of a fault is
   awaited for at most `TIMED_S` after the run. A disturbance or a trace that outlasts the run by
   `FOLLOW_UP_S` counts as permanent.
2. A permanent fault, load, reference, force or tilt is followed for another `FOLLOW_UP_S`.
3. With two legs, a motor or board that is lost for good is also followed until `TWO_LEGS_S` after
   its loss, because the other leg delays the fall.
4. A load-bearing joint that ends at its torque limit is followed for `TAIL_S`.
5. So is a run whose last election failed or whose leader is lost, to find its next leader. With a
   custom election, a failed last election is followed for `FOLLOW_UP_S` (`election_verdict`).
6. Every run is followed for at least `FOLLOW_UP_S`, because it may fail without a fault.
   If a fault begins after the last election, the requirements on elections cover that time too.
7. Further stages double the length of the follow-up, from `FOLLOW_UP_S` up to `SETTLING_S`, until
   the motion has settled or has grown (`extension`).
8. A regular swing of the torques may be chatter, or only boards that take turns. A follow-up and a
   trial go on until that is decided (`faded_chatter`).

Example: a run of 10 s is followed until 30 s (rule 6). With a cut that heals at 40 s, it is
followed until 44 s (rule 1). With two legs and a board that is lost at 8 s, it is followed until
38 s (rule 3). The further stages end at 50, 90, 170 and 330 s (rule 7).

A trial is a run to which a search adds faults. It has up to three lengths, and the first failure is
its outcome:

- `own`: exactly as in `decmesh run`, so that no longer run can dilute a failure.
- `extended`: longer by the search's longest fault and by `TAIL_S`. A trial needs it only if its own
  fault comes too late for rule 1.
- `follow-up`: for a claim, as long as the follow-up of a run with the same fault as an event. In
  other searches, the follow-up begins after the extended run.

Example: with a scenario of 10 s and outages of up to 1 s, the lengths are 10 s, 15 s, and 30 s for
a claim or 35 s otherwise.

A repeat that answers another question has its length in its own module: `election_repeat`,
`links_repeat`, `lockstep_repeat`, `limp_fall` and `measures/calm`. The runs of `explain` and `tune`
also have lengths of their own.
"""

from math import ceil
from typing import Literal, NamedTuple

from protocol.robot.scenario import Scenario

TAIL_S, FOLLOW_UP_S, TWO_LEGS_S = 4.0, 20.0, 30.0
DOUBLINGS = 4
SETTLING_S = FOLLOW_UP_S * 2**DOUBLINGS
TIMED_S: float = SETTLING_S - FOLLOW_UP_S
"""After any shorter fault, the last stage of rule 7 can still show that the motion settles."""
Length = Literal["own", "extended", "follow-up"]


def timed_end(scenario: Scenario, end_tick: int) -> int:
    """Return the end of the follow-up of a fault that ends at `end_tick` (rules 1 and 4)."""
    return end_tick + round(TAIL_S / scenario.run.tick_s)


def permanent_from(scenario: Scenario, end_tick: int) -> int:
    """Return the earliest end of a fault that the follow-up of a run does not await (rule 1)."""
    return end_tick + round(TIMED_S / scenario.run.tick_s)


def lasting_end(scenario: Scenario, tick: int) -> int:
    """Return the end of a follow-up that begins at `tick` (rules 2 and 6)."""
    return tick + round(FOLLOW_UP_S / scenario.run.tick_s)


def settling_ends(scenario: Scenario, end_tick: int, followed_tick: int = 0) -> list[int]:
    """Return the ends of the stages of rule 7, for a run that is followed to a tick anyway."""
    lengths_s = (FOLLOW_UP_S * 2**doublings for doublings in range(DOUBLINGS + 1))
    ends = (end_tick + round(length_s / scenario.run.tick_s) for length_s in lengths_s)
    return sorted({max(end, followed_tick) for end in ends})


def loss_end(scenario: Scenario, first_tick: int) -> int:
    """Return the end of the follow-up of a lost motor or board (rule 3); 0 with one leg."""
    return first_tick + round(TWO_LEGS_S / scenario.run.tick_s) if scenario.has_two_legs else 0


def leader_end(scenario: Scenario, end_tick: int, required_s: float | None) -> int:
    """Return the end of the wait for a leader (rule 5), or of that which requirements need."""
    wait_s = TAIL_S if required_s is None else min(required_s, FOLLOW_UP_S)
    return end_tick + max(round(wait_s / scenario.run.tick_s), scenario.election.period_ticks)


def failure_end(scenario: Scenario, later_s: float) -> int:
    """Return a duration that contains the failure of a follow-up of `later_s`, and its effects."""
    return scenario.run.ticks + round(ceil(later_s + TAIL_S) / scenario.run.tick_s)


def longest_test_ticks(scenario: Scenario) -> int:
    """Return a duration that covers a test's run and its follow-up, whatever happens in them."""
    ticks = lasting_end(scenario, scenario.run.ticks)
    if scenario.event_ticks:
        ticks = loss_end(scenario, scenario.run.ticks) or timed_end(scenario, ticks)
    return max(ticks, leader_end(scenario, scenario.run.ticks, None))


class TrialLengths(NamedTuple):
    """The durations of the trials of one search."""

    scenario: Scenario
    longest_ticks: int
    """The longest outage of the search."""
    is_claim: bool
    """Other searches look for weaknesses, so their follow-up begins after the extended run."""
    tested_ticks: int = 0
    """The end of the follow-up of the scenario itself, once that has run."""

    def ticks(self, length: Length, loss_tick: int | None = None) -> int:
        """Return the duration of a run, in which a motor or board may be lost for good."""
        scenario, own = self.scenario, self.scenario.run.ticks
        if length == "own":
            return own
        extended = timed_end(scenario, own + self.longest_ticks)
        if length == "extended":
            return extended
        return max(
            lasting_end(scenario, own if self.is_claim else extended),
            self.tested_ticks,
            0 if loss_tick is None else loss_end(scenario, loss_tick),
            extended + 1,  # Each length continues the previous one.
        )

    def is_late(self, end_tick: int) -> bool:
        """Return whether the scenario ends too soon after an outage or a lasting fault's onset."""
        return timed_end(self.scenario, end_tick) > self.scenario.run.ticks

    def always_follows(self, *, is_lasting: bool, can_hide_state: bool) -> bool:
        """Return whether a trial needs its follow-up although the robot moves as without faults.

        A claim promises that each of its faults would pass as an event of the scenario. A normal
        motion does not show that if the fault lasts, or if custom code can remember it.
        """
        return self.is_claim and (is_lasting or can_hide_state)


def motion_needs(length: Length, *, deviates: bool) -> bool:
    """Return whether a trial that has not recovered needs a run of this length.

    It always needs the extended run. It needs the follow-up only if its motion `deviates` from that
    of the run without faults.
    """
    return length == "extended" or deviates
