"""Videos cover the whole run at real speed, and stills show the state at their tick."""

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
