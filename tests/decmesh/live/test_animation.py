"""Videos cover the whole run at real speed, and stills show the state at their tick."""

from pathlib import Path

import pytest
from matplotlib import style
from matplotlib.animation import FFMpegWriter
from matplotlib.colors import same_color
from matplotlib.legend import Legend
from matplotlib.patches import FancyArrowPatch
from matplotlib.typing import ColorType
from PIL import Image

from decmesh.live.animation import FRAMES_PER_S, RUNNING, Film, frames, write_film, write_stills
from decmesh.plots.drawing import PALE
from decmesh.plots.figures import STYLE
from tests.decmesh.recordings import recording, run
from tests.decmesh.spools import SHORT

pytestmark = pytest.mark.slow


def test_film_has_the_duration_of_the_run_and_includes_first_and_last_tick(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(FFMpegWriter, "isAvailable", lambda: False)
    recorded, progress = recording(run("two-arms", *SHORT["two-arms"])), list[float]()
    ticks = frames(recorded.trajectory)
    assert (ticks[0], ticks[-1]) == (0, recorded.trajectory.ticks)
    with Image.open(write_film(recorded, tmp_path, progress.append)) as film:
        assert film.n_frames == len(ticks) == sum(progress)  # type: ignore[attr-defined]
        assert film.info["duration"] == 1000 / FRAMES_PER_S


def test_still_depends_only_on_its_tick(tmp_path: Path) -> None:
    recorded = recording(run("storm", *SHORT["storm"]))
    first, second, repeated = (
        write_stills(recorded, [time_s], tmp_path)[0].read_bytes() for time_s in (0.05, 0.2, 0.05)
    )
    assert first == repeated != second


def test_enabled_boards_have_a_ring() -> None:
    recorded = recording(run("storm", *SHORT["storm"]))
    with style.context(["default", STYLE]):
        film = Film(recorded)
        dots = []
        for tick in (0, 300):
            film.show(tick)
            dots.append(len(film.figure.axes[0].lines))
    enabled = recorded.trajectory.enabled
    assert dots[0] - dots[1] == enabled[0].sum() - enabled[300].sum()


def unplugged(scenario: str, joint: str) -> Film:
    """Return the film of a run whose board is absent from tick 20 on."""
    event = f'event=[{{at_s=0.02, do="unplug", joint="{joint}"}}]'
    return Film(recording(run(scenario, "run.duration_s=0.05", event)))


@pytest.mark.parametrize(("scenario", "joint"), [("paper", "hip"), ("biped", "left_hip")])
def test_an_absent_board_is_a_cross_without_working_links(scenario: str, joint: str) -> None:
    film = unplugged(scenario, joint)
    network = film.figure.axes[1]

    def count(colour: ColorType) -> int:
        links = (patch for patch in network.patches if isinstance(patch, FancyArrowPatch))
        return sum(same_color(link.get_edgecolor(), colour) for link in links)

    def crosses() -> int:
        return sum(line.get_marker() == "X" for line in network.lines)

    film.show(10)
    working = count(RUNNING)
    assert (count(PALE), crosses()) == (0, 0)
    film.show(40)
    assert (count(RUNNING), count(PALE), crosses()) == (working - 2, 2, 1)


def test_only_the_centre_of_mass_is_a_white_dot() -> None:
    film = unplugged("paper", "hip")
    film.show(40)
    dots = [line for line in film.figure.axes[0].lines if line.get_marker() == "o"]
    on_top = {tuple(dot.get_data()[0]): dot for dot in dots}  # A board covers its ring's centre.
    assert sum(same_color(dot.get_color(), "white") for dot in on_top.values()) == 1


@pytest.mark.parametrize(("scenario", "side"), [("paper", ""), ("biped", "left ")])
def test_angles_are_named_by_segment_and_torques_by_joint(scenario: str, side: str) -> None:
    figure = Film(recording(run(scenario, "run.duration_s=0.05", "event=[]"))).figure
    angles, torques = (
        [text.get_text() for text in legend.texts] for legend in figure.findobj(Legend)
    )
    assert angles[:3] == [side + name for name in ("shank", "thigh", "trunk")]
    assert torques[:3] == [side + name for name in ("ankle", "knee", "hip")]
