"""The body in C is bit-identical to the body in Python, on random bodies and commands."""

import random
from collections import Counter
from collections.abc import Callable
from math import inf
from pathlib import Path
from struct import pack
from typing import Any

import pytest

from plant_server.body.articulated import Tree
from plant_server.body.body import Body
from plant_server.body.chain import SEGMENTS_MAX, Chain
from plant_server.body.disturbances import Disturbances
from plant_server.body.free_body import FreeBody
from plant_server.body.friction import FrictionBody
from plant_server.body.linkage import Linkage
from plant_server.body.native import COMPILED, NativeBody
from plant_server.body.platform import Platform
from plant_server.body.spring import Spring
from plant_server.body.stops import StoppedBody, Stops
from plant_server.hardware.sensors import truth
from protocol.arithmetic.functions import LIBM, PORTABLE
from protocol.robot.events import Push, Tilt, Translation, Wrench
from protocol.robot.hardware import FootSpec
from protocol.robot.stimuli import AbsolutePoints, Points, Prts, RaisedCosine, Ramp, Sines, Stimulus
from tests.module_agent.c_board import needs_compiler
from tests.plant_server.body.c_interface import SteppedBody
from tests.plant_server.body.oracle import random_segments, random_structure, with_rotors
from tests.sanitizers import run_sanitized

pytestmark = pytest.mark.skipif(not COMPILED, reason="installed without a C compiler")

ALL_SENSORS = frozenset({"imu", "foot"})
IMU_HEIGHT_M = 0.07
SCRATCH = {"_motors_only", "_support_j", "chain", "model", "locked"}
"""Attributes that are no state, or are set again before each use."""


class Rig:
    """A random body with its disturbances and platform, stepped as the plant does."""

    def __init__(self, seed: int, engine: str) -> None:
        self.rng = rng = random.Random(seed)
        self.size = size = rng.choice((1, 2, 3, 3, 4, SEGMENTS_MAX, 11))
        self.math = rng.choice((LIBM, PORTABLE))
        self.structure = random_structure(size, seed=seed) if rng.random() < 0.4 else None
        self.tick_s = rng.choice((1e-3, 2e-3, 5e-3))
        self.disturbances = Disturbances(size, self.tick_s, self.math)
        self.platform = Platform(self.tick_s, self.math)
        self.body = self._body(engine)

    def _chain(self) -> Linkage:
        """Return a solver in pure Python."""
        beside = self.rng.choice((0.0, 0.2))
        segments = random_segments(self.size, seed=self.rng.randrange(999), beside=beside)
        if self.rng.random() < 0.5:
            segments = with_rotors(segments, seed=self.rng.randrange(999))
        solver = Chain if self.structure is None and self.size <= SEGMENTS_MAX else Tree
        return solver(segments, 9.81, self.structure, self.math)

    def _some(self, make: Callable[[], Any], default: Any = None) -> list[Any]:
        share = self.rng.choice((0.0, 0.5, 1.0, 1.0))
        return [make() if self.rng.random() < share else default for _ in range(self.size)]

    def _body(self, engine: str) -> Any:
        rng, chain, uniform = self.rng, self._chain(), self.rng.uniform
        springs = self._some(lambda: Spring(uniform(-0.1, 0.1), uniform(0, 90), uniform(0, 0.5)))
        options = {
            "initial_angles_rad": self._some(lambda: uniform(-0.02, 0.02), rng.choice((0.0, -0.0))),
            "tick_s": self.tick_s,
            "substeps": rng.choice((1, 1, 3)),
            "fallen_below": rng.choice((0.5, 0.99, -2.0)),
            "passive": springs if rng.random() < 0.5 else (),
        }
        if engine == "plain":
            return Body(chain, **options)
        options["stops"] = self._some(lambda: Stops(rng.choice((-inf, -0.02)), uniform(0.02, 0.03)))
        if engine == "stops":
            return StoppedBody(chain, **options)
        options["friction_nm"] = self._some(lambda: uniform(0.1, 20.0), 0.0)
        if engine == "friction":
            return FrictionBody(chain, **options)
        return FreeBody(chain, sole=FootSpec(ahead_m=0.1, behind_m=0.03), friction=0.6, **options)

    def stimuli(self) -> list[Stimulus]:
        """Return one random stimulus of each kind."""
        rng, uniform = self.rng, self.rng.uniform
        hold_s = rng.choice((None, 0.0, 0.02))
        values = tuple(rng.choice((0.0, uniform(-1, 1))) for _ in range(rng.randrange(2, 9)))
        return [
            Prts(rng.choice((80, 242)), 0.01, 1, 0.004, rng.randrange(99)),
            RaisedCosine(uniform(0.02, 0.06), hold_s),
            Ramp(uniform(0.02, 0.05), 0.01, hold_s),
            Sines((3.0, 11.0), rng.choice(((), (1.0, -0.4))), 0.09, 0.03, len(values)),
            Points(0.01, values),
            AbsolutePoints(0.01, values),
        ]

    def command(self, tick: int) -> None:
        """Apply a random command, or none."""
        rng, body, uniform = self.rng, self.body, self.rng.uniform
        joint, wrench = rng.randrange(self.size), [uniform(-30.0, 30.0) for _ in range(3)]
        commands = (
            lambda: body.brake(joint),
            lambda: body.release(joint),
            lambda: body.make_passive(joint, uniform(0.0, 90.0), uniform(0.0, 0.5)),
            lambda: body.refit(self._chain()),
            lambda: self.disturbances.begin(Push(joint, wrench[0], rng.randrange(1, 40))),
            lambda: self.disturbances.begin(
                Wrench(joint, 0.1, *wrench, rng.choice(self.stimuli()))
            ),
            lambda: self.platform.begin(
                tick, Tilt(uniform(-0.01, 0.01), rng.choice(self.stimuli()))
            ),
            lambda: self.platform.begin(
                tick, Translation(uniform(-0.01, 0.01), rng.choice(self.stimuli()))
            ),
        )
        if rng.random() < 0.6:
            rng.choice(commands)()

    def step(self, tick: int, torques_nm: list[float]) -> None:
        body = self.body
        body.locked = tick < 0
        if tick >= 0:
            body.loads = self.disturbances.next_loads()
        if self.platform.moves and tick >= 0:
            goal = self.platform.at(tick + 1)
            body.support = body.support.towards(goal, self.tick_s)
            body.step(torques_nm)
            body.support = body.support.with_state_of(goal)
        else:
            body.step(torques_nm)

    def truth(self, joint: int) -> tuple[float, ...]:
        return *truth(self.body, joint, ALL_SENSORS, IMU_HEIGHT_M), self.body.passive_nm(joint)

    def state(self) -> Any:
        """Return every attribute, so that a new one that C does not handle fails the test."""
        body = self.body
        if body.diverged:  # Only the outcome is read from now on.
            return bits((body.angles_rad, body.rates_rad_s, body.fallen, list(body.impacts)))
        state = {name: value for name, value in vars(body).items() if name not in SCRATCH}
        state["impacts"] = list(body.impacts)
        return bits((state, self.disturbances._pushes, self.disturbances._wrenches))


def bits(value: Any) -> Any:
    """Replace each float by its bytes, which distinguish the signs of zeros and of NaNs."""
    if isinstance(value, float):
        return pack(">d", value).hex()
    if isinstance(value, dict):
        return {key: bits(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [bits(item) for item in value]
    return bits(vars(value)) if hasattr(value, "__dict__") else value


def compare(seed: int, engine: str) -> Counter[str]:
    """Step one body in both languages; return how often each kind of situation occurred."""
    reference, rig, rng = Rig(seed, engine), Rig(seed, engine), random.Random(-seed)
    body, tick, seen = reference.body, -2, Counter[str]()
    size_nm = rng.choice((0.0, 5.0, 5.0, 60.0, 60.0, 10.0 ** rng.uniform(3.0, 9.0), 1e150))
    while tick < 100 and not body.ended:
        reference.command(tick)
        rig.command(tick)
        native = SteppedBody(rig.body, rig.disturbances, rig.platform)
        for _ in range(rng.randrange(25)):
            for joint in range(rig.size):
                actual, expected = native.truth(joint, IMU_HEIGHT_M), reference.truth(joint)
                assert bits(actual) == bits(expected), (seed, tick, joint)
            torques_nm = [size_nm * rng.uniform(-1.0, 1.0) for _ in range(rig.size)]
            reference.step(tick, torques_nm)
            assert native.step(tick, torques_nm) == body.ended, (seed, tick)
            tick += 1
            seen.update(
                impact=len(body.impacts),
                stuck=len(getattr(body, "_stuck", ())),
                tipping=body.tipping,
                contact=len(body.loads.contacts),
            )
            if body.ended:
                break
        native.store()
        assert rig.state() == reference.state(), (seed, tick)
    seen.update(fallen=body.fallen, diverged=body.diverged, standing=not body.ended)
    return +seen


@pytest.mark.slow
@pytest.mark.parametrize(
    ("engine", "situations"),
    [
        ("plain", ()),
        ("stops", {"impact"}),
        ("friction", {"impact", "stuck"}),
        ("mujoco", {"tipping"}),
    ],
)
def test_random_bodies_are_bit_identical(engine: str, situations: set[str]) -> None:
    seen = sum((compare(seed, engine) for seed in range(24)), Counter[str]())
    assert seen.keys() >= {"standing", "fallen", "diverged", "contact", *situations}


@pytest.mark.parametrize(("seed", "engine"), [(299, "stops"), (248, "friction")])
def test_an_overflowing_body_gives_the_same_nan(seed: int, engine: str) -> None:
    """These bodies reach accelerations of NaN while their state is still finite."""
    assert compare(seed, engine)["diverged"]


@pytest.mark.parametrize("seed", range(24))
def test_stimuli_are_bit_identical_from_start_to_end(seed: int) -> None:
    rig = Rig(seed, "plain")
    rig.platform.begin(0, Tilt(0.3, stimulus := rig.stimuli()[seed % 6]))
    rod = Chain(rig.body.chain.segments[:1], arithmetic=rig.math)
    for tick in range(int(stimulus.duration_s / rig.tick_s) + 9):
        body = Body(rod, initial_angles_rad=[0.0], tick_s=rig.tick_s, substeps=1)
        native = SteppedBody(body, Disturbances(1, rig.tick_s), rig.platform)
        native.step(tick, [0.0])
        native.store()
        assert bits(body.support[:2]) == bits(rig.platform.at(tick + 1)[:2]), (stimulus, tick)


@pytest.mark.parametrize("push", [Push(-1, 1.0, 1), Push(99, 1.0, 1)])
def test_an_index_outside_the_body_is_rejected(push: Push) -> None:
    rig = Rig(1, "plain")
    rig.disturbances.begin(push)
    with pytest.raises(ValueError, match="joint index"):
        NativeBody(rig.body, rig.disturbances, rig.platform)


def test_an_exception_in_mujoco_reaches_the_caller(monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt() -> None:
        raise InterruptedError

    rig = Rig(1, "mujoco")
    monkeypatch.setattr(rig.body.model, "evaluate", interrupt)
    with pytest.raises(InterruptedError):
        SteppedBody(rig.body, rig.disturbances, rig.platform).step(0, [0.0] * rig.size)


SANITIZED_RUN = """
import importlib.util, sys
spec = importlib.util.spec_from_file_location("plant_server.body.body_core", sys.argv[1])
sys.modules[spec.name] = importlib.util.module_from_spec(spec)
from tests.plant_server.body.test_native import compare
for engine in ("plain", "stops", "friction"):
    for seed in range(100, 104):
        compare(seed, engine)
"""


@pytest.mark.slow
@needs_compiler
def test_the_sanitizers_find_no_error(tmp_path: Path) -> None:
    result = run_sanitized("plant_server.body.body_core", SANITIZED_RUN, tmp_path)
    assert result.returncode == 0, result.stderr
