"""Hands a body over to C (`c/`) for a stretch of ticks without commands, and takes it back.

    native = NativeBody(body, disturbances, platform)       copy the state to C
    native.step(tick, torques_nm)                           or from C, through `native.capsule`
    native.store()                                          copy the state back

The results are bit-identical to those of the Python classes, which are the reference. Commands
such as a brake or a new push are applied to the Python objects, and need a new `NativeBody`.
"""
# ruff: noqa: SLF001 - the C structs mirror the private state of the Python classes

from typing import TYPE_CHECKING, Any, NamedTuple, cast

from plant_server.body.body import Body
from plant_server.body.disturbances import Contact, Disturbances, ExternalLoads
from plant_server.body.foot_state import FootState
from plant_server.body.friction import FrictionBody
from plant_server.body.interface import SimulatedBody
from plant_server.body.platform import Axis, Platform
from plant_server.body.spring import NO_SPRING, Spring
from plant_server.body.stops import StoppedBody, Stops
from plant_server.body.support import LEVEL, Support
from plant_server.body.waveforms import waveform

if TYPE_CHECKING:
    from plant_server.body.free_body import FreeBody

try:
    from plant_server.body import body_core
except ImportError:  # Installed without a C compiler.
    COMPILED = False
else:
    COMPILED = True

Fields = tuple[Any, ...]


class JointSetup(NamedTuple):
    """The fields of a joint that each engine keeps in its own way."""

    braked: bool
    spring: Spring | None
    friction_nm: float = 0.0
    stops: Stops | None = None
    stuck: bool = False
    pressed: float = 0.0


class JointState(NamedTuple):
    """The fields of a joint that C changes."""

    angle_rad: float
    rate_rad_s: float
    torque_nm: float
    push_n: float
    braked: bool
    stuck: bool
    pressed: float
    sliding_nm: float


class State(NamedTuple):
    """The result of `body_core.state`."""

    fallen: bool
    diverged: bool
    foot_force_n: float
    support_moves: bool
    support: Fields
    joints: list[Fields]
    contacts: list[Fields]
    pushes: list[tuple[int, float, int]]
    wrench_ticks: list[int | None]
    """The elapsed ticks of each wrench; None if it has finished."""
    engine: Fields


def native_obstacle() -> str | None:
    """Return why no body can be stepped in C, or None if all can."""
    return None if COMPILED else "decmesh was installed without a C compiler"


class NativeBody:
    """A copy in C of a body, its disturbances and its platform."""

    capsule: object
    """Holds the `simulated_body_t` of `c/interface.h`."""

    def __init__(self, body: SimulatedBody, disturbances: Disturbances, platform: Platform) -> None:
        self._body = body if isinstance(body, Body) else cast("FreeBody", body)
        self._disturbances, self._platform = disturbances, platform
        self._wrenches = [wrench for wrench, _ticks in disturbances._wrenches]
        if isinstance(self._body, Body):
            self.capsule = self._load_built_in(self._body)
        else:
            self.capsule = self._load_free_body(self._body)

    def step(self, tick: int, torques_nm: list[float]) -> bool:
        """Integrate one tick; return whether the body has fallen or diverged."""
        return body_core.step(self.capsule, tick, torques_nm)

    def truth(self, joint: int, imu_height_m: float) -> tuple[float, ...]:
        """Return a joint's true `Readings` with all sensors, followed by its passive torque."""
        return body_core.truth(self.capsule, joint, imu_height_m)

    def store(self) -> None:
        """Copy the state back to the body and the disturbances."""
        body, state = self._body, State._make(body_core.state(self.capsule))
        joints = list(map(JointState._make, state.joints))
        body.fallen, body.diverged = state.fallen, state.diverged
        body.foot_force_n = state.foot_force_n
        body.support = Support._make(state.support) if state.support_moves else LEVEL
        body.angles_rad = [joint.angle_rad for joint in joints]
        body.rates_rad_s = [joint.rate_rad_s for joint in joints]
        body.torques_nm = [joint.torque_nm for joint in joints]
        contacts = list(map(Contact._make, state.contacts))
        body.loads = ExternalLoads([joint.push_n for joint in joints], contacts)
        self._disturbances._pushes = [push for push in state.pushes if push[-1] > 0]
        self._disturbances._wrenches = [
            (wrench, ticks)
            for wrench, ticks in zip(self._wrenches, state.wrench_ticks, strict=True)
            if ticks is not None
        ]
        if isinstance(body, Body):
            _store_built_in(body, joints, *state.engine)
        else:
            _store_free_body(body, *state.engine)

    def _load_built_in(self, body: Body) -> object:
        setups = [
            JointSetup(braked, body._joint_springs.get(i)) for i, braked in enumerate(body._braked)
        ]
        if isinstance(body, StoppedBody):
            for i, stops in body._stops.items():
                setups[i] = setups[i]._replace(stops=stops, pressed=body._pressed.get(i, 0.0))
        if isinstance(body, FrictionBody):
            for i, friction_nm in body._friction_nm.items():
                setups[i] = setups[i]._replace(friction_nm=friction_nm, stuck=i in body._stuck)
        energy, momentum = body._energy, body._momentum_kg_m_s
        state = (
            *(body._ticks, body._ankle_nm, body._ankle_impulse_nms, body._rise_m_s),
            *((False, 0.0) if momentum is None else (True, momentum)),
            *(energy._minimum_j, energy.work_j, energy._turnover_j),
        )
        common = self._common_fields(body.tick_s, body.substeps, setups)
        return body_core.load_built_in(common, isinstance(body, FrictionBody), state)

    def _load_free_body(self, body: "FreeBody") -> object:
        setups = [
            JointSetup(i in body._braked, spring, body._friction_nm[i])
            for i, spring in enumerate(body._joint_springs)
        ]
        model, (q, v, a) = body.model, body._in_space
        arrays = model.positions, model.rates, model.accelerations, model.forces, model.reactions
        return body_core.load_free_body(
            self._common_fields(body._tick_s, body._steps, setups),
            (model.step, model.evaluate, *arrays, model.wrenches, len(model.wrenches)),
            list(zip(body._coordinates, model.segments, q, v, a, strict=True)),
            (body._sole.ahead_m, body._sole.behind_m),
            (body.tipping, body._loaded, body._ankle_m_s2, body.foot),
        )

    def _common_fields(self, tick_s: float, substeps: int, setups: list[JointSetup]) -> Fields:
        """Return the fields that `read_common` in `c/load.c` reads."""
        body, platform, loads = self._body, self._platform, self._body.loads
        joints = [
            (
                *(body.angles_rad[i], body.rates_rad_s[i], body.torques_nm[i], loads.forces_n[i]),
                *(setup.braked, setup.stuck, setup.pressed, setup.friction_nm),
                *(setup.spring is not None, setup.spring or NO_SPRING),
                *(setup.stops is not None, setup.stops or Stops()),
            )
            for i, setup in enumerate(setups)
        ]
        wrenches = [
            (Contact(w.link, w.at_m, w.forward_n, w.up_n, w.moment_nm), waveform(w.stimulus), ticks)
            for w, ticks in self._disturbances._wrenches
        ]
        return (
            body.chain.c_fields,
            (tick_s, substeps, body._fallen_below_m),
            (body.fallen, body.diverged, body.foot_force_n, body.foot_cop_m),
            body.support is not LEVEL,
            body.support,
            joints,
            list(body._springs.items()),
            (self._disturbances._pushes, wrenches, list(loads.contacts), loads.acting),
            (platform.moves, _axis_fields(platform._tilt), _axis_fields(platform._translation)),
        )


def _axis_fields(axis: Axis) -> Fields:
    drives = [(drive.first_tick, drive.size, waveform(drive.stimulus)) for drive in axis._drives]
    return axis._offset, drives


def _store_built_in(
    body: Body, joints: list[JointState], state: Fields, impacts: list[tuple[int, float]]
) -> None:
    ticks_before = body._ticks
    body._ticks, body._ankle_nm, body._ankle_impulse_nms, body._rise_m_s, *rest = state
    has_momentum, momentum, *energy = rest
    body._momentum_kg_m_s = momentum if has_momentum else None
    body._energy._minimum_j, body._energy.work_j, body._energy._turnover_j = energy
    body._braked = [joint.braked for joint in joints]
    if isinstance(body, StoppedBody):
        body.impacts = impacts if body._ticks > ticks_before else body.impacts
        body._pressed = {i: joint.pressed for i, joint in enumerate(joints) if joint.pressed}
    if isinstance(body, FrictionBody):
        body._stuck = {i for i, joint in enumerate(joints) if joint.stuck}
        for i in body._friction_nm:
            spring = body._joint_springs[i]
            body._joint_springs[i] = spring._replace(sliding_nm=joints[i].sliding_nm)


def _store_free_body(body: "FreeBody", state: Fields, cop_m: float, motions: list[Fields]) -> None:
    body.tipping, body._loaded, body._ankle_m_s2, foot = state
    body.foot, body.foot_cop_m = FootState._make(foot), cop_m
    angles, rates, accelerations = map(list, zip(*motions, strict=True))
    body._in_space = angles, rates, accelerations
