"""Stimulus files in the formats of common tools, and the scaling of force files."""

import gzip

import pytest

import decmesh
from decmesh.isolation.workers import LocalPool
from decmesh.scenario.load import load
from decmesh.scenario.messages.stimulus_notes import stimulus_notes
from decmesh.scenario.stimulus_file import read_column
from decmesh.scenario.ticks import ResolutionError
from decmesh.studies.study.run import SCENARIO_RUNS, Study
from decmesh.sweep.journal import Journal, study_folder
from decmesh.sweep.runner import Sweep
from protocol.robot.scenario import ScenarioError, canonical, decode
from protocol.robot.stimuli import Points

PLAIN = "time_s,way_m\n0.0,0.0\n0.5,-1.234\n1.0,0.75\n"


def read(folder, content, unit="m"):
    (folder / "f.csv").write_bytes(content.encode() if isinstance(content, str) else content)
    return read_column("f.csv", "", unit=unit, folders=[folder])


@pytest.mark.parametrize(
    "content",
    [
        *(PLAIN.encode(code) for code in ("utf-8-sig", "utf-16", "utf-32")),
        gzip.compress(PLAIN.encode(), mtime=0),
        f"Müller, 2024\n\n{PLAIN}".encode("cp1252"),
        *(PLAIN.replace(",", delimiter) for delimiter in ("\t", "  ", " | ", ", ")),
        PLAIN.replace("\n", "\r"),
        PLAIN.replace("time_s", '"time_s" '),
        PLAIN.replace("-", "\u2212"),
        "sep=;\n" + PLAIN.replace(",", ";").replace(".", ",") + ";\n;\n",
        f"# time_s is in seconds\n# {PLAIN}# end\n",
        "# time_s,way_m\n0 0\n5e-1 -1.234e+00\n1 .75\n",
        ',note,way_m,time_s\n0,"a\nb",0,0\n1,,"-1,234","0,5"\n2,c,"0,75",1\n',
        '"time_s" "way_m"\n"1" 0 0\n"2" 0.5 -1.234\n"3" 1 0.75\n',
        "% time_s way_m\n0 0\n% pause\n0.5 -1.234\n1 0.75\n",
        "# Time [s]  Way (m)\n0 0\n0.5 -1.234\n1 0.75\n",
        "Logger 3\nTime;Way;Note\n[ms];[m]\n0;0;a\n500;-1,234\n1000;0,75\n",
        "Time (ms),Way [m],note\nms,m\n0,0,start\n500,-1.234\n1000,0.75\n",
    ],
)
def test_saved_forms_give_the_same_samples(tmp_path, content):
    assert read(tmp_path, content)[1:3] == (0.5, [0.0, -1.234, 0.75])


@pytest.mark.parametrize(
    ("content", "fact"),
    [
        ("Title\n\ntime_s,way_m\n\n0,0\n# c\n1,lost\n", "line 7, column 2 (way_m): 'lost'"),
        ("time_s;way_m\n0;0\n1;1,234\n", "line 3, column 2 (way_m): '1,234' is ambiguous"),
        ("time_s;way_m\n0;0\n1;1.234\n", "'1.234' is ambiguous"),
        ("time_s\tway_m\n0\t0\n0,5\t1.234\n", "'1.234' is ambiguous"),
        ("time_s,way_m\n0,0\n1,0,5\n", "line 3, column 3"),
        ("time_s,way_m\n0,0\n1,1\n#REF!,2\n", "line 4, column 1"),
        ("time_s,way_m,other\n0,0,0\n1,5\n", "line 3, column 3 (other)"),
        ('time_s,way_m,note\n0,0,\n1,1,"open\n2,2,\n', "line 3"),
        ("time_s,way_m\ns,mm\n0,0\n1,1\n", "line 2"),
        ("time_s,way_m\n0,0\n0.2,1\n0.5,0\n", "evenly"),
        ("time_s,way_m\n0,0\n0.00001,1\n", "apart"),
        ("a_m,time_s,b_m\n0,0,0\n1,1,1\n", "a_m, b_m"),
        ("Zeit (s);Weg (m)\n0;0\n1;1\n", "time_s or time_ms"),
        (b"PK\x03\x04", "workbook"),
        pytest.param("time_s,way_m\n" + "0,0\n" * 500_000, "limit", id="rows"),
        pytest.param(gzip.compress(b" " * (17 << 20), 1), "16 MiB", id="bytes"),
    ],
)
def test_errors_name_file_line_and_column(tmp_path, content, fact):
    with pytest.raises(ResolutionError, match=r"f\.csv") as caught:
        read(tmp_path, content)
    assert fact in str(caught.value)


@pytest.mark.parametrize(
    ("rate_hz", "form"), [(120, ".4f"), (120, ".3f"), (300, ".3f"), (60, ".4g")]
)
def test_rounded_times_are_even_but_a_gap_is_not(tmp_path, rate_hz, form):
    lines = ["time_s,way_m", *(f"{i / rate_hz:{form}},{i}" for i in range(200))]
    assert read(tmp_path, "\n".join(lines)).interval_s == pytest.approx(1 / rate_hz, rel=1e-3)
    del lines[100]
    with pytest.raises(ResolutionError, match="line 101, column 1"):
        read(tmp_path, "\n".join(lines))


def scenario(folder, values, event="do='wrench', segment='trunk', forward_n=10", keys=""):
    rows = "".join(f"{i / 10},{value}\n" for i, value in enumerate(values))
    (folder / "f.csv").write_text(f"time_s,x_deg\n{rows}")
    stimulus = f"stimulus={{kind='file', file='f.csv'{keys}}}"
    text = f"extends = 'paper'\nevent = [{{at_s=0, {event}, {stimulus}}}]\n"
    (folder / "s.toml").write_text(text, encoding="utf-16")
    return decode(canonical(load(str(folder / "s.toml"))))


@pytest.mark.parametrize("values", [(1, 1, 0, 0), (0, 50, 20, 0), (3, 3), (-2, 4, 5, 5.1)])
def test_a_force_file_applies_as_written(tmp_path, values):
    stimulus = scenario(tmp_path, values).events[0].command.stimulus
    assert [stimulus.at(i / 10).value for i in range(len(values))] == pytest.approx(values)
    between = [stimulus.at(i / 100).value for i in range(50)]
    assert (min(between), max(between)) == pytest.approx((min(values), max(values)))


def test_released_force_waveforms_resolve_as_before(tmp_path):
    for values, keys in (((0, 1, 0), ""), ((0, 50, 0), ", normalise=true")):
        resolved = scenario(tmp_path, values, keys=keys)
        assert resolved.events[0].command.stimulus == Points(0.1, (0.0, 1.0, 0.0))
        assert not list(stimulus_notes(resolved))


def test_offsets_and_scales_are_reported(tmp_path):
    scale, remainder = stimulus_notes(scenario(tmp_path, (0, 50, 2)))
    assert "500 N" in scale
    assert "20 N" in remainder
    (offset,) = stimulus_notes(scenario(tmp_path, (2, 3, 2), "do='tilt'"))
    assert "2°" in offset


def test_excessive_values_name_the_file(tmp_path):
    with pytest.raises(ScenarioError, match=r"f\.csv.*2000"):
        scenario(tmp_path, (0, 2000))
    with pytest.raises(ScenarioError, match=r"f\.csv.*x_deg.*90"):
        scenario(tmp_path, (0, 90), "do='tilt'")


@pytest.mark.parametrize("start", [decmesh.run, decmesh.Robot])
def test_the_python_api_warns_at_the_call(tmp_path, start):
    scenario(tmp_path, (2, 3, 2), "do='tilt'")
    with pytest.warns(UserWarning, match="starts at 2°") as caught:
        start(tmp_path / "s.toml", set={"run.duration_s": 0.01})
    assert [warning.filename for warning in caught] == [__file__]


@pytest.mark.slow
def test_a_study_reports_each_note_once(tmp_path):
    scenario(tmp_path, (0, 2, 0))
    notes = []
    folder = study_folder(tmp_path / "out", "study")
    with LocalPool(SCENARIO_RUNS.work) as pool, Journal(folder) as journal:
        sweep, source = Sweep(SCENARIO_RUNS, journal, pool), str(tmp_path / "s.toml")
        study = Study(source, ["run.duration_s=0.01"], sweep, seeds=2, on_note=notes.append)
        study.run([{"event.0.forward_n": "3"}, {"event.0.forward_n": "4"}])
    first, second = notes
    assert "0 to 6 N" in first
    assert "0 to 8 N" in second


def test_a_changed_file_is_parsed_again(tmp_path):
    """The size stays the same, and the modification time may."""
    for value in (1, 2):
        (tmp_path / "f.csv").write_text(f"time_s,x_m\n0,0\n1,{value}\n")
        assert read_column("f.csv", "", unit="m", folders=[tmp_path]).values == [0, value]


@pytest.mark.parametrize("name", ["force_kN", "Force (lbf)", "moment [kN m]"])
def test_a_force_in_another_unit_is_rejected(tmp_path, name):
    (tmp_path / "f.csv").write_text(f"time_s,{name}\n0,0\n0.1,0.02\n")
    with pytest.raises(ResolutionError, match="is not converted; save the values in N"):
        read_column("f.csv", "", unit="", folders=[tmp_path])
