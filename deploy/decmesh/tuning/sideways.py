"""The sideways test of a robot with two legs, whose linear model is only planar.

The fault-free robot follows its references in 3D, and is then pushed to each side. The pushes
excite the slow sideways mode even in a symmetric robot.

1. A short test, with the robot's own parts, rejects one that does not stand. Searches also use it
   to skip a candidate whose sway does not decay at once. It is no evidence of stability, because
   one swing of the slow mode can outlast it.
2. The run then continues as the follow-up of a test does, for at most `FOLLOWED_MAX_S`. The robot
   is stable if its motion settles, and not stable if it grows or falls.
3. A level sway is no evidence in that time. A quiet copy therefore stands in for a robot with
   noise, biases or friction that has passed the short test.
4. Host boards stand in for chips with the built-in firmware, unless a chip comes near an overrun.
   Only the first `EMULATED_S` are emulated for that, so a later overrun goes unnoticed.
"""

from collections.abc import Callable
from functools import cached_property, lru_cache
from math import degrees, radians, sqrt
from typing import NamedTuple

import numpy as np
from msgspec import structs

from decmesh.metrics.injected.fault_free import without_faults
from decmesh.metrics.posture.settling import LEVEL, Sway, final_sway
from decmesh.metrics.posture.sideways_sway import peak_to_peak
from decmesh.metrics.posture.stance import sideways_lean_rad
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.prediction.stability import SidewaysStability
from decmesh.recording.trajectory import Simulation, Trajectory
from decmesh.scenario.lengthening import lengthened
from decmesh.tabular.columns import Floats
from decmesh.tuning.problems import run_problems
from decmesh.verdict.repeats.extension import late_problems
from decmesh.verdict.rules.durations import settling_ends
from module_agent.assembly import SANDBOXED, CustomParts
from protocol.robot.biped import LEGS
from protocol.robot.events import ReferenceChange, SidewaysPush
from protocol.robot.hardware import GRAVITY_M_S2
from protocol.robot.link_conditions import standing_links
from protocol.robot.scenario import LinkFaults, Scenario, ScenarioEvent
from protocol.robot.sensors import SensorSpec

SPEED_SHARE = 0.02
"""A push changes the body's velocity by this share of sqrt(g * leg length)."""
PUSH_S, LEFT_AT_S, RIGHT_AT_S = 0.1, 1.0, 4.0
"""The pushes are timed from the last change of a reference."""
REFERENCES_MAX_S = 60.0
FOLLOWED_MAX_S = 80.0
SHORT_S, LONG_S = 4.0, 24.0
"""The time for which the short test observes the sway, from the last push on."""
SHORT_SHARE, LONG_SHARE = 0.35, 0.6
"""The sway has decayed if the last third of that time has this share of the first third's."""
REST_RAD = radians(0.03)
"""Sensor noise, friction and creeping feet sustain a motion of this size."""
POSTURE_RAD = radians(1.0)
"""A knee that still bends makes the body less stable. The short test therefore lasts `LONG_S` if a
joint's mean angle differs by more than this between the last two thirds."""
EMULATED_S, CHIP_LOAD_MAX = 0.25, 0.8
"""The time in which the load of the chips is measured, and the largest one that is safe."""


class _ShortResult(NamedTuple):
    problems: tuple[str, ...]
    decays: bool
    end_tick: int


class SidewaysTest:
    """The test of one robot. Each part is simulated when its result is first needed."""

    def __init__(self, scenario: Scenario, custom: CustomParts = SANDBOXED) -> None:
        self._scenario, self._custom = scenario, custom
        self._pushed = pushed = _on_host_boards(pushed_sideways(scenario), custom)
        self._push_tick = pushed.events[-1].tick
        self._title = (
            f"in a test with sideways pushes of {push_force_n(scenario):g} N for {PUSH_S:g} s"
        )
        self._run_until = self._staged(pushed)

    @property
    def passes_filter(self) -> bool:
        """Whether the robot stands in the short test, and its sway decays at first."""
        return self._short.decays

    @property
    def is_confirmed(self) -> bool:
        """Whether a candidate of a search passes the filter, and is then found stable."""
        return self.passes_filter and self.verdict.stable is True

    @cached_property
    def verdict(self) -> SidewaysStability:
        """Stable if the motion settles, not stable if it grows or falls, and else undecided."""
        if self._short.problems:
            return SidewaysStability(False, f"{self._title}, {self._short.problems[0]}")
        verdict = self._without_noise() or self._followed(self._run_until, self._title)
        is_partial = any(each not in self._pushed.events for each in _references(self._scenario))
        if is_partial and verdict.stable:
            return SidewaysStability(
                None, f"undecided: references after {REFERENCES_MAX_S:g} s are not analysed"
            )
        return verdict

    @cached_property
    def _short(self) -> _ShortResult:
        for observed_s, share in ((SHORT_S, SHORT_SHARE), (LONG_S, LONG_SHARE)):
            run = self._run_until(self._tick_after(observed_s))
            if problems := run_problems(run):
                return _ShortResult(problems, False, run.end_tick)
            first, middle, last = self._sways_rad(run)
            decays = last <= max(share * first, REST_RAD)
            if decays and last <= max(middle, REST_RAD) and _holds_posture(run, self._push_tick):
                break
        return _ShortResult((), bool(decays), run.end_tick)

    def _without_noise(self) -> SidewaysStability | None:
        """Return the verdict on the quiet copy of a noisy robot; None if its own run decides."""
        if not self.passes_filter or (quiet := _quiet(self._pushed)) == self._pushed:
            return None
        title = f"{self._title}, without sensor errors, torque steps and friction"
        verdict = self._followed(self._staged(quiet), title)
        # Friction also damps, so a robot may need it to settle.
        has_friction = any(board.friction_nm for board in self._pushed.boards)
        return None if has_friction and not verdict.stable else verdict

    def _followed(self, run_until: Callable[[int], Trajectory], title: str) -> SidewaysStability:
        """Continue a run in the stages of a follow-up, until its motion has settled or grown."""
        ends = settling_ends(self._pushed, self._push_tick, self._short.end_tick)
        for end in (end for end in ends if end <= self._tick_after(FOLLOWED_MAX_S)):
            metrics = RunMetrics(run := run_until(end))
            observed = f"{(end - self._push_tick) * run.tick_s:.3g} s"
            if run.lost.faults or run.lost.deaths:
                return SidewaysStability(None, f"undecided: {title}, {run_problems(run)[0]}")
            if problems := late_problems(metrics):
                return SidewaysStability(False, f"{title}, {problems[0].message}")
            first, _, last = map(degrees, self._sways_rad(run))
            change = f"the sway went from {first:.2f}° to {last:.2f}° in {observed}"
            sway = final_sway(run, metrics.samples)
            if sway is not None and _without_creep(sway).has_settled:
                return SidewaysStability(True, f"{title}, {change}")
        return SidewaysStability(None, f"undecided: {title}, {change}, but had not settled")

    def _staged(self, pushed: Scenario) -> Callable[[int], Trajectory]:
        """Return a function that continues one run to a tick."""
        longest = lengthened(pushed, self._tick_after(FOLLOWED_MAX_S))
        return lru_cache(maxsize=1)(Simulation(longest, self._custom).until)

    def _tick_after(self, observed_s: float) -> int:
        return self._push_tick + round(observed_s / self._pushed.run.tick_s)

    def _sways_rad(self, run: Trajectory) -> Floats:
        """Return the peak-to-peak sideways lean in each third of the time since the last push."""
        return peak_to_peak(sideways_lean_rad(run, np.arange(self._push_tick, run.ticks)), 3)


def _on_host_boards(scenario: Scenario, custom: CustomParts) -> Scenario:
    """Replace the chips that run the built-in firmware. Without overruns, the motion stays."""
    if scenario.rig.firmware or not any(board.has_mailbox_firmware for board in scenario.boards):
        return scenario
    start = Simulation(scenario, custom).until(max(1, round(EMULATED_S / scenario.run.tick_s)))
    loads = [chip.load_max for chip in start.mcu.values()]
    if start.lost.faults or max(loads, default=1.0) > CHIP_LOAD_MAX:
        return scenario
    boards = tuple(
        structs.replace(board, mcu=None) if board.has_mailbox_firmware else board
        for board in scenario.boards
    )
    return structs.replace(scenario, boards=boards)


def _without_creep(sway: Sway) -> Sway:
    """Omit each joint whose motion has ended below `REST_RAD`, unless that has doubled.

    Soft soles creep for minutes, so such a joint neither rests nor shrinks. The pushes have excited
    every sideways mode far beyond this size. In a run without them, it could hide an unstable one.
    """
    second, _, last = sway.quarters_rad
    creeps = last <= np.minimum(REST_RAD, LEVEL * second)
    return sway._replace(quarters_rad=sway.quarters_rad[:, ~creeps])


def _quiet(scenario: Scenario) -> Scenario:
    """Remove the errors of the parts that sustain a sway. With elections, even a bias does.

    Lags and filters stay, because they affect stability.
    """
    boards = tuple(
        structs.replace(
            board,
            sensors=SensorSpec(
                differentiates=board.sensors.differentiates,
                joint_rate_filter_s=board.sensors.joint_rate_filter_s,
                imu_height_m=board.sensors.imu_height_m,
            ),
            actuator=structs.replace(board.actuator, torque_step_nm=0.0),
            friction_nm=0.0,
        )
        for board in scenario.boards
    )
    return structs.replace(scenario, boards=boards)


def _holds_posture(run: Trajectory, push_tick: int) -> bool:
    _, middle, last = (part.mean(axis=0) for part in np.array_split(run.angles_rad[push_tick:], 3))
    return bool(np.abs(last - middle).max() <= POSTURE_RAD)


def _references(scenario: Scenario) -> list[ScenarioEvent]:
    return [event for event in scenario.events if isinstance(event.command, ReferenceChange)]


def push_force_n(scenario: Scenario) -> float:
    """Return the force of a modest push for a body of this mass and size, to two digits."""
    shank, thigh, _trunk = (scenario.boards[board].link for board in LEGS[0])
    mass_kg = sum(scenario.boards[board].link.mass_kg for leg in LEGS for board in leg)
    speed_m_s = SPEED_SHARE * sqrt(GRAVITY_M_S2 * (shank.length_m + thigh.length_m))
    return float(f"{mass_kg * speed_m_s / PUSH_S:.2g}")


def pushed_sideways(scenario: Scenario) -> Scenario:
    """Return the scenario with only its link delays and references, then a push to each side."""
    tick_s, force_n, trunk = scenario.run.tick_s, push_force_n(scenario), LEGS[0][-1]
    ticks = max(1, round(PUSH_S / tick_s))
    references = [each for each in _references(scenario) if each.tick * tick_s <= REFERENCES_MAX_S]
    start = max([0, *(each.tick for each in references)])
    pushes = (
        ScenarioEvent(start + round(at_s / tick_s), SidewaysPush(trunk, 0.0, ticks, left_n))
        for at_s, left_n in ((LEFT_AT_S, force_n), (RIGHT_AT_S, -force_n))
    )
    fault_free = without_faults(scenario)
    rig = structs.replace(fault_free.rig, late_plugs=())
    return structs.replace(
        fault_free, rig=rig, link_faults=_latencies(scenario), events=(*references, *pushes)
    )


def _latencies(scenario: Scenario) -> tuple[LinkFaults, ...]:
    """Return the lasting delay and jitter of the links, by which the roll reading is late."""
    return tuple(
        LinkFaults(*pair, {"delay_ticks": link.delay_ticks, "jitter_ticks": link.jitter_ticks})
        for pair, link in standing_links(scenario).items()
        if link.delay_ticks or link.jitter_ticks
    )
