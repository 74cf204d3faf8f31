"""`--epoch` and the epoch chart with own timers, whose numbers skip and repeat."""

import re

import numpy as np
import pytest

from decmesh.failure import FailedError
from decmesh.recording.epochs import epochs
from decmesh.recording.time_range import TimeRange
from decmesh.report import epoch_choice
from decmesh.report.charts.spacetime import Scene, spacetime
from decmesh.report.compose import compose
from decmesh.report.epoch_choice import chosen_elections, number_ranges, occurrences, omitted_text
from decmesh.report.runs import read_runs
from tests.commands import decmesh
from tests.decmesh.recordings import read_back
from tests.decmesh.timer_runs import REBOOT_OPTIONS, rebooted


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    path = tmp_path_factory.mktemp("timers") / "rebooted"
    options = "--twin", "--no-follow-up", "--allow=sole-exceeded"  # The brakes tip the foot.
    done = decmesh("run", "can-fd", *options, "--out", path, *REBOOT_OPTIONS)
    assert done.returncode == 25, done.stdout  # The outcome of the reboots is open.
    return path


@pytest.mark.parametrize(
    ("numbers", "text"),
    [
        ([0, 1, 2, 3, 0, 1], "0 to 3"),
        ([7, 8, 0, 1, 3], "0 to 1, 3, 7 to 8"),
        (range(0, 20, 2), "0, 2, 4, 6, 8, ..., 18"),
    ],
)
def test_only_numbers_that_occur_are_offered(numbers, text):
    assert number_ranges(np.array(numbers)) == text


def test_each_occurrence_has_the_runs_that_reach_it():
    figures = [*occurrences({"a": [1, 2], "b": [3], "c": []})]
    assert [each.scenes for each in figures] == [{"a": 1, "b": 3}, {"a": 2}]
    assert [each.file_suffix for each in figures] == ["", "-repeat-1"]


def test_the_axis_has_ticks_and_the_dots_have_each_boards_rounds():
    recording = read_back(rebooted())
    axes = spacetime(Scene(recording, epochs(recording.trajectory), 1)).axes[0]
    labels = [label.get_text() for label in axes.get_xticklabels()]
    assert labels == ["tick 30", *map(str, range(31, 39))]
    openings = [text.get_position() for text in axes.texts if text.get_text() == "0"]
    assert openings == [(0, 0), (1, 1), (2, 2)]


@pytest.mark.slow
def test_a_repeated_number_draws_each_of_its_elections(folder):
    runs = read_runs([folder])
    _, pictures = compose(runs, epoch=1)
    draw = dict(zip((image.name for image in pictures.images), pictures.factories, strict=True))
    labels = [draw[name]().axes[0].get_xticklabels()[0] for name in ("epoch", "epoch-repeat-1")]
    assert [label.get_text() for label in labels] == ["tick 30", "tick 233"]
    assert {"bus-election", "bus-election-repeat-1"} <= draw.keys()
    with pytest.raises(FailedError, match="--epoch from 0 to 2"):
        compose(read_runs([folder], TimeRange(0.05, 0.26)), epoch=9)


@pytest.mark.slow
def test_the_advised_start_selects_the_next_election(folder, monkeypatch):
    monkeypatch.setattr(epoch_choice, "REPEATS_DRAWN", 1)
    advice = omitted_text(chosen_elections(*read_runs([folder]), 0))
    start_s = float(re.search(r"--start (\S+)s", advice)[1])
    later = chosen_elections(*read_runs([folder], TimeRange(start_s, None)), 0)
    assert [scene.first_tick for scene in later] == [203]
