"""Elementary functions with bit-identical results on every IEEE 754 machine.

Each function reduces its argument to a short interval and evaluates a Taylor polynomial there.
It uses only binary64 operations that are exact or correctly rounded, in the order written.

This module is the specification. `portable.h` is the same in C, and `vectors.json` holds test
vectors. Recordings depend on every bit: a different algorithm needs a new `run.arithmetic` value.
Invalid arguments raise the same exceptions as in `math`.
"""

from math import copysign, fabs, factorial, fmod, frexp, inf, isinf, isnan, ldexp, sqrt

HALF_PI, HALF_PI_LOW = 1.5707963267948966, 6.123233995736766e-17
"""A constant named `_LOW` is the remainder of the exact value."""
HALF_PI_PARTS = (
    1.570796251296997,
    7.549789415861596e-08,
    5.390302529957765e-15,
    3.2820036682434026e-22,
    -1.2536990206932499e-29,
)
"""All but the last have 23 bits, so their products with an integer below 2^30 are exact."""
ANGLE_MAX = 1073741824.0
"""2^30 rad. Larger angles give reproducible but inaccurate results."""
LN2, LN2_LOW = 0.6931471806019545, -4.2009150726810846e-11
"""`LN2` has 32 bits, so its product with any exponent is exact."""
SQRT_HALF = 0.7071067811865476
EXP_MIN, EXP_MAX = -746.0, 709.782712893384
EXPM1_MAX = 40.0
"""Beyond this magnitude, one of the two terms of e^x - 1 is lost in rounding."""
ATAN_DIRECT_MAX = 0.1875
ATAN_EIGHTHS = (
    (0.24497866312686414, 1.0698755618734451e-17),
    (0.35877067027057225, -2.4623815582638635e-17),
    (0.4636476090008061, 2.2698777452961687e-17),
    (0.5585993153435624, -5.4556305485916264e-18),
    (0.6435011087932844, 1.5834785051444286e-17),
    (0.7188299996216245, -2.1478388444456983e-17),
    (0.7853981633974483, 3.061616997868383e-17),
)
"""atan(k / 8) and its remainder, for k from 2 to 8."""

# Taylor coefficients, highest order first. Each is one division of exactly representable numbers.
SIN = tuple((-1.0 if n % 2 else 1.0) / factorial(2 * n + 1) for n in range(8, 0, -1))
COS = tuple((-1.0 if n % 2 else 1.0) / factorial(2 * n) for n in range(8, 1, -1))
ATAN = tuple((-1.0 if n % 2 else 1.0) / (2 * n + 1) for n in range(10, 0, -1))
EXP = tuple(1.0 / factorial(n) for n in range(17, 1, -1))
LOG = tuple(2.0 / (2 * n + 1) for n in range(10, 0, -1))


def sin(x: float) -> float:
    """Return the sine of x radians."""
    return x if x == 0.0 else _shifted_sin(x, 0)


def cos(x: float) -> float:
    """Return the cosine of x radians."""
    return _shifted_sin(x, 1)


def atan2(y: float, x: float) -> float:
    """Return the angle of the point (x, y), from -pi to pi."""
    if isnan(x) or isnan(y):
        return x + y
    steep, left = fabs(y) > fabs(x), copysign(1.0, x) < 0.0
    small, large = (fabs(x), fabs(y)) if steep else (fabs(y), fabs(x))
    high, low = _atan(0.0 if small == 0.0 else 1.0 if small == large else small / large)
    if steep != left:
        high, low = -high, -low
    quadrants = 1.0 if steep else 2.0 if left else 0.0
    return copysign((quadrants * HALF_PI + high) + (quadrants * HALF_PI_LOW + low), y)


def exp(x: float) -> float:
    """Return e^x."""
    if isnan(x) or x == inf:
        return x
    if x > EXP_MAX:
        raise OverflowError("math range error")
    if x < EXP_MIN:
        return 0.0
    exponent, high, low = _reduced_exp(x)
    half = int(exponent / 2)  # 2^exponent itself may be out of range.
    return (1.0 + (high + low)) * ldexp(1.0, half) * ldexp(1.0, exponent - half)


def expm1(x: float) -> float:
    """Return e^x - 1, without cancellation near 0."""
    if x == 0.0:
        return x
    if not fabs(x) < EXPM1_MAX:
        return exp(x) - 1.0
    exponent, high, low = _reduced_exp(x)
    return (((1.0 - ldexp(1.0, -exponent)) + high) + low) * ldexp(1.0, exponent)


def log(x: float) -> float:
    """Return the natural logarithm, from ln(1 + f) = 2 atanh(f / (2 + f))."""
    if isnan(x) or x == inf:
        return x
    if x <= 0.0:
        raise ValueError("math domain error")
    mantissa, exponent = frexp(x)
    if mantissa < SQRT_HALF:
        mantissa, exponent = 2.0 * mantissa, exponent - 1
    f = mantissa - 1.0
    s = f / (2.0 + f)
    z = s * s
    return (exponent * LN2 + f) - (s * (f - z * _horner(LOG, z)) - exponent * LN2_LOW)


def hypot(x: float, y: float) -> float:
    """Return the length of (x, y); accurate for lengths from 1e-150 to 1e150."""
    return sqrt(x * x + y * y)


def square(x: float) -> float:
    """Return x^2."""
    return x * x


def fourth_root(x: float) -> float:
    """Return x^(1/4)."""
    return sqrt(sqrt(x))


def _horner(coefficients: tuple[float, ...], x: float) -> float:
    value = 0.0
    for coefficient in coefficients:
        value = value * x + coefficient
    return value


def _shifted_sin(x: float, quadrant: int) -> float:
    """Return sin(x + quadrant pi/2). The reduced argument is x + low, about pi/4 at most."""
    low = 0.0
    if not fabs(x) <= 0.5 * HALF_PI:
        if isnan(x):
            return x
        if isinf(x):
            raise ValueError("math domain error")
        if fabs(x) > ANGLE_MAX:
            x = fmod(x, 4.0 * HALF_PI)
        count = int(x / HALF_PI + copysign(0.5, x))
        for part in HALF_PI_PARTS:
            step = count * part
            rest = x - step
            low += (x - rest) - step
            x = rest
        quadrant += count
    z = x * x
    if quadrant & 1:
        value = 1.0 - (0.5 * z - (z * z * _horner(COS, z) - x * low))
    else:
        value = x + (x * z * _horner(SIN, z) + low * (1.0 - 0.5 * z))
    return -value if quadrant & 2 else value


def _atan(t: float) -> tuple[float, float]:
    """Return two terms that add up to atan(t), for t from 0 to 1."""
    high = low = 0.0
    if t >= ATAN_DIRECT_MAX:
        eighths = int(8.0 * t + 0.5)
        high, low = ATAN_EIGHTHS[eighths - 2]
        centre = 0.125 * eighths
        t = (t - centre) / (1.0 + t * centre)
    z = t * t
    return high, t + (t * z * _horner(ATAN, z) + low)


def _reduced_exp(x: float) -> tuple[int, float, float]:
    """Return k, high and low with e^x = 2^k (1 + high + low).

    k is rounded towards 0, so that the terms of `expm1` do not cancel.
    """
    exponent = int(x / LN2)
    high, correction = x - exponent * LN2, exponent * LN2_LOW
    r = high - correction
    return exponent, high, r * r * _horner(EXP, r) - correction
