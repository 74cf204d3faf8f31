"""Runs one seed: checks safety under faults, then heals all faults and checks liveness.

`find` runs a seed and returns its statistics and any violated invariant.
"""

import hashlib
from math import fabs
from typing import NamedTuple

from decmesh.launch.twin import no_collector
from decmesh.stability.bus import bus_forecast
from module_agent.firmware.plausibility import WINDOW_TICKS
from module_agent.firmware.sensing import BACK_TICKS, HOLD_TICKS_MAX
from plant_server.session.record import TickRecord
from protocol.robot.states import State
from protocol.wire.frames import TorqueFrame, decode
from tests.sim.broken import InvariantError, law
from tests.sim.invariants import InvariantChecker
from tests.sim.mutants.mutant import Bug
from tests.sim.plans import Plan, has_quorum, plan
from tests.sim.robot import Robot

SENSORS_BACK_TICKS = HOLD_TICKS_MAX + 1 + BACK_TICKS
"""Time for a repaired sensor to recover. Its jump to the true value may first be rejected."""
FLAILS_RAD_S = 40.0
"""Up to this rate, `module_agent.firmware.plausibility` rejects no working sensor."""
ACQUITTED_TICKS = 2 * WINDOW_TICKS
"""Time after which an angle is trusted again that a faulty rate made appear stuck."""
DRAIN_TICKS_MAX = 1000
"""Time within which all remaining commands of a run are carried out."""
COMPARED_EVERY = 8
"""One seed in this many is run again without noise, for comparison."""


class Found(NamedTuple):
    """The result of running one seed."""

    seed: int
    ticks: int
    digest: str
    """Hash of all tick records."""
    fell: bool
    claimed_epochs: int
    """Number of epochs for which S13 was asserted."""
    broken: str = ""
    """The tick, name and details of the violated invariant; empty if there is none."""
    law: str = ""
    """The name of the violated invariant."""


class Broken(NamedTuple):
    """A violated invariant, with its tick and details."""

    tick: object
    law: str
    detail: str


class Game:
    """One run of a plan."""

    def __init__(self, plan: Plan, *, quiet: bool = False, bug: Bug | None = None) -> None:
        self.plan = plan
        self.robot = Robot(plan, quiet=quiet, bug=bug)
        self.laws = InvariantChecker(self.robot)
        self.records: list[TickRecord] = []
        self.said: dict[int, TorqueFrame] = {}

    def play(self) -> None:
        """Run the plan to its end, or until the body falls."""
        lockstep, until = self.robot.twin.lockstep, self.plan.faulty_ticks
        while lockstep.plant.tick < until and not lockstep.plant.over:
            self._tick()
        self.robot.heal()
        deadline_tick = lockstep.plant.tick + DRAIN_TICKS_MAX
        while not self.robot.healed and not lockstep.plant.over:
            law(lockstep.plant.tick < deadline_tick, "commands are carried out in the end")
            self._tick()
        self._acquit()
        forecast = bus_forecast(self.plan.scenario)
        if not lockstep.plant.over and not (forecast and forecast.overloaded):
            self._live()

    def _acquit(self) -> None:
        """Run until each encoder's angle has changed, or the evidence against it has expired.

        An encoder that a faulty rate made appear stuck is rejected until then, and on a body at
        rest its angle does not change.
        """
        lockstep, unchanged = (
            self.robot.twin.lockstep,
            set(range(self.robot.twin.lockstep.plant.size)),
        )
        before: dict[int, float] = {}
        for _ in range(ACQUITTED_TICKS):
            if lockstep.plant.over or not unchanged:
                return
            self._tick()
            for board, readings in self.robot.readings.items():
                if before.setdefault(board, readings.joint_rad) != readings.joint_rad:
                    unchanged.discard(board)

    def _live(self) -> None:
        """Check that one epoch after the delay lines refill, one board is enabled and all run.

        The delay lines start to refill once the sensors have recovered.
        """
        scenario, agreement = self.plan.scenario, self.laws.agreement
        lockstep = self.robot.twin.lockstep
        delay_ticks = max(board.lumped_delay_ticks for board in scenario.boards)
        full_tick = lockstep.plant.tick + SENSORS_BACK_TICKS + delay_ticks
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
            too_fast |= self._flails()
            states = {board: State(frame.state).name for board, frame in self.said.items()}
            if lockstep.plant.over or (too_fast and State.SAFE.name in states.values()):
                return
            if tick >= latch_tick:
                enabled = [board for board, frame in self.said.items() if frame.enabled]
                # A quorum election has one round between two leases.
                between = has_quorum(self.plan.seed) and tick % period_ticks == agreement.rounds - 1
                law(
                    between or len(enabled) == 1, "one board is enabled once all is healed", enabled
                )
            if tick >= settled_tick:
                running = set(states.values()) <= healthy
                law(running and len(states) == lockstep.plant.size, "all are running", states)

    def _flails(self) -> bool:
        """Return whether a joint turns so fast that working sensors may be rejected."""
        return any(
            fabs(rate) > FLAILS_RAD_S for rate in self.robot.twin.lockstep.plant.body.rates_rad_s
        )

    def _tick(self) -> None:
        record = self.robot.tick()
        self.records.append(record)
        self.said = self.laws.check(record)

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


def find(seed: int, mutant: Bug | None = None) -> Found:
    """Run a seed, optionally with a mutant. Never raises."""
    simulation = Game(plan(seed), bug=mutant)
    violation = _broken(simulation)
    if violation is None and seed % COMPARED_EVERY == 0:
        quiet = Game(simulation.plan, quiet=True, bug=mutant)
        violation = _broken(quiet)
        if violation is None and repr(quiet.motion()) != repr(simulation.motion()):
            violation = _difference(simulation, quiet)
    return Found(
        seed=seed,
        ticks=len(simulation.records),
        digest=hashlib.sha256(repr(simulation.records).encode()).hexdigest(),
        fell=simulation.robot.twin.lockstep.plant.body.fallen,
        claimed_epochs=simulation.laws.agreement.claimed_epochs,
        broken=""
        if violation is None
        else f"tick {violation.tick}: {violation.law}: {violation.detail}",
        law="" if violation is None else violation.law,
    )


def _broken(simulation: Game) -> Broken | None:
    try:
        with no_collector():
            simulation.play()
    except InvariantError as error:
        return Broken(simulation.robot.twin.lockstep.plant.tick, error.law, error.detail)
    except Exception as error:  # noqa: BLE001 - any exception counts as a violation.
        tick = simulation.robot.twin.lockstep.plant.tick
        return Broken(tick, "nothing is raised", repr(error))
    return None


def _difference(simulation: Game, quiet: Game) -> Broken:
    pairs = zip(simulation.motion(), quiet.motion(), strict=False)
    tick = next((a[0] for a, b in pairs if repr(a) != repr(b)), None)
    return Broken(tick, "noise changes nothing", "another motion than without it")
