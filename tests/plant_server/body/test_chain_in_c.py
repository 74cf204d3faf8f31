"""The C solvers are bit-identical to the Python solvers."""

import random
from copy import deepcopy
from typing import Any

import pytest

from plant_server.body import runge_kutta
from plant_server.body.articulated import FastestTree, ShortChain, Tree
from plant_server.body.chain import SEGMENTS_MAX, Chain
from protocol.arithmetic.functions import ARITHMETICS
from protocol.robot.structure import GROUND, Structure
from tests.plant_server.body.oracle import random_segments

core = pytest.importorskip("plant_server.body.body_core", reason="installed without a C compiler")


def method_arguments(rng: random.Random, size: int) -> dict[str, tuple[Any, ...]]:
    """Return random arguments for each method, with zeros of both signs as in a body at rest."""
    zeros = rng.choice((0.0, 0.3, 1.0))

    def number(span: float) -> float:
        return rng.uniform(-span, span) * (rng.random() >= zeros)

    q, v, f = ([number(span) for _ in range(size)] for span in (3.2, 20.0, 300.0))
    return {
        "accelerations_rad_s2": (q, v, f),
        "braked_accelerations_rad_s2": (q, v, f, [rng.random() < 0.5 for _ in q]),
        "braked_rates_rad_s": (q, v, [rng.random() < 0.5 for _ in q]),
        "energy_j": (q, v),
        "inverse_nm": (q, v, f),
        "impulses_nms": (q, v),
        "push_torques_nm": (q, f),
        "com_m": (q,),
        "com_rise_m_s": (q, v),
        "momentum_kg_m_s": (q, v),
        "specific_force_m_s2": (q, v, f, number(5.0), rng.randrange(size), number(1.0)),
        "orientation": (q, v, rng.randrange(size)),
        "free_step": (q, v, f, 0.001),
    }


@pytest.mark.parametrize("size", [1, 3, 100])
def test_integrator_functions_are_bit_identical(size):
    rng = random.Random(size)
    stages = [[rng.uniform(-9.0, 9.0) for _ in range(size)] for _ in range(4)]
    assert core.weighted(*stages) == runge_kutta.weighted(*stages)
    assert core.moved(*stages[:2], 0.001) == runge_kutta.moved(*stages[:2], 0.001)
    with pytest.raises(ValueError, match="numbers"):
        core.moved(stages[0], [], 0.001)


def test_every_method_in_c_is_compared() -> None:
    in_c = {name for name in vars(core.Equations) if not name.startswith("_")}
    assert in_c == set(method_arguments(random.Random(0), 1))


@pytest.mark.parametrize("math", ARITHMETICS.values(), ids=ARITHMETICS)
@pytest.mark.parametrize("beside", [0.0, 0.2])
@pytest.mark.parametrize("size", range(1, SEGMENTS_MAX + 1))
def test_chain_methods_are_bit_identical(size: int, beside: float, math) -> None:
    segments, rng = random_segments(size, seed=size, beside=beside), random.Random(size)
    in_python, in_c = (
        Chain(segments, 3.7, None, math),
        deepcopy(ShortChain(segments, 3.7, None, math)),
    )
    for _ in range(30):
        for name, arguments in method_arguments(rng, size).items():
            expected = getattr(in_python, name)(*arguments)
            assert repr(getattr(in_c, name)(*arguments)) == repr(expected), (name, arguments)


@pytest.mark.parametrize("math", ARITHMETICS.values(), ids=ARITHMETICS)
@pytest.mark.parametrize("beside", [0.0, 0.2])
@pytest.mark.parametrize("size", [1, 2, 5, 9, 40])
def test_tree_methods_are_bit_identical(size: int, beside: float, math) -> None:
    segments, rng = random_segments(size, seed=size, beside=beside), random.Random(size)
    for reach in (1, 2, size) * 6:
        structure = Structure((GROUND, *(rng.choice(range(i)[-reach:]) for i in range(1, size))))
        in_python, in_c = (
            Tree(segments, 3.7, structure, math),
            deepcopy(FastestTree(segments, 3.7, structure, math)),
        )
        for name, arguments in method_arguments(rng, size).items():
            assert repr(getattr(in_c, name)(*arguments)) == repr(
                getattr(in_python, name)(*arguments)
            )


@pytest.mark.parametrize("angles", [[0.0], ["a", "b"], 1.0, [0.0, float("inf")]])
def test_tree_rejects_invalid_angles(angles: Any) -> None:
    with pytest.raises((TypeError, ValueError, IndexError)):
        FastestTree(random_segments(2, seed=1)).accelerations_rad_s2(angles, [0.0] * 2, [0.0] * 2)


@pytest.mark.parametrize(
    "arguments", [(), ([0.0],), ([0.0] * 99,), (["a", "b"],), (1.0,), ([0, 0], 1)]
)
def test_chain_rejects_invalid_arguments(arguments: tuple[Any, ...]) -> None:
    with pytest.raises((TypeError, ValueError)):
        ShortChain(random_segments(2, seed=1)).com_m(*arguments)
