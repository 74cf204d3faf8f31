"""Stimuli on the command line use the same keys as in a scenario file."""

from collections.abc import Callable
from math import pi, radians
from pathlib import Path

import pytest
import typer

from decmesh.cli.control.body import load
from decmesh.cli.control.faults import push, quantity, reference
from decmesh.cli.control.stimuli import parse_stimulus, tilt, translate, wrench
from protocol.robot.stimuli import Points, Prts, RaisedCosine, Ramp, Sines


def test_arguments_set_the_keys_of_the_stimulus() -> None:
    keys = ["states=242", "cycles=3", "seed=5"]
    assert parse_stimulus("prts", keys, 0.02, None, unit="rad") == (
        0.02,
        Prts(242, 0.25, 3, 0.01, 5),
    )
    stimulus = parse_stimulus(
        "sines", ["frequencies_hz=[0.5, 1]", "length_s=9"], 0.1, None, unit="m"
    )
    assert stimulus == (0.1, Sines((0.5, 1.0), (), 9.0, 1.0, 0))


def test_a_velocity_determines_the_duration_or_the_amplitude() -> None:
    stimulus = parse_stimulus("ramp", ["hold_s=1"], 0.1, 0.05, unit="m")
    assert stimulus == (0.1, Ramp(2.0, 0.01, 1.0))
    stimulus = parse_stimulus("raised-cosine", None, -0.1, 0.05, unit="m")
    assert stimulus == (-0.1, RaisedCosine(4.0, None))
    size, _ = parse_stimulus("prts", None, None, radians(0.4444), unit="rad")
    assert size == pytest.approx(radians(1.0), rel=1e-3)


def test_a_stimulus_file_is_found_in_the_working_folder(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "mine.csv").write_text("time_s,way_mm\n0,0\n0.1,5\n", encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    size, stimulus = parse_stimulus("file", ["file=mine.csv"], None, None, unit="m")
    assert size == pytest.approx(0.005)
    assert isinstance(stimulus, Points)


@pytest.mark.parametrize(
    ("kind", "keys", "line"),
    [
        ("square", [], "kind: 'square' is not a valid choice"),
        ("prts", ["cycles"], "'cycles': expected key=value, such as cycles=3"),
        ("prts", ["cycles=many"], "cycles: 'many' is not a whole number"),
        ("ramp", [], "out_s: "),
        ("file", ["file=none.csv"], "file: none.csv"),
        ("sines", ["length_s=9"], "frequencies_hz: missing; add this key"),
    ],
)
def test_an_error_names_its_key(kind: str, keys: list[str], line: str) -> None:
    with pytest.raises(typer.BadParameter) as caught:
        parse_stimulus(kind, keys, 0.1, None, unit="m")
    assert str(caught.value).startswith(line)


@pytest.mark.parametrize(
    ("text", "kind", "value"),
    [
        ("0.5deg/s", "angular velocity", pi / 360.0),
        ("-2cm", "length", -0.02),
        ("3mm", "length", 0.003),
        ("5cm/s", "velocity", 0.05),
        ("-2Nm", "moment", -2.0),
    ],
)
def test_quantities_are_converted_to_si_units(text: str, kind: str, value: float) -> None:
    assert quantity(text, kind) == pytest.approx(value)


@pytest.mark.parametrize(
    ("command", "ending"),
    [
        (lambda: reference("hip", "-400deg"), "'-400deg' is too large; use at most ±183.3deg"),
        (lambda: reference("hip", "9rad"), "'9rad' is too large; use at most ±3.2rad"),
        (lambda: tilt("prts", by="41deg"), "'41deg' is too large; use at most ±40.1deg"),
        (lambda: tilt("prts", velocity="20deg/s"), "above the limit of 40.1°; lower it"),
        (lambda: translate("prts", by="10001mm"), "use at most ±10000mm"),
        (lambda: push("11kN"), "use at most ±10kN"),
        (lambda: wrench("prts", up="11kN"), "use at most ±10kN"),
        (lambda: load("10000001g"), "use at most ±10000000g"),
    ],
)
def test_a_limit_has_the_unit_that_was_typed(command: Callable[[], None], ending: str) -> None:
    with pytest.raises(typer.BadParameter) as caught:
        command()
    assert str(caught.value).endswith(ending)
