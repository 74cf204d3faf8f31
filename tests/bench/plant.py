"""The plant's dynamics against other engines, on one three-segment body with feedback every 1 ms.

As with boards, the torques of each tick are computed in Python from the joint angles and rates at
its start. An engine must therefore export its state and accept torques 1,000 times per simulated
second. Accuracy is the error after 1 s against an integration with 50 substeps per tick.
"""

import time
from collections.abc import Callable, Sequence
from functools import cache, partial
from importlib.util import find_spec
from typing import Protocol

from decmesh.scenario.load import load
from plant_server.body.articulated import chain_of
from plant_server.body.body import Body
from plant_server.session.config import PlantConfig, plant_config
from tests.bench.children import UnavailableError
from tests.bench.registry import Contender, Figures, Group, Ratio, Settings

BUILT_IN, MUJOCO_RK4, MUJOCO_EULER = "decmesh, RK4", "MuJoCo, RK4", "MuJoCo, Euler"
PINOCCHIO, NUMPY, SOLVE_IVP = "Pinocchio ABA, RK4", "numpy, RK4", "scipy solve_ivp"
TICK_S = 1e-3
TICKS_COMPARED = 1000
REFERENCE_SUBSTEPS = 50
KP_NM_RAD = (600.0, 300.0, 100.0)
KD_NM_S_RAD = (120.0, 40.0, 20.0)


class Engine(Protocol):
    """A three-segment body simulated by some engine."""

    def state(self) -> tuple[Sequence[float], Sequence[float]]:
        """Return the joint angles and rates."""

    def step(self, torques_nm: Sequence[float]) -> None:
        """Advance by one tick with constant torques."""


class BuiltIn:
    """The built-in engine, `plant_server.body.body`."""

    def __init__(self, config: PlantConfig, substeps: int = 1) -> None:
        self._body = Body(
            chain_of(config.segment_specs),
            initial_angles_rad=config.initial_angles_rad,
            tick_s=TICK_S,
            substeps=substeps,
        )
        self.step = self._body.step

    def state(self) -> tuple[Sequence[float], Sequence[float]]:
        """Return the joint angles and rates."""
        return self._body.angles_rad, self._body.rates_rad_s


def feedback(engine: Engine, ticks: int) -> None:
    """Drive the body with a PD controller in each joint."""
    state, step = engine.state, engine.step
    for _ in range(ticks):
        angles, rates = state()
        step(
            [
                -kp * angle - kd * rate
                for kp, kd, angle, rate in zip(KP_NM_RAD, KD_NM_S_RAD, angles, rates, strict=True)
            ]
        )


def config() -> PlantConfig:
    """Return the configuration of the paper's body."""
    return plant_config(load("paper"))


@cache
def reference_angles() -> tuple[float, ...]:
    """Return the reference joint angles after 1 s."""
    engine = BuiltIn(config(), REFERENCE_SUBSTEPS)
    feedback(engine, TICKS_COMPARED)
    return tuple(engine.state()[0])


def measure_engine(make: Callable[[PlantConfig], Engine], ticks: int) -> Figures:
    """Measure an engine's CPU time per tick and its angle error after 1 s."""
    engine = make(config())
    feedback(engine, TICKS_COMPARED)
    error = max(abs(a - b) for a, b in zip(engine.state()[0], reference_angles(), strict=True))
    started_s = time.process_time()
    feedback(engine, ticks)
    return {"us_per_tick": 1e6 * (time.process_time() - started_s) / ticks, "error_rad": error}


def engine_factory(
    name: str, needs: str | None = None, distribution: str = ""
) -> Callable[[PlantConfig], Engine]:
    """Return a factory for an engine in `tests.bench.engines`.

    The factory raises `UnavailableError` if the library `needs` is not installed.
    """

    def make(config: PlantConfig) -> Engine:
        if needs is not None and find_spec(needs) is None:
            raise UnavailableError(f"{needs} is not installed; pip install {distribution or needs}")
        from tests.bench import engines  # noqa: PLC0415 - each engine loads its own library

        engine: Engine = getattr(engines, name)(config)
        return engine

    return make


def group(settings: Settings) -> Group:
    """Return the group that measures one tick of the body, including feedback."""
    factories: dict[str, Callable[[PlantConfig], Engine]] = {
        BUILT_IN: BuiltIn,
        MUJOCO_RK4: engine_factory("mujoco_rk4", "mujoco"),
        MUJOCO_EULER: engine_factory("mujoco_euler", "mujoco"),
        PINOCCHIO: engine_factory("Pinocchio", "pinocchio", "pin"),
        NUMPY: engine_factory("Numpy"),
        SOLVE_IVP: engine_factory("SolveIvp"),
    }
    return Group(
        "plant",
        "the body alone, feedback from Python in every tick, CPU µs per tick",
        [
            Contender(name, partial(measure_engine, make, settings.ticks))
            for name, make in factories.items()
        ],
        [
            Ratio(f"decmesh, of {name}", BUILT_IN, name, "us_per_tick")
            for name in factories
            if name != BUILT_IN
        ],
    )
