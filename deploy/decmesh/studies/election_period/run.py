"""Measure Table II's indices and the energy as functions of the election period T_e.

The paper does not give T_e. The same scenario is run in-process with each T_e and, for comparison,
once without elections. That is the original controller, in which all joints move.

This is an ordinary study (`decmesh.studies.study`) with its own table and figure.
"""

from collections.abc import Sequence
from functools import partial
from math import floor, log10

from decmesh.scenario.load import load
from decmesh.scenario.ticks import whole_ticks
from decmesh.studies.all_errors import load_all
from decmesh.studies.study.design import Point
from decmesh.studies.study.task import Row
from protocol.process.durations import seconds
from protocol.process.shares import check_units
from protocol.robot.scenario import ScenarioError

SCENARIO = "paper"
PERIOD = "election.period_s"
STEPS = (1, 1.1, 1.2, 1.4, 1.6, 1.8, 2, 2.2, 2.5, 2.8, 3.2, 3.6, 4, 4.5, 5, 5.6, 6.3, 7, 8, 9)
"""Twenty short numbers per decade, roughly evenly spaced on a logarithmic scale."""
VALUES_MAX = 200


def periods_s(text: str, *, tick_s: float) -> list[float]:
    """Parse a list such as `0.05,0.1,0.2`, whose items can be ranges such as `0.02:1`.

    A range gives both ends and the `STEPS` between them that are whole numbers of ticks. Raises
    ValueError with a message for the user.
    """
    check_units(text, seconds)
    return sorted({value for item in text.split(",") for value in _item_periods_s(item, tick_s)})


def _item_periods_s(text: str, tick_s: float) -> list[float]:
    first, colon, last = text.partition(":")
    if not colon:
        return [_seconds(text)]
    low, high = _seconds(first), _seconds(last)
    if not low < high:
        raise ValueError(f"invalid range {text!r}; give the shorter time first, e.g. 0.02:1")
    decades = range(floor(log10(low)), floor(log10(high)) + 1)
    steps = [float(f"{step}e{decade}") for decade in decades for step in STEPS]
    whole = [value for value in steps if low < value < high and _is_whole(value, tick_s)]
    return [low, *whole, high]


def points(values_s: Sequence[float], settings: Sequence[str]) -> list[Point]:
    """Return the run without elections and one run per T_e.

    Raises `ScenarioError` with all validation errors.
    """
    if len(values_s) > VALUES_MAX:
        raise ScenarioError(
            f"{len(values_s)} values of T_e are too many; give at most {VALUES_MAX}"
        )
    runs = [{"election.enabled": "false"}, *({PERIOD: str(value_s)} for value_s in values_s)]
    options = ([*settings, *(f"{key}={value}" for key, value in run.items())] for run in runs)
    load_all(partial(load, SCENARIO), options)
    return runs


def variables(rows: Sequence[Row]) -> list[str]:
    """Return the names of the controlled variables that the rows have indices for."""
    suffix = "_overshoot_deg"
    names = dict.fromkeys(name for row in rows for name in row if name.endswith(suffix))
    return [name.removesuffix(suffix) for name in names]


def _seconds(item: str) -> float:
    try:
        value = seconds(item)
    except ValueError:
        value = 0.0
    if value <= 0.0:
        raise ValueError(
            f"invalid period {item.strip()!r}; expected a positive number of seconds, e.g. 0.1"
        )
    return value


def _is_whole(period_s: float, tick_s: float) -> bool:
    return whole_ticks(period_s * 1e3, tick_s * 1e3) is not None
