"""Arrays that custom code supplies in place of a number, such as the torque `-K @ x`.

Arrays are recognised by their interface, so a board imports no array library.
"""

from numbers import Real
from typing import Any


def unwrapped(value: Any) -> Any:
    """Return the element of an array with exactly one real element, or else the value itself."""
    shape = _shape(value)
    if shape is None or any(length != 1 for length in shape):
        return value
    element = _element(value, shape)
    return element if isinstance(element, Real) else value


def array_problem(value: Any) -> tuple[str, str] | None:
    """Return a description of a rejected array and the fix; None if the value is not an array."""
    if (shape := _shape(value)) is None:
        return None
    found = f"an array of shape {shape}"
    if 0 in shape:
        return found, "it is empty, so check the slice or mask that produced it"
    if any(length > 1 for length in shape):
        return found, f"select one element, as in x[{', '.join('0' * len(shape))}]"
    element = _element(value, shape)
    fix = "use x.real or abs(x)" if isinstance(element, complex) else "store a real number in it"
    return f"{found} with an element of type {type(element).__name__}", fix


def _shape(value: Any) -> tuple[int, ...] | None:
    if isinstance(value, Real | str | bytes | bytearray):
        return None
    try:  # The arrays of `array` and `ctypes` have a shape only as buffers.
        if hasattr(value, "shape"):
            return tuple(map(int, value.shape))
        return memoryview(value).shape or None
    except TypeError, ValueError:
        return None


def _element(array: Any, shape: tuple[int, ...]) -> Any:
    """Return the first element. Unlike `item`, `tolist` does not expose a masked one."""
    if not hasattr(array, "tolist") and hasattr(array, "__array__"):
        array = array.__array__()
    element = array.tolist() if hasattr(array, "tolist") else array
    for _ in shape:
        element = element[0]
    return element
