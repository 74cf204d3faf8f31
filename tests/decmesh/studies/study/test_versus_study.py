"""`--versus` in the command and in Python."""

import csv
import json

import pytest
from matplotlib import style

import decmesh
from decmesh.plots.figures import STYLE
from decmesh.studies.figure_files import caption_of
from decmesh.studies.study.design import parse_vary
from decmesh.studies.study.request import OptionError, study_request
from decmesh.studies.study.versus import Conclusion, Difference
from decmesh.studies.study.versus_views import versus_drawing
from tests.decmesh.studies.without_figures import without_figures


def request(*vary, versus, seeds=None, samples=None, search=False):
    groups = [parse_vary(text) for text in vary]
    return study_request(
        "paper", [], groups, [], samples, "latin", seeds=seeds, search=search, versus=versus
    )


def test_a_comparison_takes_50_seeds_unless_the_user_chooses_them():
    assert request("link.loss=0,0.3", versus=None).seeds == 1
    assert request("link.loss=0,0.3", versus="link.loss=30%").seeds == 50
    assert request("link.loss=0,0.3", versus="link.loss=0", seeds=1).seeds == 1
    assert request("link.loss=0,0.3", "run.seed=1:9:1", versus="link.loss=0").seeds == 1


@pytest.mark.parametrize(
    ("vary", "versus", "options", "message"),
    [
        (["link.loss=0,0.3"], "link.loss", {}, "expected KEY=VALUE"),
        (["link.loss=0,0.3"], "link.los=0", {}, "choose one of: link.loss"),
        (["link.loss=0,0.3"], "link.loss=0.1", {}, "varied values: 0, 0.3"),
        (["link.loss=0"], "link.loss=0", {}, "one of several"),
        (["link.loss=0,0,0.3 election.rounds=2,3,4"], "link.loss=0", {}, "exactly one baseline"),
        (["link.loss=0,0.3 run.seed=1,2"], "link.loss=0", {}, "exactly one baseline"),
        (["link.loss=0:1:1", "link.delay_ms=0:5"], "link.loss=0", {"samples": 4}, "exactly one"),
        (["link.loss=0:0.3"], "link.loss=0", {"search": True}, "remove --optimise"),
    ],
)
def test_each_point_needs_one_baseline(vary, versus, options, message):
    with pytest.raises(OptionError, match=message):
        request(*vary, versus=versus, **options)


@pytest.mark.slow
def test_all_views_have_the_same_numbers(tmp_path):
    vary = "election.enabled=false,true", "link.loss=0,0.6"
    plain = "paper", "--set=run.duration_s=1", "--seeds=3", "--workers=1", "--no-follow-up"
    plain += f"--out={tmp_path}", *(f"--vary={text}" for text in vary)
    options = *plain, "--versus=election.enabled=false"
    table = without_figures("study", *options).stdout
    printed = json.loads(without_figures("study", *options, "--json").stdout)["differences"]
    written = list(csv.DictReader((tmp_path / "differences.csv").read_text().splitlines()))
    arguments = {"set": {"run.duration_s": 1}, "seeds": 3, "workers": 1, "follow_up": False}
    returned = decmesh.study("paper", vary, versus={"election.enabled": False}, **arguments)
    assert {entry["measure"] for entry in printed} >= {"overshoot_deg", "energy_j"}
    for entry, row, cells in zip(printed, returned.differences, written, strict=True):
        assert row == entry["values"] | {key: entry[key] for key in entry.keys() - {"values"}}
        assert cells["result"] == row["result"]
        for key in ("difference", "low", "high"):
            assert (float(cells[key]) if cells[key] else None) == row[key]
            assert row[key] is None or f"{row[key]:+.3g}" in table
    assert "approximate" in table

    without_figures("study", *plain)
    assert not (tmp_path / "differences.csv").exists()


@pytest.mark.slow
def test_the_figure_has_the_numbers_and_a_separate_caption():
    shown = {"difference": -2.0, "low": -3.0, "high": -0.5, "result": Conclusion.LOWER}
    found = [
        Difference("energy_j", {"link.loss": 0.3}, 9, approximate=True, **shown),
        Difference("energy_j", {"link.loss": 0.6}, 9),
    ]
    versus = request("link.loss=0,0.3,0.6", versus="link.loss=0").versus
    with style.context(STYLE):
        figure = versus_drawing(versus, found, "paper")
    (axes,) = figure.axes
    drawn = [line.get_xydata().tolist() for line in axes.lines]
    assert [[0.3, -3.0], [0.3, -0.5]] in drawn
    assert [[0.3, -2.0]] in drawn
    assert [text.get_text() for text in (*figure.texts, *axes.texts)] == ["?"]
    assert "approximate 95 % interval" in caption_of(figure)
