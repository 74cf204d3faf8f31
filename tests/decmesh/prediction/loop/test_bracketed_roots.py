"""The root finder is accurate, needs few steps, and stays in its brackets."""

import numpy as np
import pytest

from decmesh.prediction.loop.bracketed_roots import SECANT_STEPS, bracketed_roots


def test_smooth_functions_converge_without_bisection():
    roots, calls = np.random.default_rng(0).uniform(1e-6, 3.0, 50), []

    def function(points, brackets):
        calls.append(brackets)
        return np.log(points / roots[brackets])

    factors = np.outer([0.997, 1.008], np.ones_like(roots))
    found = bracketed_roots(function, factors * roots, np.log(factors))
    np.testing.assert_allclose(found, roots, rtol=2e-14)
    assert len(calls) < SECANT_STEPS


@pytest.mark.parametrize(
    ("function", "expected"),
    [
        pytest.param(np.tan, np.pi / 2, id="pole"),
        pytest.param(lambda x: x - 1.0, 1.0, id="lower end"),
        pytest.param(lambda x: x - 2.0, 2.0, id="upper end"),
        pytest.param(lambda x: np.where(x < 1.3, -np.inf, np.inf), 1.3, id="infinite"),
        pytest.param(lambda x: x * np.nan, 2.0, id="NaN"),
    ],
)
def test_irregular_functions(function, expected):
    ends = np.array([[1.0], [2.0]])
    (root,) = bracketed_roots(lambda points, _: function(points), ends, function(ends))
    assert root == pytest.approx(expected, rel=1e-11)
