"""Find the event that moves a scenario's support, and change its stimulus, amplitude and cycles.

A frequency response needs a periodic stimulus. It uses the first event that tilts or translates the
support with a pseudorandom ternary sequence (PRTS) or with sines.
"""

from collections.abc import Sequence
from math import degrees
from typing import NamedTuple

import numpy as np

from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.load import load
from decmesh.scenario.reading import tree_of
from decmesh.scenario.ticks import whole_ticks
from decmesh.studies.planar_only import planar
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


class MotionRequest(NamedTuple):
    """Requested changes to the support motion of a scenario."""

    cycles: int
    amplitude: float | None = None
    """Peak-to-peak amplitude in the motion's unit, or None to keep the scenario's."""
    sines_hz: tuple[float, ...] = ()
    """Frequencies of sines that replace the scenario's stimulus."""


class SupportMotion(NamedTuple):
    """The event that moves a support."""

    axis: str
    """`TILT` or `TRANSLATION`."""
    start_tick: int
    size: float
    """Peak-to-peak amplitude, in `unit`."""
    stimulus: Stimulus

    @property
    def unit(self) -> str:
        """The unit of the motion: degrees for a tilt, centimetres for a translation."""
        return UNITS[self.axis]

    def positions(self, run: Trajectory) -> Floats:
        """Return the support's position in each state of a run, in `unit`, (T + 1,)."""
        assert run.support is not None, "its event came"
        if self.axis == TILT:
            return np.degrees(run.support[:, 0])
        translation_m: Floats = run.support[:, 2]
        return translation_m / CM


class Excitation(NamedTuple):
    """A periodic stimulus that moves a support."""

    motion: SupportMotion
    cycle: StimulusCycle
    tick_s: float

    @property
    def first_tick(self) -> int:
        """The tick in which the first cycle starts."""
        return self.motion.start_tick + round(self.cycle.fade_in_s / self.tick_s)

    @property
    def ticks_per_cycle(self) -> int:
        """The length of a cycle in plant ticks."""
        return round(self.cycle.duration_s / self.tick_s)

    @property
    def bands(self) -> Sequence[Band]:
        """The harmonics of a cycle, grouped into bands."""
        return self.cycle.bands

    @property
    def compares_with_humans(self) -> bool:
        """Whether it is a tilt with the frequency bands in which humans were measured."""
        stimulus = self.motion.stimulus
        prts = isinstance(stimulus, Prts) and stimulus.state_s == STATE_S
        return prts and self.motion.axis == TILT


def excitation(scenario: Scenario) -> Excitation:
    """Find the periodic stimulus of the support. Raises `ScenarioError` if there is none."""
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
    """Find the first event that moves the support, with one of `kinds` if any are given."""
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


def settings_of(source: str, settings: Sequence[str], request: MotionRequest) -> list[str]:
    """Return `settings` followed by the settings that produce the requested motion.

    Raises `ScenarioError`.
    """
    scenario = planar(load(source, list(settings)), "a posture study")
    motion, tick_s = support_motion(scenario), scenario.run.tick_s
    if motion is None:
        raise ScenarioError(f"{scenario.name}: {NO_MOTION}")
    if request.sines_hz:
        key = event_key(source, settings, motion, tick_s)
        settings = [*settings, f"{key}.stimulus={_sines(request.sines_hz)}"]
        scenario = load(source, list(settings))
    periodic = excitation(scenario)
    key = event_key(source, settings, periodic.motion, tick_s)
    steady_s = request.cycles * periodic.cycle.duration_s
    if isinstance(periodic.motion.stimulus, Prts):
        length = f"{key}.stimulus.cycles={request.cycles}"
    else:
        length = f"{key}.stimulus.length_s={steady_s + 2.0 * periodic.cycle.fade_in_s:g}"
    duration = f"run.duration_s={periodic.first_tick * tick_s + steady_s:g}"
    return [
        *settings,
        length,
        duration,
        *amplitude_settings(key, periodic.motion, request.amplitude),
    ]


def amplitude_settings(key: str, motion: SupportMotion, amplitude: float | None) -> list[str]:
    """Return the `--set` option for an event's amplitude in `unit`, or no option for None."""
    if amplitude is None:
        return []
    size = amplitude if motion.axis == TILT else CM * amplitude
    return [f"{key}.{SIZE_KEYS[motion.axis]}={size:g}"]


def _sines(frequencies_hz: Sequence[float]) -> str:
    """Return a sines stimulus as a TOML inline table, with a placeholder length."""
    listed = ", ".join(f"{hz:g}" for hz in frequencies_hz)
    return f'{{kind = "sines", frequencies_hz = [{listed}], length_s = 2.0, fade_s = {FADE_S}}}'


def event_key(source: str, settings: Sequence[str], motion: SupportMotion, tick_s: float) -> str:
    """Return the scenario key of a motion's event, such as `event.0`."""
    events = tree_of(source, settings)["event"]
    start = motion.axis, motion.start_tick
    starts = [(event["do"], whole_ticks(event["at_s"] * 1e3, tick_s * 1e3)) for event in events]
    return f"event.{starts.index(start)}"
