"""Report, figures, playback, viewer messages and animation of a robot with two legs."""

from functools import cache
from pathlib import Path

import numpy as np
import pytest
from matplotlib import style
from matplotlib.animation import FFMpegWriter
from PIL import Image

from decmesh.live.animation import biped_picture, write_film, write_stills
from decmesh.live.recorded_run import RecordedRun
from decmesh.live.rendering.opengl import working_backend
from decmesh.plots.biped import feet_figure, sole_pressure_mm, state_at
from decmesh.plots.figures import STYLE
from decmesh.recording.arrays import Recording
from decmesh.recording.legs import sole_column
from decmesh.recording.mcap import viewer_biped, viewers
from decmesh.report.compose import compose
from decmesh.report.page import PageTable
from decmesh.report.runs import analyse_recording
from tests.decmesh.recordings import recording, run

pytest.importorskip("mujoco")
pytestmark = pytest.mark.slow
EVENTS = (
    'event=[{at_s=0.05, do="cut", link="right_knee-right_hip"}, {at_s=0.0, do="push",'
    ' segment="trunk", force_n=290, duration_s=0.2, direction_deg=90}]'
)


@cache
def toppling() -> Recording:
    """A robot that is pushed to its left, so that its right foot lifts."""
    return recording(run("biped", "run.duration_s=0.45", EVENTS))


def tables(*recordings: Recording) -> dict[str, PageTable]:
    page, _ = compose([analyse_recording(r, f"run {i}", i) for i, r in enumerate(recordings, 1)])
    blocks = (block for section in page.sections for block in section.blocks)
    return {block.title: block for block in blocks if isinstance(block, PageTable)}


def test_a_foot_that_lifts_is_a_failure_and_each_leg_has_its_elections() -> None:
    page, pictures = compose([analyse_recording(toppling(), "run")])
    (opening,) = page.openings
    assert opening.severity == "failure"
    failed = {one.name: one.value for one in opening.headlines if one.name.startswith("Failed")}
    assert failed == {"Failed elections, left leg": "0", "Failed elections, right leg": "4"}
    names = [image.name for image in pictures.images]
    assert {"motion", "feet", "holders", "elections-left", "epoch-right"} <= set(names)
    assert "foot" not in names


def test_the_table_of_the_feet_has_the_extremes_of_all_ticks() -> None:
    trajectory, (left, right) = (
        toppling().trajectory,
        tables(toppling())["Extremes of each foot"].rows,
    )
    assert float(right[1]) == 0.0
    roll_deg = np.degrees(np.abs(sole_column(trajectory, 0, "roll_rad")).max())
    assert float(left[4]) == pytest.approx(roll_deg, abs=0.005)


def test_the_centre_of_pressure_reaches_the_outer_edge_of_the_loaded_sole() -> None:
    trajectory = toppling().trajectory
    assert np.nanmax(sole_pressure_mm(trajectory, 0)[:, 1]) == pytest.approx(50.0, abs=3.0)
    assert np.isnan(sole_pressure_mm(trajectory, 1)).any()
    with style.context(["default", STYLE]):
        assert len(feet_figure(trajectory).axes) == 6


def test_one_leg_and_two_can_be_compared() -> None:
    planar = recording(run("biped", "run.duration_s=0.45", "event=[]", "body.legs=1"))
    page, pictures = compose(
        [analyse_recording(planar, "a", 1), analyse_recording(toppling(), "b", 2)]
    )
    names = [image.name for image in pictures.images]
    assert len(set(names)) == len(names)
    assert {"motion", "motion-2", "elections-1", "elections-2-right"} <= set(names)
    assert ["body.legs", "1", "2"] in page.comparison.settings.rows


def test_playback_shows_the_lifted_foot_and_one_value_per_line() -> None:
    playback = RecordedRun("run", toppling())
    left_n, right_n = (sole_column(playback.run, leg, "force_n") for leg in (0, 1))
    view = playback.at(int(np.flatnonzero((left_n > 0.0) & (right_n == 0.0))[-1]))
    assert view.biped is not None
    assert [foot.cop_m is None for foot in view.biped.feet] == [False, True]
    assert view.biped.com_m[1] > 0.01
    assert len(playback.points()[0]) == 1 + sum(len(plot.names) for plot in playback.curves)
    failed = [event.words for event in playback.events() if event.kind == "election"]
    assert [words.startswith("right leg") for words in failed] == [True] * 4


def test_a_viewer_draws_each_limb_up_to_the_next_joint() -> None:
    trajectory, scenario = toppling().trajectory, toppling().trajectory.scenario
    assert scenario.geometry is not None
    body = viewers.Skeleton(scenario.joints, scenario.link_names, scenario.structure.parents)
    lengths_m = [board.link.length_m for board in scenario.boards]
    state = viewers.Stance(0, trajectory.angles_rad[400].tolist(), [], [], lengths_m)
    pose, stance = state_at(trajectory, 400)
    message = viewer_biped.transforms(scenario.geometry, body, state, stance.trunk)
    frames = {frame["child_frame_id"]: frame for frame in message["transforms"]}
    for board in (0, 1, 3, 4):
        frame = frames[scenario.link_names[board]]
        w, x, y, z = (frame["rotation"][key] for key in "wxyz")
        along = np.array([2 * (x * z + w * y), 2 * (y * z - w * x), 1 - 2 * (x * x + y * y)])
        end_m = lengths_m[board] * along + [*frame["translation"].values()]
        assert end_m == pytest.approx(pose.hinges_m[scenario.joints[board + 1]])
    scene = viewer_biped.scene(scenario.geometry, body, lengths_m, [(0, 0)] * len(lengths_m))
    assert {entity["frame_id"] for entity in scene["entities"]} <= set(frames)


@pytest.mark.parametrize("rendered", [False, True])
def test_the_animation_shows_the_body_move(
    rendered: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(FFMpegWriter, "isAvailable", lambda: False)
    monkeypatch.setattr("decmesh.live.animation.FRAMES_MAX", 2)
    monkeypatch.setenv("PYOPENGL_PLATFORM", "")
    if (backend := working_backend() if rendered else None) is None and rendered:
        pytest.skip("needs EGL or OSMesa (Debian: apt-get install libegl1 libgl1-mesa-dri)")
    with biped_picture(toppling().trajectory, [], backend) as picture:
        path = write_film(toppling(), tmp_path, lambda _: None, picture)
    with Image.open(path) as film:
        centres = []
        for frame in (0, 1):
            film.seek(frame)
            dark = np.array(film.convert("L"))[40:250, :400] < 200
            centres.append(np.nonzero(dark)[1].mean())
    assert centres[1] > centres[0] + 5  # The robot's left is on the right of the picture.


def test_a_still_needs_no_opengl(tmp_path: Path) -> None:
    (path,) = write_stills(toppling(), [0.4], tmp_path)
    assert b"<image" not in path.read_bytes()
