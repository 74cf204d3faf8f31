"""What moves the support of a scenario, and how it is changed: stimulus, amplitude and cycles.

A frequency response needs a stimulus that repeats itself: the first event of the scenario that
tilts or translates the support in a pseudorandom ternary sequence (PRTS) or in sines.
"""

from collections.abc import Sequence
from math import degrees
from typing import NamedTuple

import numpy as np

from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.load import load
from decmesh.scenario.reading import tree_of
from decmesh.scenario.ticks import whole_ticks
from decmesh.studies.posture.cycles import STATE_S, StimulusCycle, cycle_of
from decmesh.studies.posture.frequency_response import Band
from decmesh.tabular.columns import Floats
from protocol.robot.events import Tilt, Translation
from protocol.robot.scenario import Scenario, ScenarioError
from protocol.robot.stimuli import Prts, Sines, Stimulus

TILT, TRANSLATION = "tilt", "translation"
UNITS = {TILT: "deg", TRANSLATION: "cm"}
SIZE_KEYS = {TILT: "peak_to_peak_deg", TRANSLATION: "peak_to_peak_m"}
CM = 0.01
FADE_S = 1.0
NO_MOTION = "no event tilts or translates the support; add one as in the scenario 'tilt'"


class AskedMotion(NamedTuple):
    """How a support is to move, where not as its scenario says."""

    cycles: int
    amplitude: float | None = None
    """Peak to peak, in the motion's unit."""
    sines_hz: tuple[float, ...] = ()
    """In place of the scenario's stimulus, whatever that is."""


class SupportMotion(NamedTuple):
    """The event that moves a support."""

    axis: str
    """`TILT` or `TRANSLATION`."""
    begins_tick: int
    size: float
    """Peak to peak, in `unit`."""
    stimulus: Stimulus

    @property
    def unit(self) -> str:
        """Degrees of a tilt, centimetres of a translation."""
        return UNITS[self.axis]

    def of(self, run: Trajectory) -> Floats:
        """Where the support is at each state of a run, in `unit`, (T + 1,)."""
        assert run.support is not None, "its event came"
        if self.axis == TILT:
            return np.degrees(run.support[:, 0])
        translation_m: Floats = run.support[:, 2]
        return translation_m / CM


class Excitation(NamedTuple):
    """A stimulus that moves a support over and over."""

    motion: SupportMotion
    cycle: StimulusCycle
    tick_s: float

    @property
    def first_tick(self) -> int:
        """Of the first cycle."""
        return self.motion.begins_tick + round(self.cycle.after_s / self.tick_s)

    @property
    def ticks_per_cycle(self) -> int:
        """Of the plant."""
        return round(self.cycle.duration_s / self.tick_s)

    @property
    def bands(self) -> Sequence[Band]:
        """Harmonics of a cycle that belong together."""
        return self.cycle.bands

    @property
    def compares_with_humans(self) -> bool:
        """Whether it is a tilt whose bands are those that humans were measured in."""
        stimulus = self.motion.stimulus
        prts = isinstance(stimulus, Prts) and stimulus.state_s == STATE_S
        return prts and self.motion.axis == TILT


def excitation(scenario: Scenario) -> Excitation:
    """Find what moves the support. Raises `ScenarioError` if nothing does that repeats itself."""
    motion = support_motion(scenario, Prts, Sines)
    if motion is None:
        raise ScenarioError(
            f"{scenario.name}: no event tilts or translates the support with a PRTS or sines, "
            "which a frequency response needs; add one as in the scenario 'tilt'"
        )
    assert isinstance(motion.stimulus, Prts | Sines)
    try:
        cycle = cycle_of(motion.stimulus, scenario.run.tick_s)
    except ValueError as error:
        raise ScenarioError(f"{scenario.name}: {error}") from error
    return Excitation(motion, cycle, scenario.run.tick_s)


def support_motion(scenario: Scenario, *kinds: type[Stimulus]) -> SupportMotion | None:
    """Find the first event that moves the support by such a stimulus, or by any."""
    for event in scenario.events:
        command = event.command
        if not isinstance(command, Tilt | Translation):
            continue
        if kinds and not isinstance(command.stimulus, kinds):
            continue
        if isinstance(command, Tilt):
            return SupportMotion(TILT, event.tick, degrees(command.size_rad), command.stimulus)
        return SupportMotion(TRANSLATION, event.tick, command.size_m / CM, command.stimulus)
    return None


def settings_of(source: str, settings: Sequence[str], asked: AskedMotion) -> list[str]:
    """Add to the settings of a scenario those that move its support as is asked for.

    Raises `ScenarioError`.
    """
    scenario = load(source, list(settings))
    motion, tick_s = support_motion(scenario), scenario.run.tick_s
    if motion is None:
        raise ScenarioError(f"{scenario.name}: {NO_MOTION}")
    if asked.sines_hz:
        key = event_key(source, settings, motion, tick_s)
        settings = [*settings, f"{key}.stimulus={_sines(asked.sines_hz)}"]
        scenario = load(source, list(settings))
    found = excitation(scenario)
    key = event_key(source, settings, found.motion, tick_s)
    steady_s = asked.cycles * found.cycle.duration_s
    if isinstance(found.motion.stimulus, Prts):
        length = f"{key}.stimulus.cycles={asked.cycles}"
    else:
        length = f"{key}.stimulus.length_s={steady_s + 2.0 * found.cycle.after_s:g}"
    ends = f"run.duration_s={found.first_tick * tick_s + steady_s:g}"
    return [*settings, length, ends, *amplitude_settings(key, found.motion, asked.amplitude)]


def amplitude_settings(key: str, motion: SupportMotion, amplitude: float | None) -> list[str]:
    """What `--set` makes an event as large as is asked for, in `unit`; nothing for None."""
    if amplitude is None:
        return []
    size = amplitude if motion.axis == TILT else CM * amplitude
    return [f"{key}.{SIZE_KEYS[motion.axis]}={size:g}"]


def _sines(frequencies_hz: Sequence[float]) -> str:
    """A stimulus as a scenario's file has it; its length is for later."""
    listed = ", ".join(f"{hz:g}" for hz in frequencies_hz)
    return f'{{kind = "sines", frequencies_hz = [{listed}], length_s = 2.0, fade_s = {FADE_S}}}'


def event_key(source: str, settings: Sequence[str], motion: SupportMotion, tick_s: float) -> str:
    """Where the event of a motion stands in its scenario, as `event.0`."""
    events = tree_of(source, settings)["event"]
    begins = motion.axis, motion.begins_tick
    at = [(event["do"], whole_ticks(event["at_s"] * 1e3, tick_s * 1e3)) for event in events]
    return f"event.{at.index(begins)}"
