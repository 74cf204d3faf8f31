"""The user's network and rule on a locked body, and the verdict that all its tests share.

1. Safety comes from the user's limit on `overlap_ms`, if that is below one epoch. A larger limit
   admits a second leader at each change, so it is no promise for partitions. With own timers, the
   boards decide at different times, so only a limit below one tick is one.
2. Otherwise, and for liveness, a single leader must return after the faults.
3. A test of fail-over demands a leader in time, but only from a connected majority. It waits as
   long as the user's limit on `leaderless_ms`, and at least `WAIT_EPOCHS_MIN`.
4. A scenario that allows `failed-elections` promises only what its limits state.
"""

from collections.abc import Iterable, Iterator, Sequence
from copy import copy
from math import ceil
from typing import Self

from decmesh.generated_tests.elections.network import Network
from decmesh.generated_tests.elections.schedules import Fault, Step
from decmesh.generated_tests.plan import BASE, Events, GeneratedFile, Limit, Settings
from decmesh.generated_tests.subject import cleared, with_fixed_foot
from decmesh.metrics.measures.values import LONGEST_GAP, LONGEST_OVERLAP
from decmesh.scenario.reading import WrittenScenario
from decmesh.scenario.requirements import upper_limits
from decmesh.scenario.schema.units import Table, duration
from decmesh.verdict.records.allow_lists import OF_ELECTION_FAULTS, OF_LOCKED_BODY
from decmesh.verdict.records.kinds import WarningKind
from decmesh.verdict.rules.durations import FOLLOW_UP_S
from protocol.robot.scenario import Scenario

WAIT_EPOCHS, WAIT_EPOCHS_MIN = 60, 30
SLACK_EPOCHS = 20
"""A second leader may last this much longer than a gap, because it must first be noticed."""
BOARD_TICKS, EPOCHS_MIN, EPOCHS_MAX = 180_000, 240, 600
"""The work of the longest schedule, summed over the boards, and the bounds of its length."""
PHASE_STEP_TICKS = 4
"""Between the events of a file. An event can have several commands, each of which takes a tick."""
LOCK = 10**6
HEAVY: Table = {
    "controls": "joint-angle",
    "actuator": {"armature_kg_m2": LOCK},
    "passive": {"damping_nm_s_rad": LOCK, "stiffness_nm_rad": LOCK, "rest_deg": 0},
    "sensors": {"encoder_bits": 12, "encoder_offset_deg": 0},
}
"""The keys of a board whose joint stays at 0, and whose encoder reads exactly that."""


class LockedRobot:
    """Turns schedules into the tests of one planar robot."""

    def __init__(self, written: WrittenScenario, scenario: Scenario) -> None:
        self.written, self.scenario, self.network = written, scenario, Network.of(scenario)
        self.period_ticks, self.rounds = scenario.election.period_ticks, scenario.election.rounds
        self.tick_ms = round(1e3 * scenario.run.tick_s, 9)
        self.base = GeneratedFile(
            f"{BASE}/election.toml",
            "The base of the election tests: the robot's network and rule on a locked body.",
            [*cleared(scenario), *_base_settings(written, scenario)],
        )
        limits = upper_limits(scenario.requirements)
        self._overlap_ms, gap_ms = limits.get(LONGEST_OVERLAP), limits.get(LONGEST_GAP)
        self._is_judged = WarningKind.FAILED_ELECTIONS not in scenario.rig.allow
        self.has_promise = self._is_judged or (self._overlap_ms, gap_ms) != (None, None)
        """False if only a crash can fail a test (rule 4)."""
        epoch_ms = self.tick_ms * self.period_ticks
        safe_ms = self.tick_ms if scenario.election.has_own_timers else epoch_ms
        self.is_safe = self._overlap_ms is not None and self._overlap_ms < safe_ms
        self.wait = WAIT_EPOCHS if gap_ms is None else max(WAIT_EPOCHS_MIN, ceil(gap_ms / epoch_ms))
        self.waits_longer = gap_ms is not None and gap_ms < self.wait * epoch_ms - epoch_ms
        """Whether the tests accept a longer gap than the scenario does."""
        affordable = BOARD_TICKS // (self.period_ticks * len(self.network.joints))
        self.end = min(EPOCHS_MAX, max(EPOCHS_MIN, affordable))
        """The length of the longest schedule, in epochs."""
        self.can_restart = scenario.election.timer != "free"
        """Free timers never meet again after a restart."""

    def with_period(self, period_ticks: int) -> Self:
        """Return a copy whose schedules count epochs of another length."""
        other = copy(self)
        other.period_ticks = period_ticks
        return other

    def seconds(self, epochs: float, ticks: int = 0) -> float:
        """Return the time of a tick in an epoch."""
        return duration(ceil(epochs * self.period_ticks) + ticks, self.scenario.run.tick_s)

    def references(self, degrees: dict[str, float] | None = None) -> Settings:
        """Return the settings that give each board its urgency at the start."""
        chosen = degrees or self.network.references_deg
        keys = {f"board.{joint}.reference_deg": value for joint, value in chosen.items()}
        return Settings("A locked joint's urgency is its reference.", keys)

    @property
    def without_faults(self) -> Settings:
        """The settings of a test in which no fault excuses a warning."""
        allowed = sorted({*self.scenario.rig.allow, *map(str, OF_LOCKED_BODY)})
        return Settings("Without faults, the enabled board is the agreed one.", {"allow": allowed})

    def test(
        self,
        name: str,
        description: str,
        epochs: int,
        steps: Iterable[Step],
        *,
        settings: Sequence[Settings] | None = None,
        limits: Sequence[Limit] | None = None,
    ) -> GeneratedFile:
        """Return a test. By default it has the usual urgencies, and the limits of rules 1 and 2."""
        # With long epochs, the follow-up alone is too short for a rule to recover.
        tail = max(0, self.wait - int(FOLLOW_UP_S / self.seconds(1)))
        length = Settings(
            f"{epochs + tail} epochs.", {"run.duration_s": self.seconds(epochs + tail)}
        )
        return GeneratedFile(
            name,
            description,
            [length, *([self.references()] if settings is None else settings)],
            self.eventual_limits(epochs) if limits is None else limits,
            list(self._events(steps)),
            self.base,
        )

    def eventual_limits(self, epochs: int, late_ticks: int = 0) -> list[Limit]:
        """Return the limits for faults that last some epochs, and may leave no majority."""
        return self._limits(epochs + self.wait, "after the faults", late_ticks)

    def timely_limits(self, epochs: int) -> list[Limit]:
        """Return the limits of rule 3."""
        return self._limits(epochs, f"within {epochs} epochs. Raise this for longer timeouts", 0)

    def _limits(self, epochs: int, when: str, late_ticks: int) -> list[Limit]:
        limits = []
        if self.is_safe:
            limit_ms = max(self._overlap_ms or 0.0, late_ticks * self.tick_ms)
            requirement = f"{LONGEST_OVERLAP} {'<=' if limit_ms else '=='} {limit_ms:.9g}"
            slack = "but for a late tick" if late_ticks else "as the scenario requires"
            limits.append(Limit(requirement, f"Never two leaders, {slack}."))
        elif self._is_judged or self._overlap_ms is not None:
            limit_ms = max(1e3 * self.seconds(epochs + SLACK_EPOCHS), self._overlap_ms or 0.0)
            meaning = "A second leader steps down after the faults."
            limits.append(Limit(f"{LONGEST_OVERLAP} <= {limit_ms:.9g}", meaning))
        if self.has_promise:
            requirement = f"{LONGEST_GAP} <= {1e3 * self.seconds(epochs):.9g}"
            limits.append(Limit(requirement, f"A leader returns {when}."))
        return limits

    def _events(self, steps: Iterable[Step]) -> Iterator[Events]:
        """Give each fault its own tick between two elections, so that few commands are queued."""
        phase = self.rounds
        for comment, faults in steps:
            tables: list[Table] = []
            for fault in faults:
                phase += PHASE_STEP_TICKS
                phase = phase if phase < self.period_ticks else self.rounds + 2
                tick = self.rounds // 2 if fault.in_rounds else phase if fault.at else 0
                tables += self._table(fault, tick)
            yield Events(comment, tables)

    def _table(self, fault: Fault, tick: int) -> Iterator[Table]:
        """Yield the table of a fault, unless the schedule ends before its first occurrence."""
        table = {"at_s": self.seconds(fault.at, tick), **fault.keys}
        if fault.lasts:
            table["duration_s"] = self.seconds(fault.lasts)
        spare_epochs = fault.until - fault.at - ceil(fault.lasts)
        count = spare_epochs // fault.every + 1 if fault.every else 1
        if count > 1:
            table |= {"every_s": self.seconds(fault.every), "count": count}
        if count > 0:
            yield table


def _base_settings(written: WrittenScenario, scenario: Scenario) -> Iterator[Settings]:
    yield Settings(
        "Fail-operational mode would disable a board that is cut off, and so hide a second leader.",
        {"failsafe.mode": "basic"},
    )
    yield Settings("Only the robot's own boards vote.", {"socket": []} if scenario.sockets else {})
    locked = HEAVY | {"initial_deg": 0, "reference_deg": 0, "unattended.how": "braked"}
    keys = {f"board.*.{key}": value for key, value in locked.items()}
    if any(board.stops for board in scenario.boards):
        keys["board.*.stops"] = {"low_deg": -180, "high_deg": 180}
    keys |= with_fixed_foot(written, scenario)
    yield Settings("The joints are locked upright, so that the body decides no verdict.", keys)
    clock: Table = {"overrun_at_s": []}
    clock |= {} if scenario.election.has_own_timers else {"skew_ppm": 0}
    yield Settings("A loop is late only where a test states it.", {"board.*.clock": clock})
    yield Settings(
        "A locked body cannot follow its references. Under faults, an event for the leader may find"
        " none, and a lease may outlast the agreement on its holder.",
        {"allow": sorted({*scenario.rig.allow, *map(str, (*OF_LOCKED_BODY, *OF_ELECTION_FAULTS))})},
    )
