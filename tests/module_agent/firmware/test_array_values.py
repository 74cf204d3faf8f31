"""Torques and signals accept the same arrays."""

import ctypes
from array import array
from decimal import Decimal

import numpy as np
import pytest

from module_agent.custom.signals import CURRENT_SIGNALS, record
from module_agent.custom.validation import valid_torque
from module_agent.firmware.signal_buffer import SignalBuffer


class Tensor:
    """An array of another library, which rejects `float` with its own exception."""

    def __init__(self, *values):
        self.values, self.shape = values, [len(values)]

    def __array__(self):
        return np.array(self.values)

    def __float__(self):
        raise RuntimeError


def new_signal(*values):
    token = CURRENT_SIGNALS.set(buffer := SignalBuffer(1))
    try:
        for value in values:
            record("x", value)
    finally:
        CURRENT_SIGNALS.reset(token)
    (stored,) = buffer.values
    return stored


def known_signal(value):
    return new_signal(0.0, value)


EACH_USE = pytest.mark.parametrize("convert", [valid_torque, new_signal, known_signal])


@EACH_USE
def test_one_real_element_is_converted_exactly(convert):
    random = np.random.default_rng(1)
    for dtype in "?bBiqefdgO":
        for dimensions in range(4):
            value = np.full((1,) * dimensions, random.uniform(0, 100)).astype(dtype)
            assert repr(convert(value)) == repr(float(value.flat[0]))
    for value in (array("f", [1.5]), (ctypes.c_double * 1)(1.5), Tensor(1.5)):
        assert convert(value) == 1.5


@EACH_USE
@pytest.mark.parametrize(
    ("value", "message"),
    [
        (np.zeros((2, 1)), r"shape \(2, 1\).*x\[0, 0\]"),
        (Tensor(1, 2), r"shape \(2,\).*x\[0\]"),
        (np.zeros(0), r"shape \(0,\).*empty"),
        (np.array([1j]), r"shape \(1,\).*complex.*x\.real"),
        (np.array(["a"]), r"shape \(1,\).*str"),
        (b"1", "invalid"),
    ],
)
def test_other_arrays_are_rejected_with_their_shape_and_a_fix(convert, value, message):
    with pytest.raises(ValueError, match=message):
        convert(value)


def test_only_a_signal_may_be_non_finite():
    assert new_signal(np.array([np.inf])) == new_signal(Decimal("inf")) == np.inf
    with pytest.raises(ValueError, match="got inf"):
        valid_torque(np.array([np.inf]))


def test_a_masked_element_is_not_a_torque():
    with pytest.raises(ValueError, match="invalid torque"):
        valid_torque(np.ma.array([1.0], mask=True))
