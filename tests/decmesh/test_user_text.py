"""A name with markup and control characters appears literally in every kind of output."""

import csv
import html
import re
import shutil
import tomllib
from io import StringIO
from xml.etree import ElementTree as ET

import numpy as np
import pytest
from matplotlib import style
from matplotlib.figure import Figure
from rich.table import Table

from decmesh import progress
from decmesh.hosts.compose import containers
from decmesh.hosts.parts import with_named_hosts
from decmesh.plots.figures import STYLE, encode_figure
from decmesh.plots.legends import add_legend
from decmesh.plots.text_size import drawable, width_in
from decmesh.progress import PlainConsole
from decmesh.recording.table_files import write_tables
from decmesh.scenario.load import load
from decmesh.scenario.writing import inline, toml
from decmesh.tabular.csv_file import csv_text, write_csv_records
from protocol.process.streams import printable
from protocol.robot.scenario import ScenarioError
from tests.commands import decmesh

HOSTILE = "_[/b][red]:smile:$a_b_$\\$<i>&'\"`#%h;\x1b[2J"
ESCAPED = printable(HOSTILE)


def test_terminal_lines_and_tables_show_a_hostile_name_literally():
    console = PlainConsole(file=StringIO(), width=200)
    table = Table(HOSTILE, "end", title=HOSTILE, caption=HOSTILE)
    table.add_row(HOSTILE, "end")
    console.print(HOSTILE)
    console.print(table)
    lines = [line for line in console.file.getvalue().splitlines() if ESCAPED in line]
    assert len(lines) == 5
    assert len({line.index("end") for line in lines if "end" in line}) == 1


def test_a_progress_bar_shows_a_hostile_name_literally(monkeypatch):
    console = PlainConsole(file=StringIO(), width=200, force_terminal=True, _environ={})
    monkeypatch.setattr(progress, "err", console)
    with progress.progress(HOSTILE, 1, note="{0}[/x]") as advance:
        advance(1)
    assert ESCAPED in console.file.getvalue()
    assert "{0}[/x]" in console.file.getvalue()


def test_figure_titles_and_legends_show_a_hostile_name_literally():
    with style.context(["default", STYLE, {"svg.fonttype": "none"}]):
        figure = Figure()
        axes = figure.subplots()
        axes.plot([0, 1], label=HOSTILE)
        axes.plot([1, 0])
        axes.bar([0], [1], label=HOSTILE)
        axes.set_title(HOSTILE)
        assert len(add_legend(figure).get_texts()) == 2
        svg = ET.fromstring(encode_figure(figure, "svg"))  # noqa: S314 - the test wrote this file
    assert list(svg.itertext()).count(ESCAPED) == 3
    assert width_in(HOSTILE, 7.0) > width_in("$a$", 7.0) > 2 * width_in("a", 7.0)


def test_a_character_without_a_glyph_is_drawn_as_its_number():
    assert drawable("ü°\n日\t") == "ü°\n\\u65e5\\t"


@pytest.mark.parametrize("text", ["=1+1", "+A1", "-1+2", "@SUM(A1)", "\t=1", "\r=1", " =1"])
def test_no_csv_cell_or_heading_is_a_formula(text, tmp_path):
    (exported,) = write_tables({"table": {text: np.array([text])}}, tmp_path, "csv")
    write_csv_records([{text: text}], tmp_path / "records.csv")
    for path in (exported, tmp_path / "records.csv"):
        with path.open(newline="") as file:
            assert list(csv.reader(file)) == [[f"'{text}"]] * 2


def test_csv_keeps_numbers_and_other_text():
    row = [-1, -0.5, np.int64(-3), np.float32(-2.5), "-1e-3", None, "a=b", HOSTILE]
    expected = ["-1", "-0.5", "-3", "-2.5", "-1e-3", "", "a=b", HOSTILE]
    assert list(csv.reader(StringIO(csv_text([row, row])))) == [expected] * 2


@pytest.mark.parametrize("joint", ["null", "true", "no", "on", "y"])
def test_a_yaml_keyword_is_quoted_in_the_compose_file(joint):
    text = containers(with_named_hosts(load("paper", [f'board.1.joint="{joint}"'])))
    assert re.findall(r"^  (\S+):$", text, re.MULTILINE) == ["plant", "ankle", f'"{joint}"', "hip"]


def test_toml_round_trips_a_hostile_key_and_value():
    tables = {HOSTILE: {HOSTILE: [HOSTILE, "a\nb\x7f"]}}
    assert tomllib.loads(toml(tables)) == tables


@pytest.mark.parametrize("key", ["rig.name", "board.1.joint"])
@pytest.mark.parametrize("name", ["a\\n", "a$b", "a%h", "a b", "a;b", "a'b", "-a"])
def test_names_in_shell_scripts_and_systemd_units_need_no_escaping(key, name):
    with pytest.raises(ScenarioError, match="name"):
        load("paper", [f'{key}="{name}"'])


@pytest.mark.slow
def test_a_study_handles_hostile_text_and_list_values(tmp_path):
    vary = ["--vary", f"description={inline(HOSTILE)},=1+1", "--vary", "link=[{loss=.1}],[]"]
    short = ["--set", "run.duration_s=.02", "--measure", "energy_j"]
    process = decmesh("study", "paper", *vary, *short, "--out", tmp_path)
    assert process.returncode == 0, process.stderr
    assert ESCAPED in process.stdout
    with (tmp_path / "runs.csv").open(newline="") as file:
        rows = [(row["description"], row["link"], row["ending"]) for row in csv.DictReader(file)]
    links = ("[{loss=.1}]", "[]")
    assert rows == [(text, link, "complete") for text in (HOSTILE, "'=1+1") for link in links]
    ET.parse(tmp_path / "runs.svg")  # noqa: S314 - the test wrote this file


@pytest.mark.slow
def test_a_report_escapes_a_hostile_run_name(tmp_path):
    name = HOSTILE.replace("/", "")
    decmesh("run", "paper", "--twin", "--set", "run.duration_s=.1", "--out", name, cwd=tmp_path)
    shutil.copytree(tmp_path / name, tmp_path / "other")
    process = decmesh("report", name, "other", "--out", "report", cwd=tmp_path)
    assert process.returncode == 0, process.stderr
    assert "Warning" not in process.stderr
    (page,) = (path.read_text() for path in (tmp_path / "report").glob("*.html"))
    assert "<i>&" not in page
    assert name.partition("\x1b")[0] in html.unescape(page)
