"""Measuring what T_e decides: Table II's indices and the energy over the election period.

The paper does not print T_e. Here the same run is played in the twin with one T_e after another,
and once without elections (the original controller, where all boards move), for comparison.

It is a study like any other (`decmesh.studies.study`), with a table and a figure of its own.
"""

from collections.abc import Sequence
from math import floor, log10

from decmesh.scenario.load import load
from decmesh.scenario.ticks import whole_ticks
from decmesh.studies.study.design import Point
from decmesh.studies.study.run import Row
from protocol.robot.scenario import ScenarioError

SCENARIO = "paper"
PERIOD = "election.period_s"
STEPS = (1, 1.1, 1.2, 1.4, 1.6, 1.8, 2, 2.2, 2.5, 2.8, 3.2, 3.6, 4, 4.5, 5, 5.6, 6.3, 7, 8, 9)
"""Twenty to a decade, about as far apart on a logarithmic scale, with few digits."""
VALUES_MAX = 200


def periods_s(text: str, *, tick_s: float) -> list[float]:
    """Read `0.05,0.1,0.2`, or `0.02:1` for both ends and the `STEPS` of whole ticks between them.

    Raises ValueError, with a line for the user.
    """
    first, colon, last = text.partition(":")
    if not colon:
        return sorted({_seconds(word) for word in text.split(",")})
    low, high = _seconds(first), _seconds(last)
    if not low < high:
        raise ValueError(f"invalid range {text!r}; give the shorter time first, e.g. 0.02:1")
    decades = range(floor(log10(low)), floor(log10(high)) + 1)
    steps = [float(f"{step}e{decade}") for decade in decades for step in STEPS]
    whole = [value for value in steps if low < value < high and _is_whole(value, tick_s)]
    return [low, *whole, high]


def points(values_s: Sequence[float], settings: Sequence[str]) -> list[Point]:
    """The run without elections, and one for each T_e. Raises `ScenarioError` with all mistakes."""
    if len(values_s) > VALUES_MAX:
        raise ScenarioError(
            f"{len(values_s)} values of T_e are too many; give at most {VALUES_MAX}"
        )
    found = [{"election.enabled": "false"}, *({PERIOD: str(value_s)} for value_s in values_s)]
    complaints: dict[str, None] = {}
    for point in found:
        try:
            load(SCENARIO, [*settings, *(f"{key}={value}" for key, value in point.items())])
        except ScenarioError as error:
            complaints |= dict.fromkeys(str(error).splitlines())
    if complaints:
        raise ScenarioError("\n".join(complaints))
    return found


def variables(rows: Sequence[Row]) -> list[str]:
    """Names of the controlled variables that runs were measured by."""
    ending = "_overshoot_deg"
    names = dict.fromkeys(name for row in rows for name in row if name.endswith(ending))
    return [name.removesuffix(ending) for name in names]


def _seconds(word: str) -> float:
    try:
        value = float(word)
    except ValueError:
        value = 0.0
    if not 0.0 < value < float("inf"):
        raise ValueError(
            f"invalid period {word.strip()!r}; expected a positive number of seconds, e.g. 0.1"
        )
    return value


def _is_whole(period_s: float, tick_s: float) -> bool:
    return whole_ticks(period_s * 1e3, tick_s * 1e3) is not None
