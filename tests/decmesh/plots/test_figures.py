import sys
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from subprocess import run as run_process

import numpy as np
import pytest

from decmesh.plots import experiment_files
from decmesh.plots.drawing import POSES, equidistant_samples
from decmesh.plots.experiment_files import (
    FILES,
    _digest,
    can_render_in_advance,
    write_experiment_figures,
)
from decmesh.plots.figures import (
    _frame,
    _motion,
    encode_figure,
    stacked_figure,
)
from decmesh.recording.trajectory import Trajectory, spans, trajectory
from decmesh.scenario.load import load
from tests.decmesh import recordings
from tests.decmesh.reference_runs import run_twin

EXTENSIONS = ("svg", "png", "pdf")


def run(*overrides: str) -> Trajectory:
    return recordings.run("paper", "run.duration_s=0.5", *overrides)


@pytest.fixture(scope="module")
def distributed() -> Trajectory:
    return run()


@pytest.mark.slow
def test_figures_are_identical_on_any_number_of_cores(distributed, tmp_path, monkeypatch):
    original = run("election.enabled=false")

    def written(cores, rendered=list):
        monkeypatch.setattr(experiment_files, "usable_cores", lambda: cores)
        paths = write_experiment_figures(original, distributed, tmp_path, rendered)
        return {path.name: path.read_bytes() for path in paths}

    files, names = written(1), ("original", "distributed", "comparison")
    shares = experiment_files._simulated_files([original.scenario, distributed.scenario])
    in_advance = [*map(next, shares)]
    assert {digest for digest, *_ in in_advance} == {_digest([original, distributed])}
    of_other_runs = b"digest", ("original", "png"), b"content"
    assert files == written(2, lambda: [*in_advance, of_other_runs])
    assert list(files) == [f"{name}.{extension}" for name in names for extension in EXTENSIONS]
    assert [b"Enabled" in files[f"{name}.svg"] for name in names] == [False, True, True]
    assert b"Original:" in files["comparison.svg"]
    assert b"<dc:date>" not in files["original.svg"]
    assert b"CreationDate" not in files["original.pdf"]


def test_files_of_the_same_runs_are_not_rendered_again(distributed, tmp_path):
    runs = distributed, distributed
    rendered = [(_digest(runs), file, ".".join(file).encode()) for file in FILES]
    paths = write_experiment_figures(*runs, tmp_path, lambda: rendered)
    assert [path.read_text() for path in paths] == [path.name for path in paths]


def test_digest_covers_the_motion_the_boards_and_the_events(distributed):
    pushed = run("event=[{at_s=0.1, do='push', segment='trunk', force_n=10.0, duration_s=0.1}]")
    changes = [
        {name: getattr(distributed, name) + 1} for name in ("angles_rad", "state", "enabled")
    ]
    changes += {"events": pushed.events}, {"scenario": pushed.scenario}, {"ending": "stopped"}, {}
    assert len({_digest([replace(distributed, **each)]) for each in changes}) == len(changes)


@pytest.mark.parametrize(
    ("cores", "overrides", "expected"),
    [
        (2, [], True),
        (1, [], False),
        (2, ["run.mode=realtime"], False),
        (2, ["board.knee.command=['true']"], False),
    ],
)
def test_only_built_in_boards_in_lockstep_render_in_advance(
    cores, overrides, expected, monkeypatch
):
    monkeypatch.setattr(experiment_files, "usable_cores", lambda: cores)
    assert can_render_in_advance(load("paper", overrides)) == expected


@pytest.mark.slow
def test_limits_contain_every_motion(distributed: Trajectory) -> None:
    far = replace(distributed, angles_rad=3.0 * distributed.angles_rad)
    motions = [_motion(distributed), _motion(far)]
    frame = _frame(motions)
    for motion in motions:
        for points_m, window in (
            (motion.com_m, frame.com),
            (motion.joints_m.reshape(-1, 2), frame.body),
        ):
            for low_high_m, values_m in zip(window, points_m.T, strict=True):
                assert low_high_m[0] < values_m.min()
                assert values_m.max() < low_high_m[1]


@pytest.mark.slow
@pytest.mark.parametrize("ticks", [1, 2, 30])
def test_short_run_that_ends_in_nan_is_drawn(distributed: Trajectory, ticks: int) -> None:
    angles_rad = distributed.angles_rad[: ticks + 1].copy()
    angles_rad[-1] = np.nan
    short = replace(
        distributed,
        angles_rad=angles_rad,
        torques_nm=distributed.torques_nm[:ticks],
        enabled=distributed.enabled[:ticks],
    )
    assert encode_figure(stacked_figure([("", short)], strip=True), "png")


@pytest.mark.slow
def test_many_segments_are_drawn(tmp_path: Path) -> None:
    """Draw nine segments, which is more than there are colours, with elections enabled."""
    segments = 9
    boards = "".join(
        f'[[board]]\njoint = "j{i}"\ncontrols = "link-orientation"\ninitial_deg = 2.0\n'
        f"imu = {str(i == segments - 1).lower()}\n"
        "[board.servo]\nkp_nm_rad = 100.0\nkd_nm_s_rad = 1.0\n"
        f'[board.link]\nname = "link{i}"\nmass_kg = 2.0\nlength_m = 0.2\ncom_m = 0.1\n'
        for i in range(segments)
    )
    path = tmp_path / "nine.toml"
    path.write_text(f"[run]\nduration_s = 0.1\n[election]\nrounds = 8\n{boards}", encoding="utf-8")
    scenario = load(str(path))
    assert encode_figure(
        stacked_figure([("", trajectory(scenario, *run_twin(scenario)))], strip=True), "png"
    )


def test_poses_are_equidistant_and_include_both_ends() -> None:
    times_s = np.linspace(0.0, 5.0, 501)
    height_m = np.exp(-3.0 * times_s)
    joints_m = np.zeros((501, 2, 2))
    joints_m[:, 1, 1] = height_m
    poses = equidistant_samples(joints_m)
    assert (poses[0], poses[-1]) == (0, 500)
    gaps_m = [height_m[a] - height_m[b] for a, b in pairwise(poses)]
    # A pose can be one sample late, which is 3 % of the remaining distance.
    assert max(gaps_m) <= 1.0 / (POSES - 1) + 0.03


def test_body_at_rest_has_its_first_and_last_pose() -> None:
    assert equidistant_samples(np.zeros((5, 2, 2))) == [0, 4]
    assert equidistant_samples(np.zeros((1, 2, 2))) == [0]


@pytest.mark.parametrize(
    ("flags", "expected"),
    [("", []), ("0", []), ("1", [(0, 1)]), ("0110", [(1, 3)]), ("1011", [(0, 1), (2, 4)])],
)
def test_spans_cover_the_set_flags(flags: str, expected: list[tuple[int, int]]) -> None:
    assert list(spans(np.array([letter == "1" for letter in flags], dtype=bool))) == expected


@pytest.mark.slow
def test_metrics_do_not_import_matplotlib_and_figures_do_not_import_pyplot() -> None:
    code = (
        "import sys, decmesh.metrics.posture.indices, decmesh.verdict.summary;"
        "import decmesh.text.table_ii;"
        "assert 'matplotlib' not in sys.modules;"
        "import decmesh.plots.figures; assert 'matplotlib.pyplot' not in sys.modules"
    )
    result = run_process(
        [sys.executable, "-c", code],
        check=False,
        capture_output=True,
        text=True,
    )
    assert result.returncode == 0, result.stderr
