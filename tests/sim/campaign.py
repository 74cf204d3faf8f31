"""One seed: safety while everything goes wrong, then everything heals and liveness is asked for.

find(seed)      plays it and returns what was seen, or the law that was broken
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
"""A sensor that is whole again may jump to the truth: it is not believed, and given up first."""
FLAILS_RAD_S = 40.0
"""Up to here `module_agent.firmware.plausibility` accuses no sensor that works."""
ACQUITTED_TICKS = 2 * WINDOW_TICKS
"""An angle that was called stuck by a rate that lied is believed again after so long."""
DRAIN_TICKS_MAX = 1000
"""Within so many ticks all commands are carried out that a run can have left."""
COMPARED_EVERY = 8
"""One seed of so many is played again without noise."""


class Found(NamedTuple):
    """What became of a seed."""

    seed: int
    ticks: int
    digest: str
    """Of everything recorded."""
    fell: bool
    claimed_epochs: int
    """How often S13 was claimed."""
    broken: str = ""
    """The tick and the law, if one was broken, and what broke it."""
    law: str = ""
    """The law alone."""


class Broken(NamedTuple):
    """A broken law: the tick in which it was seen, and what broke it."""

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
        """Play it to the end, or until the body falls."""
        lockstep, until = self.robot.twin.lockstep, self.plan.faulty_ticks
        while lockstep.plant.tick < until and not lockstep.plant.over:
            self._tick()
        self.robot.heal()
        drained = lockstep.plant.tick + DRAIN_TICKS_MAX
        while not self.robot.healed and not lockstep.plant.over:
            law(lockstep.plant.tick < drained, "commands are carried out in the end")
            self._tick()
        self._acquit()
        forecast = bus_forecast(self.plan.scenario)
        if not lockstep.plant.over and not (forecast and forecast.overloaded):
            self._live()

    def _acquit(self) -> None:
        """Wait until each encoder has shown another angle, or evidence against it has lapsed.

        One that was called stuck by a rate that lied is so until then, and on a body that stands
        still it shows no other.
        """
        lockstep, still = self.robot.twin.lockstep, set(range(self.robot.twin.lockstep.plant.size))
        before: dict[int, float] = {}
        for _ in range(ACQUITTED_TICKS):
            if lockstep.plant.over or not still:
                return
            self._tick()
            for board, now in self.robot.readings.items():
                if before.setdefault(board, now.joint_rad) != now.joint_rad:
                    still.discard(board)

    def _live(self) -> None:
        """One epoch after the delay lines are full, one board is enabled and all are running.

        They are filled by sensors that are back.
        """
        scenario, agreement = self.plan.scenario, self.laws.agreement
        lockstep = self.robot.twin.lockstep
        delay_ticks = max(board.lumped_delay_ticks for board in scenario.boards)
        full_tick = lockstep.plant.tick + SENSORS_BACK_TICKS + delay_ticks
        period_ticks = agreement.period_ticks
        begins_tick = -(-full_tick // period_ticks) * period_ticks
        latch_tick = begins_tick + agreement.rounds
        # A board that reckons no longer passes over samples (`BodyView.for_below`); the gap goes
        # through the delay line of the boards below, which may be longer than an epoch.
        settled_tick = full_tick + max(period_ticks, delay_ticks)
        last_tick = max(latch_tick, settled_tick) + period_ticks
        # Samples that a bus skips never arrive, so the boards below hold the previous one.
        skips = scenario.bus is not None and scenario.bus.every_ticks > 1
        healthy, flailed = {"RUNNING", "HOLDING"} if skips else {"RUNNING"}, False
        while lockstep.plant.tick <= last_tick and not lockstep.plant.over:
            self._tick()
            tick = lockstep.plant.tick - 1
            flailed |= self._flails()
            states = {board: State(frame.state).name for board, frame in self.said.items()}
            if lockstep.plant.over or (flailed and State.SAFE.name in states.values()):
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
        """Whether a joint turns so fast that its sensors are accused though they work."""
        return any(
            fabs(rate) > FLAILS_RAD_S for rate in self.robot.twin.lockstep.plant.body.rates_rad_s
        )

    def _tick(self) -> None:
        record = self.robot.tick()
        self.records.append(record)
        self.said = self.laws.check(record)

    def motion(self) -> list[tuple[object, ...]]:
        """What noise must not change: the motion, and what moved it."""
        return [
            (
                record.tick,
                record.angles_rad,
                record.rates_rad_s,
                record.torques_nm,
                record.events,
                [decode(TorqueFrame, said)[3:11] if said else None for said in record.answers],
            )
            for record in self.records
        ]


def find(seed: int, bug: Bug | None = None) -> Found:
    """Play a seed, perhaps with a planted bug; never raises."""
    game = Game(plan(seed), bug=bug)
    broken = _broken(game)
    if broken is None and seed % COMPARED_EVERY == 0:
        quiet = Game(game.plan, quiet=True, bug=bug)
        broken = _broken(quiet)
        if broken is None and repr(quiet.motion()) != repr(game.motion()):
            broken = _difference(game, quiet)
    return Found(
        seed=seed,
        ticks=len(game.records),
        digest=hashlib.sha256(repr(game.records).encode()).hexdigest(),
        fell=game.robot.twin.lockstep.plant.body.fallen,
        claimed_epochs=game.laws.agreement.claimed_epochs,
        broken="" if broken is None else f"tick {broken.tick}: {broken.law}: {broken.detail}",
        law="" if broken is None else broken.law,
    )


def _broken(game: Game) -> Broken | None:
    try:
        with no_collector():
            game.play()
    except InvariantError as error:
        return Broken(game.robot.twin.lockstep.plant.tick, error.law, error.detail)
    except Exception as error:  # noqa: BLE001 - whatever it is, it should not have happened.
        tick = game.robot.twin.lockstep.plant.tick
        return Broken(tick, "nothing is raised", repr(error))
    return None


def _difference(game: Game, quiet: Game) -> Broken:
    pairs = zip(game.motion(), quiet.motion(), strict=False)
    tick = next((a[0] for a, b in pairs if repr(a) != repr(b)), None)
    return Broken(tick, "noise changes nothing", "another motion than without it")
