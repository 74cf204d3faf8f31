"""The closed loop that remains when one cable is cut permanently, in both directions.

The body and the servos are those of `ClosedLoop`. Only the boards' measurements change:

- The board below the cut uses dead reckoning. It sums the encoders from the foot up, and takes
  the mass above it as rigid. On a tree this includes its other branches.
- The boards between it and the ground receive that substitute. It has travelled up and down again,
  so it can be older than their lumped delay. They then hold or extrapolate it.
- All other boards measure as before.

In the fail-operational mode the reckoned mass is hinged instead of rigid, and a K_d on its sway
is limited. The lowest board uses the sway observer instead. The boards above the cut are disabled,
and those that control an orientation are damped more.
The laws are those of `sensing.body_view` and `failsafe` in `module_agent.firmware`.

If a spare link bridges the cut, none of this applies (`DetourLoop`).
"""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from itertools import product
from math import sqrt
from typing import NamedTuple

import numpy as np

from decmesh.prediction.loop.closed_loop import ClosedLoop, LoopMode, Tuning
from decmesh.prediction.loop.linear_plant import LinearPlant
from decmesh.prediction.network.detours import late_boards
from decmesh.tabular.columns import Floats
from module_agent.firmware.failsafe import supervisor, sway_observer
from module_agent.firmware.failsafe.parameters import FailsafeConfig
from module_agent.firmware.failsafe.view import HINGED_VELOCITY_SHARE
from module_agent.firmware.sensing.body_view import HOLD_TICKS_MAX
from protocol.robot.hardware import GRAVITY_M_S2
from protocol.robot.link_conditions import standing_links
from protocol.robot.network import Link
from protocol.robot.scenario import Controls

OBSERVER_STATES = 3
"""The observer's sway and rate, and the previous torque command. They are the last of the plant."""


class _View(NamedTuple):
    """One board's measurements. Each maps the plant's state to an angle and its rate, (2, N)."""

    segment: Floats
    sway: Floats


class _ExtendedPlant:
    """The transition matrix of a plant, with room for the states that the firmware adds."""

    def __init__(self, plant: LinearPlant, extra_states: int) -> None:
        self.step = np.pad(plant.step, (0, extra_states))
        self._extra_states, self._used = extra_states, len(plant.step)

    def signals(self, angles: Floats, rates: Floats) -> Floats:
        """Pair the maps of n angles and their rates, (n, 2, N)."""
        return np.pad(np.stack([angles, rates], axis=1), ((0, 0), (0, 0), (0, self._extra_states)))

    def delayed(self, signal: Floats, ticks: int) -> Floats:
        """Add a delay line for an angle and its rate, and return its output."""
        for _ in range(ticks):
            self.step[self._used : self._used + 2] = signal
            signal = np.eye(2, len(self.step), self._used)
            self._used += 2
        return signal


@dataclass(frozen=True)
class CutLoop(ClosedLoop):
    """The loop of a scenario with constant gains, without the cable below one board.

    `frequency_response` does not apply to it, because the observer's input bypasses the plant.
    """

    connected: LinearPlant
    upper: int
    """The board above the cut."""
    failsafe: FailsafeConfig | None
    """The parameters of the board below the cut; None in the basic mode."""
    rate_factors: Mapping[int, float]
    """By isolated board, the factor on the rate that its servo gets."""

    @property
    def lower(self) -> int:
        """The board below the cut."""
        return self.scenario.structure.parents[self.upper]

    @property
    def states(self) -> int:
        """The number of states, excluding motor lags and sensor filters; cheap to compute."""
        return super().states + self._extra_states

    @cached_property
    def late_ticks(self) -> dict[int, int]:
        """By how much the reckoned data misses the lumped delay of each board that uses it."""
        scenario = self.scenario
        path = scenario.structure.path_to_ground(self.lower)
        age = sum(self._hop_ticks(scenario.structure.parents[i], i) for i in path[:-1])
        if self.failsafe is not None and self.failsafe.chained:
            age = 0  # The board sends its newest measurement, without waiting for the encoders.
        late = {}
        for i in path:
            late[i] = max(0, age - scenario.boards[i].lumped_delay_ticks)
            age += self._hop_ticks(i, scenario.structure.parents[i]) if i else 0
        return late

    @cached_property
    def modes(self) -> list[LoopMode]:
        """The sets of enabled boards that give different loops."""
        scenario, election = self.scenario, self.scenario.election
        above = scenario.structure.carried(self.upper)
        below = [i for i in range(len(scenario.boards)) if i not in above]
        sides = [below, above] if self.failsafe is None else [below]
        if election.disabled_holds != "link-orientation" or not election.enabled:
            return [LoopMode(tuple(sorted(i for side in sides for i in side)))]
        winners = [[self._unless_orientation(i) for i in side] for side in sides]
        needs_majority = election.active_protocol.needs_majority
        if needs_majority or election.incomplete == "keep-last" or election.air:
            winners = [[(), *side] for side in winners]
        return sorted({LoopMode(sum(pair, ())) for pair in product(*winners)})

    @cached_property
    def plant(self) -> LinearPlant:
        """The linearised robot, with the measurements that the boards use during the cut."""
        connected = self.connected
        extended = _ExtendedPlant(connected, self._extra_states)
        joints = extended.signals(np.eye(*connected.joint_rates.shape), connected.joint_rates)
        segments = extended.signals(connected.segments, connected.segment_rates)
        controlled = extended.signals(connected.controlled, connected.controlled_rates)
        sways = extended.signals(connected.sways, connected.sways)[:, 0]
        for i, view in self._views(extended, joints, segments).items():
            controls = self.scenario.boards[i].controls
            by_kind = {
                Controls.BODY_SWAY: view.sway,
                Controls.JOINT_ANGLE: joints[i],
                Controls.LINK_ORIENTATION: view.segment,
            }
            factors = self._servo_factors(i)
            controlled[i], segments[i] = factors * by_kind[controls], factors * view.segment
            sways[i] = view.sway[0]
        for i, factor in self.rate_factors.items():
            controlled[i, 1] *= factor
            segments[i, 1] *= factor
        return connected._replace(
            step=extended.step,
            torques=np.pad(connected.torques, ((0, self._extra_states), (0, 0))),
            controlled=controlled[:, 0],
            controlled_rates=controlled[:, 1],
            segments=segments[:, 0],
            segment_rates=segments[:, 1],
            sways=sways,
            joint_rates=joints[:, 1],
        )

    def step(self, mode: LoopMode, tuning: Tuning) -> Floats:
        """Return the one-tick transition matrix of the full state, (S, S)."""
        transition = super().step(mode, tuning)
        if self._observes:
            transition[len(self.plant.step) - 1] = self.demands(mode, tuning)[0]
        return transition

    @property
    def _observes(self) -> bool:
        upright = self.connected.com_height_m >= supervisor.OBSERVED_HEIGHT_MIN_M
        return self.failsafe is not None and self.lower == 0 and upright

    @property
    def _extra_states(self) -> int:
        late = self.late_ticks
        return 4 * sum(late.values()) - 2 * late[self.lower] + OBSERVER_STATES * self._observes

    def _hop_ticks(self, sender: int, receiver: int) -> int:
        return 1 + int(self.scenario.initial_link_parameters(sender, receiver).delay_ticks)

    def _unless_orientation(self, board: int) -> tuple[int, ...]:
        """Omit a winner that controls the same variable as it would hold."""
        same = self.scenario.boards[board].controls is Controls.LINK_ORIENTATION
        return () if same else (board,)

    def _views(
        self, extended: _ExtendedPlant, joints: Floats, segments: Floats
    ) -> dict[int, _View]:
        """Return the measurements of the boards from the cut down to the ground."""
        boards, structure = self.scenario.boards, self.scenario.structure
        lower, *ancestors = structure.path_to_ground(self.lower)
        gradient, reported = self.connected.sway_gradient, segments.copy()
        beneath = joints[ancestors].sum(axis=0)
        own = extended.delayed(beneath, self.late_ticks[lower]) + joints[lower]
        if boards[lower].imu:
            own = segments[lower]
        else:
            reported[lower] = beneath + joints[lower]
        carried = structure.carried(lower)[1:]
        turns, shares = self._load_factors
        reported[carried] = turns * reported[lower]
        sway = shares * (gradient[lower, lower] + turns * gradient[lower, carried].sum()) * own
        if self._observes:
            sway = self._observed(extended, sway, joints[0])
        views = {lower: _View(own, sway)}
        for i in ancestors:
            if not boards[i].imu:
                first, *_ = structure.children[i]
                reported[i] = reported[first] - joints[first]
            lagging = (1.0 - shares) * gradient[i, lower] * reported[lower]
            on_time = reported[i], np.tensordot(gradient[i], reported, axes=1) - lagging
            views[i] = _View(*(self._late(extended, signal, i) for signal in on_time))
        return views

    def _late(self, extended: _ExtendedPlant, signal: Floats, board: int) -> Floats:
        """Return a signal as held or extrapolated by a board that receives it too late."""
        ticks = self.late_ticks[board]
        ahead_s = ticks * self.scenario.run.tick_s if ticks > HOLD_TICKS_MAX else 0.0
        return np.asarray(np.array([[1.0, ahead_s], [0.0, 1.0]]) @ extended.delayed(signal, ticks))

    def _observed(self, extended: _ExtendedPlant, reckoned: Floats, joint: Floats) -> Floats:
        """Add the states of `SwayObserver` after its prediction, and return its estimate."""
        boards, tick_s, size = self.scenario.boards, self.scenario.run.tick_s, len(extended.step)
        rad, rad_s, command_nm = np.eye(OBSERVER_STATES, size, size - OBSERVER_STATES)
        mass_kg, height_m = sum(board.link.mass_kg for board in boards), self.connected.com_height_m
        passive = boards[0].passive
        torque_nm = command_nm - passive.stiffness_nm_rad * joint[0]
        torque_nm -= passive.damping_nm_s_rad * joint[1]
        length_m = height_m + boards[0].link.armature_kg_m2 / (mass_kg * height_m)
        toppling_per_s2 = GRAVITY_M_S2 / length_m
        pole_per_s = sway_observer.BANDWIDTH * sqrt(toppling_per_s2)
        error_rad = reckoned[0] - rad
        modelled_rad_s2 = toppling_per_s2 * rad + torque_nm / (mass_kg * height_m * length_m)
        rad_s = rad_s + tick_s * (modelled_rad_s2 + (pole_per_s**2 + toppling_per_s2) * error_rad)
        rad = rad + tick_s * (rad_s + 2.0 * pole_per_s * error_rad)
        extended.step[-OBSERVER_STATES:-1] = rad, rad_s
        direct = self._rate_share / supervisor.OBSERVED_GAIN
        return np.array([rad, rad_s + direct * (reckoned[1] - rad_s)])

    @property
    def _rate_share(self) -> float:
        """The factor that reduces the K_d of the board below the cut to its fallback."""
        servo = self.scenario.boards[self.lower].servo
        kd_nm_s_rad = servo.g_servo * servo.kd_nm_s_rad
        if self.failsafe is None or kd_nm_s_rad <= self.failsafe.kd_nm_s_rad:
            return 1.0
        return self.failsafe.kd_nm_s_rad / kd_nm_s_rad

    @property
    def _load_factors(self) -> tuple[Floats, Floats]:
        """How far the reckoned load turns with its segment, and the share that the board reports.

        Each has a factor for the angle and one for the rate, (2, 1).
        """
        if self.failsafe is not None and self.failsafe.chained and self.lower == 0:
            return np.full((2, 1), self.failsafe.braked_share), np.ones((2, 1))
        if self.failsafe is None or self.lower == 0:
            return np.ones((2, 1)), np.ones((2, 1))
        turns = np.array([[float(self.failsafe.load_follows)], [0.0]])
        return turns, np.array([[1.0], [HINGED_VELOCITY_SHARE]])

    def _servo_factors(self, board: int) -> Floats:
        """Return the factors that the supervisor applies to a servo's error and rate, (2, 1)."""
        if board != self.lower or self.scenario.boards[board].controls is not Controls.BODY_SWAY:
            return np.ones((2, 1))
        if self._observes:
            return np.full((2, 1), supervisor.OBSERVED_GAIN)
        return np.array([[1.0], [self._rate_share]])


@dataclass(frozen=True)
class DetourLoop(CutLoop):
    """The loop without one cable of a ring. It is the connected loop, unless data arrives late."""

    cable: Link

    @property
    def lower(self) -> int:
        """The board at the lower end of the cable."""
        return self.cable[0]

    @cached_property
    def late_ticks(self) -> dict[int, int]:
        """By how much the data on the detour misses the lumped delay, for the boards it misses."""
        boards = self.scenario.boards
        needed = late_boards(
            self.scenario, self.scenario.network, standing_links(self.scenario), self.cable
        )
        return {i: ticks - boards[i].lumped_delay_ticks for i, ticks in needed.items()}

    @cached_property
    def modes(self) -> list[LoopMode]:
        """The modes of the connected loop, because the boards still elect one winner."""
        return ClosedLoop(self.scenario).modes

    @property
    def _extra_states(self) -> int:
        return 4 * sum(self.late_ticks.values())

    def _views(
        self, extended: _ExtendedPlant, _joints: Floats, segments: Floats
    ) -> dict[int, _View]:
        sways = np.tensordot(self.connected.sway_gradient, segments, axes=1)
        return {
            i: _View(self._late(extended, segments[i], i), self._late(extended, sways[i], i))
            for i in self.late_ticks
        }
