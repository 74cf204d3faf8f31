"""The gains of the sideways balance that `check` and `tune` try on a robot that needs others."""

from collections.abc import Callable, Collection, Sequence

from decmesh.prediction.loop.parts import with_parts
from decmesh.tuning.gains import Gain, Kind, Values
from decmesh.tuning.sideways import SidewaysTest
from protocol.robot.biped import SIDEWAYS_GAIN, SIDEWAYS_KD_S
from protocol.robot.scenario import Scenario

FACTORS = ((1.0, 1.0), (2.0, 2.0), (1.0, 0.4), (2.0, 1.0), (0.5, 0.2), (1.0, 2.0), (4.0, 3.0))
"""Factors on the default gain and damping, in the order in which they are tried."""
TRIED: dict[Kind, list[float]] = {
    "gain": [round(SIDEWAYS_GAIN * factor, 6) for factor, _ in FACTORS],
    "damping": [round(SIDEWAYS_KD_S * factor, 6) for _, factor in FACTORS],
}
KEYS: dict[Kind, str] = {"gain": "sideways_gain", "damping": "sideways_kd_s"}


def body_gains(scenario: Scenario, kinds: Collection[Kind]) -> list[Gain]:
    """List the gains of these kinds in `[body]`. A robot that measures no roll has none."""
    body = scenario.body
    return [
        Gain(None, "body", kind, key, getattr(body, key), min(TRIED[kind]), max(TRIED[kind]))
        for kind, key in KEYS.items()
        if scenario.measures_roll and kind in kinds
    ]


def candidates(gains: Sequence[Gain]) -> list[Values]:
    """Return the current values, followed by the others to try."""
    columns = ([gain.start, *TRIED[gain.kind]] for gain in gains)
    return list(dict.fromkeys(zip(*columns, strict=True)))


def stabilising_values(gains: Sequence[Gain], resolve: Callable[[Values], Scenario]) -> Values:
    """Return the first candidate that is stable with its own and with typical parts.

    Failing that, return the first that is stable with its own, then the first that passes the
    filter and stays undecided, or else the current values.
    """
    stable = undecided = None
    for values in candidates(gains):
        own = SidewaysTest(scenario := resolve(values))
        if own.is_confirmed:
            typical = with_parts(scenario, "typical")
            if typical == scenario or SidewaysTest(typical).is_confirmed:
                return values
            stable = stable or values
        elif own.passes_filter and own.verdict.stable is None:
            undecided = undecided or values
    return stable or undecided or tuple(gain.start for gain in gains)
