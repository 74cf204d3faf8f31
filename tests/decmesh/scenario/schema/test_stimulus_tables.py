"""The stimulus tables of a scenario: their resolved commands and their errors."""

from math import pi, radians
from pathlib import Path

import pytest

from decmesh.scenario.load import load
from protocol.robot.events import Command, Tilt, Translation, Wrench
from protocol.robot.scenario import ScenarioError, canonical, decode
from protocol.robot.stimuli import Points, Prts, RaisedCosine, Ramp, Sines
from tests.decmesh.scenario.error_text import without_source

PRTS = "stimulus={kind='prts'}"
SINES = "stimulus={kind='sines', frequencies_hz=[0.5, 1.0], length_s=5}"


def event(*keys: str) -> str:
    return f"event=[{{at_s=1.0, {', '.join(keys)}}}]"


def resolved(*keys: str) -> Command:
    (scheduled,) = load("paper", [event(*keys)]).events
    assert scheduled.tick == 1000
    return scheduled.command


def load_error(source: str | Path, *keys: str) -> str:
    with pytest.raises(ScenarioError) as caught:
        load(str(source), [event(*keys)])
    return without_source(str(caught.value))


def test_a_support_motion_resolves_to_an_amplitude_and_a_stimulus() -> None:
    command = resolved("do='tilt'", "peak_to_peak_deg=2", PRTS)
    assert command == Tilt(radians(2.0), Prts(80, 0.25, 1, 0.01, 0))
    all_keys = "stimulus={kind='prts', states=242, state_s=0.5, cycles=3, rise_s=0.02, seed=7}"
    command = resolved("do='translation'", "peak_to_peak_m=-0.1", all_keys)
    assert command == Translation(-0.1, Prts(242, 0.5, 3, 0.02, 7))


@pytest.mark.parametrize("states", [80, 242])
def test_a_prts_can_be_specified_by_its_velocity(states: int) -> None:
    """Both published velocities correspond to 1° peak to peak."""
    deg_s = {80: 0.4444, 242: 0.23529}[states]
    stimulus = f"stimulus={{kind='prts', states={states}}}"
    command = resolved("do='tilt'", f"velocity_deg_s={deg_s}", stimulus)
    assert isinstance(command, Tilt)
    assert command.size_rad == pytest.approx(radians(1.0), rel=2e-4)


def test_a_single_movement_takes_a_duration_or_a_velocity() -> None:
    for out in ("out_s=2", "out_s=2.0, hold_s=0.5"):
        command = resolved(
            "do='tilt'", "peak_to_peak_deg=3", f"stimulus={{kind='raised-cosine', {out}}}"
        )
        hold_s = 0.5 if "hold" in out else None
        assert command == Tilt(radians(3.0), RaisedCosine(2.0, hold_s))
    fast = "velocity_m_s=0.2"
    command = resolved("do='translation'", "peak_to_peak_m=-0.1", fast, "stimulus={kind='ramp'}")
    assert command == Translation(-0.1, Ramp(0.5, 0.01, None))
    command = resolved(
        "do='translation'", "peak_to_peak_m=0.1", fast, "stimulus={kind='raised-cosine'}"
    )
    assert isinstance(command, Translation)
    rates = [command.stimulus.at(0.001 * i).rate_per_s for i in range(1000)]
    assert max(rates) * 0.1 == pytest.approx(0.2, rel=1e-4)


def test_sines_share_an_amplitude_or_a_velocity() -> None:
    command = resolved("do='tilt'", "peak_to_peak_deg=1", SINES)
    assert command == Tilt(radians(1.0), Sines((0.5, 1.0), (), 5.0, 1.0, 0))
    command = resolved("do='tilt'", "velocity_deg_s=1", SINES)
    assert isinstance(command, Tilt)
    assert isinstance(command.stimulus, Sines)
    speeds = [
        command.size_rad * weight * pi * frequency_hz
        for weight, frequency_hz in zip(
            command.stimulus.weights, command.stimulus.frequencies_hz, strict=True
        )
    ]
    assert speeds == pytest.approx([radians(1.0)] * 2)


def test_a_wrench_acts_at_the_centre_of_mass_by_default() -> None:
    shape = "stimulus={kind='raised-cosine', out_s=0.5, hold_s=0}"
    command = resolved("do='wrench'", "segment='trunk'", "forward_n=20", shape)
    assert command == Wrench(2, 0.25, 20.0, 0.0, 0.0, RaisedCosine(0.5, 0.0))
    command = resolved(
        "do='wrench'", "segment='shank'", "point_m=0.4", "up_n=-5", "moment_nm=3", shape
    )
    assert command == Wrench(0, 0.4, 0.0, -5.0, 3.0, RaisedCosine(0.5, 0.0))


@pytest.mark.parametrize(
    ("keys", "line"),
    [
        (("do='tilt'", PRTS), "event.0.peak_to_peak_deg: specify either"),
        (
            ("do='tilt'", "peak_to_peak_deg=1", "velocity_deg_s=1", PRTS),
            "event.0.peak_to_peak_deg: specify either",
        ),
        (("do='tilt'", "peak_to_peak_deg=0", PRTS), "peak_to_peak_deg: a non-zero"),
        (("do='tilt'", "peak_to_peak_deg=41", PRTS), "is too large; use at most 40"),
        (
            ("do='translation'", "peak_to_peak_m=1", "stimulus={kind='ramp'}"),
            "event.0.stimulus.out_s: specify either",
        ),
        (
            ("do='tilt'", "peak_to_peak_deg=1", "stimulus={kind='ramp', out_s=0.005}"),
            "event.0.stimulus: a ramp of 0.005 s is shorter than its rise time",
        ),
        (
            ("do='tilt'", "peak_to_peak_deg=1", "stimulus={kind='prts', states=81}"),
            "event.0.stimulus.states: 81 is not a valid choice; choose from 80, 242",
        ),
        (
            ("do='tilt'", "peak_to_peak_deg=1", "stimulus={kind='prts', cycle=2}"),
            "event.0.stimulus.cycle: unknown key; did you mean 'cycles'?",
        ),
        (
            ("do='tilt'", "peak_to_peak_deg=1", SINES.replace("}", ", weights=[1.0]}")),
            "event.0.stimulus: 1 weights for 2 sines",
        ),
        (("do='wrench'", "segment='trunk'", PRTS), "event.0.forward_n"),
        (("do='wrench'", "segment='arm'", "up_n=1", PRTS), "segment: unknown segment 'arm'"),
    ],
)
def test_a_conflict_is_reported_with_its_key(keys: tuple[str, ...], line: str) -> None:
    assert line in load_error("paper", *keys)


def write_files(folder: Path, content: str) -> Path:
    (folder / "mine.csv").write_text(content, encoding="utf-8")
    scenario = folder / "mine.toml"
    scenario.write_text('extends = "paper"\n', encoding="utf-8")
    return scenario


FILE = "stimulus={kind='file', file='mine.csv'}"


def test_the_values_of_a_file_are_stored_in_the_scenario(tmp_path: Path) -> None:
    path = write_files(tmp_path, "time_s,tilt_deg,way_mm\n0,1,0\n0.1,3,5\n0.2,2.5,-5\n")
    scenario = load(str(path), [event("do='tilt'", FILE)])
    (tmp_path / "mine.csv").unlink()
    (scheduled,) = decode(canonical(scenario)).events
    assert isinstance(scheduled.command, Tilt)
    size_rad, stimulus = scheduled.command.size_rad, scheduled.command.stimulus
    assert size_rad == pytest.approx(radians(2.0))
    assert isinstance(stimulus, Points)
    assert stimulus.interval_s == pytest.approx(0.1)
    moved_rad = [size_rad * stimulus.at(0.1 * i).value for i in range(3)]
    assert moved_rad == pytest.approx([0.0, radians(2.0), radians(1.5)])


def test_a_column_can_be_selected_and_scaled(tmp_path: Path) -> None:
    path = write_files(tmp_path, "time_s,tilt_deg,way_mm\n0,1,0\n0.1,3,5\n0.2,2.5,-5\n")
    keys = "stimulus={kind='file', file='mine.csv', column='way_mm'}"
    (scheduled,) = load(str(path), [event("do='translation'", keys)]).events
    assert isinstance(scheduled.command, Translation)
    assert scheduled.command.size_m == pytest.approx(0.01)
    larger = event("do='translation'", "peak_to_peak_m=0.2", keys)
    (scheduled,) = load(str(path), [larger]).events
    assert isinstance(scheduled.command, Translation)
    assert scheduled.command.size_m == 0.2
    assert scheduled.command.stimulus.at(0.1).value == pytest.approx(0.5)


@pytest.mark.parametrize(
    ("content", "line"),
    [
        ("", "header"),
        ("0,1\n0.1,2\n0.2,1\n", "header"),
        ("time_s,tilt_deg\n0,1\n", "has 1 rows"),
        ("time_s,tilt_deg\n0,1\n0.1,one\n", "line 3"),
        ("time_s,tilt_deg\n0,1\n0.1,nan\n", "line 3, column 2 (tilt_deg)"),
        ("time_s,tilt_deg\n0,1\n0.1\n", "line 3, column 2 (tilt_deg)"),
        ("time_s,tilt_deg\n0,1\n0.1,2\n0.3,1\n", "line 4, column 1"),
        ("time_s,tilt_deg\n0.2,1\n0.1,2\n0.0,3\n", "line 3, column 1"),
        ("time_s,tilt_deg\n0,1\n0.1,1\n", "tilt_deg is constant"),
        ("time_s,tilt\n0,1\n0.1,2\n", "_deg or _rad"),
    ],
)
def test_an_invalid_file_is_reported_with_its_line(tmp_path: Path, content: str, line: str) -> None:
    assert line in load_error(write_files(tmp_path, content), "do='tilt'", FILE)


def test_a_missing_file_a_missing_column_and_a_velocity_are_rejected(tmp_path: Path) -> None:
    path = write_files(tmp_path, "time_s,tilt_deg\n0,1\n0.1,2\n")
    other = FILE.replace("mine", "yours")
    assert "yours.csv not found in" in load_error(path, "do='tilt'", other)
    column = FILE.replace("}", ", column='way_m'}")
    assert "mine.csv has no column 'way_m'" in load_error(path, "do='tilt'", column)
    velocity = load_error(path, "do='tilt'", "velocity_deg_s=1", FILE)
    assert "event.0.velocity_deg_s: " in velocity
