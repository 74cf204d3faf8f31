"""A film shows the whole run at its own pace, and a still what it was at that moment."""

from pathlib import Path

import pytest
from matplotlib import style
from matplotlib.animation import FFMpegWriter
from PIL import Image

from decmesh.live.animation import FRAMES_PER_S, Film, frames, write_film, write_stills
from decmesh.plots.figures import STYLE
from tests.decmesh.recordings import recording, run
from tests.decmesh.spools import SHORT

pytestmark = pytest.mark.slow


def test_a_film_is_as_long_as_the_run_and_shows_both_its_ends(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(FFMpegWriter, "isAvailable", lambda: False)
    of, drawn = recording(run("two-arms", *SHORT["two-arms"])), list[float]()
    shown = frames(of.trajectory)
    assert (shown[0], shown[-1]) == (0, of.trajectory.ticks)
    with Image.open(write_film(of, tmp_path, drawn.append)) as film:
        assert film.n_frames == len(shown) == sum(drawn)  # type: ignore[attr-defined]
        assert film.info["duration"] == 1000 / FRAMES_PER_S


def test_a_still_follows_from_its_tick_alone(tmp_path: Path) -> None:
    of = recording(run("storm", *SHORT["storm"]))
    first, second, again = (
        write_stills(of, [time_s], tmp_path)[0].read_bytes() for time_s in (0.05, 0.2, 0.05)
    )
    assert first == again != second


def test_who_may_move_has_a_ring() -> None:
    of = recording(run("storm", *SHORT["storm"]))
    with style.context(["default", STYLE]):
        film = Film(of)
        dots = []
        for tick in (0, 300):
            film.show(tick)
            dots.append(len(film.figure.axes[0].lines))
    enabled = of.trajectory.enabled
    assert dots[0] - dots[1] == enabled[0].sum() - enabled[300].sum()
