"""Words and units for an axis that shows a measure or a scenario key."""

from typing import NamedTuple

from matplotlib.axis import Axis
from matplotlib.ticker import FuncFormatter

from decmesh.metrics.measures.names import measure_of
from decmesh.metrics.measures.table import MEASURES
from decmesh.metrics.posture.indices import split_side
from decmesh.scenario.key_units import SHARES, USER_TABLES
from decmesh.scenario.requirements import FRACTIONS

PERCENT = "%"
UNITS = {
    "s": "s", "ms": "ms", "us": "µs", "ticks": "ticks", "hz": "Hz", "mhz": "MHz", "ppm": "ppm",
    "per_s": "1/s", "bit_s": "bit/s", "kbit_s": "kbit/s", "mbit_s": "Mbit/s",
    "deg": "°", "deg_s": "°/s", "deg_s2": "°/s²", "rad": "rad", "rad_s": "rad/s",
    "m": "m", "cm": "cm", "mm": "mm", "m_s": "m/s", "m_s2": "m/s²", "kg": "kg", "kg_m2": "kg m²",
    "n": "N", "n_s": "N s", "n_m": "N/m", "n_s_m": "N s/m", "nm": "N m", "nm_s": "N m/s",
    "nm_rad": "N m/rad", "nm_s_rad": "N m s/rad", "deg_nm": "°/(N m)",
}  # fmt: skip
"""The symbol of the unit that ends the name of a key."""
UNITS |= {f"{suffix}_per_sqrt_hz": f"{symbol}/√Hz" for suffix, symbol in UNITS.items()}
ACRONYMS = frozenset({"mcu", "imu", "com"})


class AxisLabel(NamedTuple):
    """The name of a quantity, and the unit in which an axis shows it."""

    words: str
    unit: str = ""

    def __str__(self) -> str:
        return f"{self.words} ({self.unit})" if self.unit else self.words

    def number(self, value: float) -> str:
        """Format a value in the unit of the label."""
        return f"{100.0 * value if self.unit == PERCENT else value:.10g}"

    def format_ticks(self, axis: Axis) -> None:
        """Write an axis's numbers in full, and in the unit of the label."""
        axis.set_major_formatter(FuncFormatter(lambda value, _: self.number(round(value, 14))))


def measure_label(name: str) -> AxisLabel:
    """Return the label of a measure. A fraction is shown in percent."""
    entry, (side, planar) = measure_of(name), split_side(name)
    is_of_leg = side is not None and planar in MEASURES
    words = f"{entry.label}, {side} leg" if is_of_leg else entry.label
    return AxisLabel(words, PERCENT if planar in FRACTIONS else entry.unit)


def key_label(key: str) -> AxisLabel:
    """Return e.g. `Election period (s)`. A user's parameter keeps its name: its unit is unknown."""
    *tables, name = key.split(".")
    if not USER_TABLES.isdisjoint(tables):
        return AxisLabel(key)
    suffix = max((each for each in UNITS if name.endswith(f"_{each}")), key=len, default="")
    words = [*(table for table in tables if table != "*"), *name.removesuffix(suffix).split("_")]
    text = " ".join(word.upper() if word in ACRONYMS else word for word in words if word)
    unit = PERCENT if name in SHARES else UNITS.get(suffix, "")
    return AxisLabel(text[:1].upper() + text[1:], unit)
