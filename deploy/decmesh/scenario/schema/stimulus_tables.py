"""Scenario tables for stimuli, and their conversion to a waveform and an amplitude.

    stimulus = { kind = "prts", states = 80, cycles = 3 }

The amplitude is a key of the event, not of the stimulus, because its unit depends on the event:
`peak_to_peak_deg` and `velocity_deg_s` for a tilt, `peak_to_peak_m` and `velocity_m_s` for a
translation.
"""

from collections.abc import Sequence
from math import degrees, inf, pi
from pathlib import Path
from typing import Annotated, Literal, NamedTuple, assert_never

from pydantic import BaseModel, ConfigDict, Field

from decmesh.scenario.stimulus_file import SampledColumn, read_column
from decmesh.scenario.ticks import ResolutionError
from protocol.robot.events import FORCE_N_MAX, TILT_RAD_MAX, TRANSLATION_M_MAX
from protocol.robot.stimuli import (
    RISE_S,
    VALUE_MAX,
    AbsolutePoints,
    Points,
    Prts,
    RaisedCosine,
    Ramp,
    Sines,
    Stimulus,
)

PositiveSeconds = Annotated[float, Field(ge=0.001, le=100_000)]
HoldSeconds = Annotated[float, Field(ge=0, le=100_000)]
Seed = Annotated[int, Field(ge=0, lt=2**31)]


class StimulusTable(BaseModel):
    """A waveform over time."""

    model_config = ConfigDict(extra="forbid", strict=True, frozen=True, defer_build=True)


class PrtsTable(StimulusTable):
    """A pseudo-random ternary sequence (PRTS) of velocities. Set the amplitude or the velocity.

    COMTEST uses 80 states; Peterka (2002) uses 242.
    """

    kind: Literal["prts"]
    states: Literal[80, 242] = 80
    """Number of states per period."""
    state_s: Annotated[float, Field(ge=0.01, le=1000)] = 0.25
    """Duration of each state. COMTEST halves it for translations."""
    cycles: Annotated[int, Field(ge=1, le=10_000)] = 1
    """Number of periods."""
    rise_s: PositiveSeconds = RISE_S
    """Rise time of each velocity step, at constant acceleration."""
    seed: Seed = 0
    """Offset into the published sequence, in states."""


class RaisedCosineTable(StimulusTable):
    """A movement with a raised-cosine velocity profile. Set `out_s` or the velocity."""

    kind: Literal["raised-cosine"]
    out_s: PositiveSeconds | None = None
    """Duration of the outward movement. Default: derived from the peak velocity."""
    hold_s: HoldSeconds | None = None
    """Hold time before the return movement. Default: no return."""


class RampTable(StimulusTable):
    """A movement at constant velocity. Set `out_s` or the velocity."""

    kind: Literal["ramp"]
    out_s: PositiveSeconds | None = None
    """Duration of the outward movement minus one rise time. Default: derived from the velocity."""
    rise_s: PositiveSeconds = RISE_S
    """Rise time of each velocity step, at constant acceleration."""
    hold_s: HoldSeconds | None = None
    """Hold time before the return movement. Default: no return."""


class SinesTable(StimulusTable):
    """A sum of sines, faded in and out. Set the amplitude or velocity; it applies to each sine."""

    kind: Literal["sines"]
    frequencies_hz: Annotated[list[Annotated[float, Field(gt=0, le=1000)]], Field(min_length=1)]
    """Frequencies of the sines."""
    weights: list[Annotated[float, Field(ge=-1000, le=1000)]] = []
    """Amplitude factor for each frequency. Default: 1 for all."""
    length_s: PositiveSeconds
    """Total duration, including fade-in and fade-out."""
    fade_s: PositiveSeconds = 1.0
    """Duration of the fade-in and of the fade-out."""
    seed: Seed = 0
    """Seed for the phases; 0 sets all phases to zero."""


class FileTable(StimulusTable):
    """Samples from a table with a header row and an evenly spaced `time_s` or `time_ms` column."""

    kind: Literal["file"]
    file: Annotated[str, Field(min_length=1, max_length=4096)]
    """Path relative to the scenario, a scenario that it extends, or the working directory."""
    column: str = ""
    """Name of the column to read. Default: the second column, or the only suitable one.

    The name must end in its unit (`_deg`, `_rad`, `_m`, `_cm` or `_mm`), except for a wrench.
    """
    normalise: bool = False
    """For a wrench: divide the values by their range. By default they apply as written."""


AnyStimulus = Annotated[
    PrtsTable | RaisedCosineTable | RampTable | SinesTable | FileTable,
    Field(discriminator="kind"),
]


SIZE_MAX = {"rad": TILT_RAD_MAX, "m": TRANSLATION_M_MAX, "": inf}
"""The largest peak-to-peak amplitude, by its unit."""


class Amplitude(NamedTuple):
    """The requested amplitude of a stimulus in SI units; None where it is not specified."""

    peak_to_peak: float | None
    velocity: float | None
    force: float = 1.0
    """For a wrench: the largest force or moment that the stimulus multiplies."""
    peak_to_peak_key: str = "peak_to_peak"
    velocity_key: str = "velocity"
    """The keys or options by which errors name the first two values."""


class SizedStimulus(NamedTuple):
    """A resolved waveform and the amplitude that multiplies it."""

    size: float
    stimulus: Stimulus


def resolve_stimulus(
    table: AnyStimulus, amplitude: Amplitude, *, unit: str, folders: Sequence[Path]
) -> SizedStimulus:
    """Resolve a stimulus. `unit` is the SI unit of a file's values: "rad", "m" or "".

    Raises `ResolutionError`.
    """
    try:
        sized = _resolve_stimulus(table, amplitude, unit=unit, folders=folders)
    except ResolutionError:
        raise
    except ValueError as error:  # The stimulus rejected conflicting parameters.
        raise ResolutionError(f"stimulus: {error}") from error
    if amplitude.peak_to_peak is None and abs(sized.size) > SIZE_MAX[unit]:
        factor, symbol = (degrees(1.0), "°") if unit == "rad" else (1.0, " m")
        raise ResolutionError(
            f"{amplitude.velocity_key}: gives {factor * abs(sized.size):.4g}{symbol} peak to peak,"
            f" above the limit of {factor * SIZE_MAX[unit]:.3g}{symbol}; lower it"
        )
    return sized


def _resolve_stimulus(
    table: AnyStimulus, amplitude: Amplitude, *, unit: str, folders: Sequence[Path]
) -> SizedStimulus:
    match table:
        case PrtsTable():
            prts = Prts(table.states, table.state_s, table.cycles, table.rise_s, table.seed)
            return SizedStimulus(_peak_to_peak(amplitude, 1.0 / prts.speed_per_s), prts)
        case RaisedCosineTable():
            size = _required_amplitude(amplitude)
            out_s = _time_s(table.out_s, amplitude, 2.0 * abs(size))
            return SizedStimulus(size, RaisedCosine(out_s, table.hold_s))
        case RampTable():
            size = _required_amplitude(amplitude)
            ramp_s = _time_s(table.out_s, amplitude, abs(size))
            return SizedStimulus(size, Ramp(ramp_s, table.rise_s, table.hold_s))
        case SinesTable():
            return _sines(table, amplitude)
        case FileTable():
            if amplitude.velocity is not None:
                raise ResolutionError(
                    f"{amplitude.velocity_key}: does not apply to a file stimulus; scale it with"
                    " the peak-to-peak amplitude"
                )
            if unit and table.normalise:
                raise ResolutionError(
                    "stimulus.normalise: applies only to a wrench; set the peak-to-peak amplitude"
                )
            column = read_column(table.file, table.column, unit=unit, folders=folders)
            if unit:
                return _motion(column, amplitude, SIZE_MAX[unit])
            return SizedStimulus(1.0, _force(column, amplitude.force, normalise=table.normalise))
        case _:
            assert_never(table)


def _motion(column: SampledColumn, amplitude: Amplitude, size_max: float) -> SizedStimulus:
    extent, values = _normalised(column)
    if amplitude.peak_to_peak is None and extent > size_max:
        raise ResolutionError(
            f"stimulus.file: {column.origin} spans {extent / column.factor:g}, above the limit of"
            f" {size_max / column.factor:.4g}; check its unit, or set the peak-to-peak amplitude"
        )
    size = extent if amplitude.peak_to_peak is None else _required_amplitude(amplitude)
    return SizedStimulus(size, Points(column.interval_s, values))


def _force(column: SampledColumn, force: float, *, normalise: bool) -> Points:
    values = _normalised(column)[1] if normalise else tuple(column.values)
    if values[0] == 0.0 and (normalise or max(values) - min(values) == 1.0):
        return Points(column.interval_s, values)  # The digest depends on this form.
    peak = max(map(abs, values))
    if not 0.0 < peak <= min(FORCE_N_MAX / force, VALUE_MAX):
        raise ResolutionError(
            f"stimulus.file: {column.origin} reaches {peak:g}, which is multiplied by {force:g};"
            f" the product must be above 0 and at most {FORCE_N_MAX:g}. For values in N or N m, set"
            " the force or moment to 1; for a waveform, set stimulus.normalise = true"
        )
    return AbsolutePoints(column.interval_s, values)


def _normalised(column: SampledColumn) -> tuple[float, tuple[float, ...]]:
    """Return the range of a column, and its values divided by it."""
    extent = max(column.values) - min(column.values)
    if max(map(abs, column.values)) >= VALUE_MAX * extent:
        raise ResolutionError(f"stimulus.file: {column.origin} is constant; a stimulus must vary")
    return extent, tuple(value / extent for value in column.values)


def _sines(table: SinesTable, amplitude: Amplitude) -> SizedStimulus:
    """Resolve a sum of sines. With a common velocity, the amplitudes fall with frequency."""
    first, frequencies = table.frequencies_hz[0], tuple(table.frequencies_hz)
    size = _peak_to_peak(amplitude, 1.0 / (pi * first))
    weights = tuple(table.weights)
    if amplitude.velocity is not None:
        factors = weights or (1.0,) * len(frequencies)
        if len(factors) == len(frequencies):
            pairs = zip(factors, frequencies, strict=True)
            weights = tuple(factor * first / frequency for factor, frequency in pairs)
    return SizedStimulus(
        size, Sines(frequencies, weights, table.length_s, table.fade_s, table.seed)
    )


def _required_amplitude(amplitude: Amplitude) -> float:
    if not amplitude.peak_to_peak:
        raise ResolutionError(f"{amplitude.peak_to_peak_key}: a non-zero amplitude is required")
    return amplitude.peak_to_peak


def _peak_to_peak(amplitude: Amplitude, extent_per_speed: float) -> float:
    """Return the peak-to-peak amplitude, either as specified or derived from the velocity."""
    if (amplitude.peak_to_peak is None) == (amplitude.velocity is None):
        raise ResolutionError(
            f"{amplitude.peak_to_peak_key}: specify either this amplitude or a velocity,"
            " but not both"
        )
    if amplitude.velocity is not None:
        return amplitude.velocity * extent_per_speed
    return _required_amplitude(amplitude)


def _time_s(out_s: float | None, amplitude: Amplitude, distance: float) -> float:
    if (out_s is None) == (amplitude.velocity is None):
        raise ResolutionError(
            "stimulus.out_s: specify either this duration or a velocity, but not both"
        )
    if out_s is not None:
        return out_s
    assert amplitude.velocity is not None
    if amplitude.velocity <= 0.0:
        raise ResolutionError(
            f"{amplitude.velocity_key}: must be above 0; use a negative amplitude to reverse"
            " the direction"
        )
    return distance / amplitude.velocity
