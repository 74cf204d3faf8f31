"""Runs one seed: checks safety under faults, then heals all faults and checks liveness.

`run_seed` runs a seed and returns its statistics and any violated invariant.
"""

import hashlib
from math import fabs
from typing import NamedTuple

from decmesh.launch.twin import gc_disabled
from decmesh.scenario.bus_forecast import bus_forecast
from module_agent.firmware.sensing.plausibility import WINDOW_TICKS
from module_agent.firmware.sensing.readings import HOLD_TICKS_MAX, RECOVERY_TICKS
from plant_server.session.record import TickRecord
from protocol.robot.states import State
from protocol.wire.frames import TorqueFrame, decode
from tests.sim.broken import InvariantError, invariant
from tests.sim.invariants import InvariantChecker
from tests.sim.mutants.mutant import Mutant
from tests.sim.plans import Plan, has_quorum, plan
from tests.sim.robot import Robot

SENSOR_RECOVERY_TICKS = HOLD_TICKS_MAX + 1 + RECOVERY_TICKS
"""Time for a repaired sensor to recover. Its jump to the true value may first be rejected."""
TRACKABLE_RAD_S_MAX = 40.0
"""Up to this rate, `module_agent.firmware.sensing.plausibility` rejects no working sensor."""
STUCK_EXPIRY_TICKS = 2 * WINDOW_TICKS
"""Time after which an angle is trusted again that a faulty rate made appear stuck."""
DRAIN_TICKS_MAX = 1000
"""Time within which all remaining commands of a run are carried out."""
COMPARED_EVERY = 8
"""One seed in this many is run again without noise, for comparison."""


class SeedResult(NamedTuple):
    """The result of running one seed."""

    seed: int
    ticks: int
    digest: str
    """Hash of all tick records."""
    fell: bool
    claimed_epochs: int
    """Number of epochs for which S13 was asserted."""
    violation: str = ""
    """The tick, name and details of the violated invariant; empty if there is none."""
    invariant_name: str = ""
    """The name of the violated invariant."""


class Violation(NamedTuple):
    """A violated invariant, with its tick and details."""

    tick: object
    name: str
    detail: str


class Simulation:
    """One run of a plan."""

    def __init__(self, plan: Plan, *, quiet: bool = False, mutant: Mutant | None = None) -> None:
        self.plan = plan
        self.robot = Robot(plan, quiet=quiet, mutant=mutant)
        self.checker = InvariantChecker(self.robot)
        self.records: list[TickRecord] = []
        self.torque_frames: dict[int, TorqueFrame] = {}

    def run(self) -> None:
        """Run the plan to its end, or until the body falls."""
        lockstep, until = self.robot.twin.lockstep, self.plan.faulty_ticks
        while lockstep.plant.tick < until and not lockstep.plant.over:
            self._tick()
        self.robot.heal()
        deadline_tick = lockstep.plant.tick + DRAIN_TICKS_MAX
        while not self.robot.healed and not lockstep.plant.over:
            invariant(lockstep.plant.tick < deadline_tick, "commands are carried out in the end")
            self._tick()
        self._wait_for_encoders()
        forecast = bus_forecast(self.plan.scenario)
        if not lockstep.plant.over and not (forecast and forecast.overloaded):
            self._check_liveness()

    def _wait_for_encoders(self) -> None:
        """Run until each encoder's angle has changed, or the evidence against it has expired.

        An encoder that a faulty rate made appear stuck is rejected until then, and on a body at
        rest its angle does not change.
        """
        lockstep, unchanged = (
            self.robot.twin.lockstep,
            set(range(self.robot.twin.lockstep.plant.size)),
        )
        before: dict[int, float] = {}
        for _ in range(STUCK_EXPIRY_TICKS):
            if lockstep.plant.over or not unchanged:
                return
            self._tick()
            for board, readings in self.robot.readings.items():
                if before.setdefault(board, readings.joint_rad) != readings.joint_rad:
                    unchanged.discard(board)

    def _check_liveness(self) -> None:
        """Check that one epoch after the delay lines refill, one board is enabled and all run.

        The delay lines start to refill once the sensors have recovered.
        """
        scenario, agreement = self.plan.scenario, self.checker.agreement
        lockstep = self.robot.twin.lockstep
        delay_ticks = max(board.lumped_delay_ticks for board in scenario.boards)
        full_tick = lockstep.plant.tick + SENSOR_RECOVERY_TICKS + delay_ticks
        period_ticks = agreement.period_ticks
        begins_tick = -(-full_tick // period_ticks) * period_ticks
        latch_tick = begins_tick + agreement.rounds
        # A board that leaves dead reckoning skips samples (`BodyView.for_below`). The gap passes
        # through the delay lines of the boards below, which may be longer than an epoch.
        settled_tick = full_tick + max(period_ticks, delay_ticks)
        last_tick = max(latch_tick, settled_tick) + period_ticks
        # Samples that a bus skips never arrive, so the boards below hold the previous one.
        skips = scenario.bus is not None and scenario.bus.every_ticks > 1
        healthy, too_fast = {"RUNNING", "HOLDING"} if skips else {"RUNNING"}, False
        while lockstep.plant.tick <= last_tick and not lockstep.plant.over:
            self._tick()
            tick = lockstep.plant.tick - 1
            too_fast |= self._moves_too_fast()
            states = {board: State(frame.state).name for board, frame in self.torque_frames.items()}
            if lockstep.plant.over or (too_fast and State.SAFE.name in states.values()):
                return
            if tick >= latch_tick:
                enabled = [board for board, frame in self.torque_frames.items() if frame.enabled]
                # A quorum election has one round between two leases.
                between = has_quorum(self.plan.seed) and tick % period_ticks == agreement.rounds - 1
                invariant(
                    between or len(enabled) == 1, "one board is enabled once all is healed", enabled
                )
            if tick >= settled_tick:
                running = set(states.values()) <= healthy
                invariant(running and len(states) == lockstep.plant.size, "all are running", states)

    def _moves_too_fast(self) -> bool:
        """Return whether a joint turns so fast that working sensors may be rejected."""
        return any(
            fabs(rate) > TRACKABLE_RAD_S_MAX
            for rate in self.robot.twin.lockstep.plant.body.rates_rad_s
        )

    def _tick(self) -> None:
        record = self.robot.tick()
        self.records.append(record)
        self.torque_frames = self.checker.check(record)

    def motion(self) -> list[tuple[object, ...]]:
        """Return the motion and its causes, which noise must not change."""
        return [
            (
                record.tick,
                record.angles_rad,
                record.rates_rad_s,
                record.torques_nm,
                record.events,
                [decode(TorqueFrame, reply)[3:11] if reply else None for reply in record.answers],
            )
            for record in self.records
        ]


def run_seed(seed: int, mutant: Mutant | None = None) -> SeedResult:
    """Run a seed, optionally with a mutant. Never raises."""
    simulation = Simulation(plan(seed), mutant=mutant)
    violation = _first_violation(simulation)
    if violation is None and seed % COMPARED_EVERY == 0:
        quiet = Simulation(simulation.plan, quiet=True, mutant=mutant)
        violation = _first_violation(quiet)
        if violation is None and repr(quiet.motion()) != repr(simulation.motion()):
            violation = _difference(simulation, quiet)
    return SeedResult(
        seed=seed,
        ticks=len(simulation.records),
        digest=hashlib.sha256(repr(simulation.records).encode()).hexdigest(),
        fell=simulation.robot.twin.lockstep.plant.body.fallen,
        claimed_epochs=simulation.checker.agreement.claimed_epochs,
        violation=""
        if violation is None
        else f"tick {violation.tick}: {violation.name}: {violation.detail}",
        invariant_name="" if violation is None else violation.name,
    )


def _first_violation(simulation: Simulation) -> Violation | None:
    try:
        with gc_disabled():
            simulation.run()
    except InvariantError as error:
        return Violation(simulation.robot.twin.lockstep.plant.tick, error.name, error.detail)
    except Exception as error:  # noqa: BLE001 - any exception counts as a violation.
        tick = simulation.robot.twin.lockstep.plant.tick
        return Violation(tick, "nothing is raised", repr(error))
    return None


def _difference(simulation: Simulation, quiet: Simulation) -> Violation:
    pairs = zip(simulation.motion(), quiet.motion(), strict=False)
    tick = next((a[0] for a, b in pairs if repr(a) != repr(b)), None)
    return Violation(tick, "noise changes nothing", "another motion than without it")
