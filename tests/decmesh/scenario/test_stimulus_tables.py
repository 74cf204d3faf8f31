"""Stimuli in a scenario: what they become, and what is wrong with them."""

from math import pi, radians
from pathlib import Path

import pytest

from decmesh.scenario.load import load
from protocol.robot.events import Command, Tilt, Translation, Wrench
from protocol.robot.scenario import ScenarioError, canonical, decode
from protocol.robot.stimuli import Points, Prts, RaisedCosine, Ramp, Sines

PRTS = "stimulus={kind='prts'}"
SINES = "stimulus={kind='sines', frequencies_hz=[0.5, 1.0], length_s=5}"


def event(*keys: str) -> str:
    return f"event=[{{at_s=1.0, {', '.join(keys)}}}]"


def resolved(*keys: str) -> Command:
    (found,) = load("paper", [event(*keys)]).events
    assert found.tick == 1000
    return found.command


def complaint(source: str | Path, *keys: str) -> str:
    with pytest.raises(ScenarioError) as caught:
        load(str(source), [event(*keys)])
    _, _, line = str(caught.value).partition(".toml: ")
    return line


def test_a_tilt_has_a_size_and_a_stimulus() -> None:
    command = resolved("do='tilt'", "peak_to_peak_deg=2", PRTS)
    assert command == Tilt(radians(2.0), Prts(80, 0.25, 1, 0.01, 0))
    both = "stimulus={kind='prts', states=242, state_s=0.5, cycles=3, rise_s=0.02, seed=7}"
    command = resolved("do='translation'", "peak_to_peak_m=-0.1", both)
    assert command == Translation(-0.1, Prts(242, 0.5, 3, 0.02, 7))


@pytest.mark.parametrize("states", [80, 242])
def test_of_a_prts_its_velocity_may_be_given(states: int) -> None:
    """Both printed ones are of a degree from peak to peak."""
    deg_s = {80: 0.4444, 242: 0.23529}[states]
    stimulus = f"stimulus={{kind='prts', states={states}}}"
    command = resolved("do='tilt'", f"velocity_deg_s={deg_s}", stimulus)
    assert isinstance(command, Tilt)
    assert command.size_rad == pytest.approx(radians(1.0), rel=2e-4)


def test_ways_out_take_their_time_or_have_their_velocity() -> None:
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


def test_sines_have_one_amplitude_or_one_velocity() -> None:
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


def test_a_wrench_acts_on_the_centre_of_mass_or_where_it_is_said() -> None:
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
        (("do='tilt'", "peak_to_peak_deg=41", PRTS), "less than or equal to 40"),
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
            "event.0.stimulus.states: input should be 80 or 242",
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
def test_what_does_not_go_together_is_told_with_its_key(keys: tuple[str, ...], line: str) -> None:
    assert line in complaint("paper", *keys)


def written(folder: Path, content: str) -> Path:
    (folder / "mine.csv").write_text(content, encoding="utf-8")
    scenario = folder / "mine.toml"
    scenario.write_text('extends = "paper"\n', encoding="utf-8")
    return scenario


FILE = "stimulus={kind='file', file='mine.csv'}"


def test_a_file_is_read_once_and_its_numbers_are_in_the_scenario(tmp_path: Path) -> None:
    path = written(tmp_path, "time_s,tilt_deg,way_mm\n0,1,0\n0.1,3,5\n0.2,2.5,-5\n")
    scenario = load(str(path), [event("do='tilt'", FILE)])
    (tmp_path / "mine.csv").unlink()
    (found,) = decode(canonical(scenario)).events
    assert isinstance(found.command, Tilt)
    size_rad, stimulus = found.command.size_rad, found.command.stimulus
    assert size_rad == pytest.approx(radians(2.0))
    assert isinstance(stimulus, Points)
    assert stimulus.interval_s == pytest.approx(0.1)
    moved_rad = [size_rad * stimulus.at(0.1 * i).value for i in range(3)]
    assert moved_rad == pytest.approx([0.0, radians(2.0), radians(1.5)])


def test_a_column_is_chosen_and_made_larger(tmp_path: Path) -> None:
    path = written(tmp_path, "time_s,tilt_deg,way_mm\n0,1,0\n0.1,3,5\n0.2,2.5,-5\n")
    keys = "stimulus={kind='file', file='mine.csv', column='way_mm'}"
    (found,) = load(str(path), [event("do='translation'", keys)]).events
    assert isinstance(found.command, Translation)
    assert found.command.size_m == pytest.approx(0.01)
    larger = event("do='translation'", "peak_to_peak_m=0.2", keys)
    (found,) = load(str(path), [larger]).events
    assert isinstance(found.command, Translation)
    assert found.command.size_m == 0.2
    assert found.command.stimulus.at(0.1).value == pytest.approx(0.5)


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
def test_a_file_that_cannot_be_used_is_told_with_its_line(
    tmp_path: Path, content: str, line: str
) -> None:
    assert line in complaint(written(tmp_path, content), "do='tilt'", FILE)


def test_a_file_that_is_not_there_and_a_column_that_it_has_not(tmp_path: Path) -> None:
    path = written(tmp_path, "time_s,tilt_deg\n0,1\n0.1,2\n")
    other = FILE.replace("mine", "yours")
    assert "yours.csv not found in" in complaint(path, "do='tilt'", other)
    column = FILE.replace("}", ", column='way_m'}")
    assert "mine.csv has no column 'way_m'" in complaint(path, "do='tilt'", column)
    velocity = complaint(path, "do='tilt'", "velocity_deg_s=1", FILE)
    assert "event.0.velocity_deg_s: " in velocity
