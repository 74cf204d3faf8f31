"""Notes on stimulus files whose effect may surprise."""

from collections.abc import Iterator
from math import degrees

from protocol.robot.events import Tilt, Translation, Wrench
from protocol.robot.scenario import Scenario
from protocol.robot.stimuli import AbsolutePoints, Points

NEGLIGIBLE = 0.01
"""An offset below this share of the range is measurement noise."""


def stimulus_notes(scenario: Scenario) -> Iterator[str]:
    """Yield the notes on offset support motions and unscaled force files."""
    for event in scenario.events:
        command, at = event.command, f"at {event.tick * scenario.run.tick_s:g} s"
        if isinstance(command, Wrench) and isinstance(command.stimulus, AbsolutePoints):
            yield from (f"wrench {at}: {line}" for line in _force_notes(command, command.stimulus))
        if not (isinstance(command, Tilt | Translation) and isinstance(command.stimulus, Points)):
            continue
        first = command.stimulus.values[0]
        if abs(first) > NEGLIGIBLE:
            kind, start = (
                ("tilt", f"{degrees(command.size_rad * first):.4g}°")
                if isinstance(command, Tilt)
                else ("translation", f"{command.size_m * first:.4g} m")
            )
            yield (
                f"{kind} {at}: the file starts at {start}, but the support cannot jump, so it moves"
                " relative to that first sample; for absolute positions, start the file at 0"
            )


def _force_notes(wrench: Wrench, samples: AbsolutePoints) -> Iterator[str]:
    factors = {"forward_n": wrench.forward_n, "up_n": wrench.up_n, "moment_nm": wrench.moment_nm}
    key = max(factors, key=lambda name: abs(factors[name]))
    factor, unit = factors[key], "N m" if key == "moment_nm" else "N"
    low, high, last = min(samples.values), max(samples.values), samples.values[-1]
    if high - low not in (0.0, 1.0):
        lowest, highest = sorted((low * factor + 0.0, high * factor + 0.0))
        yield (
            f"the file's values multiply {key} = {factor:g}, giving {lowest:.4g} to {highest:.4g}"
            f" {unit}; set stimulus.normalise = true to scale them to a range of 1"
        )
    if abs(last) > NEGLIGIBLE * max(high, -low):
        yield f"{last * factor:.4g} {unit} remain after the file ends; end it with 0 to release"
