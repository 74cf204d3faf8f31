"""Rates in per cent, without the sign. Only 0 and 1 appear as 0.0 and 100.0."""

from decimal import ROUND_CEILING, Context, Decimal

DECIMALS_MAX = 3
POSITIONAL_MIN = 0.001
"""Smaller percentages get an exponent."""
PERCENT_MIN = 1e-99


def percent(fraction: float) -> str:
    """Format a rate with one decimal, a small one with two significant digits."""
    if 0.0 < (rounded := float(f"{100.0 * fraction:.2g}")) < 1.0:
        return f"{rounded:#.2g}" if rounded >= POSITIONAL_MIN else f"{Decimal(rounded):.1e}"
    for decimals in range(1, DECIMALS_MAX + 1):
        text = f"{100.0 * fraction:.{decimals}f}"
        if fraction == 1.0 or float(text) < 100.0:  # noqa: PLR2004 - per cent
            return text
    return f">{100.0 - 10.0**-DECIMALS_MAX:g}"


def probability_percent(probability: float, *, round_up: bool = False) -> str:
    """Format a probability that is not 0, even if it has underflowed. A bound is rounded up."""
    if 100.0 * probability < PERCENT_MIN:
        return f"<{PERCENT_MIN:g}"
    if round_up:
        ceiling = Context(prec=2, rounding=ROUND_CEILING).create_decimal(f"{probability:.12g}")
        return percent(float(ceiling)).removesuffix(".0")
    return percent(probability)
