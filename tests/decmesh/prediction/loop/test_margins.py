"""Margins from the frequency response, compared with the eigenvalues of the closed loop."""

from math import inf
from pathlib import Path

import numpy as np
import pytest

from decmesh.prediction.loop.closed_loop import ClosedLoop, Tuning
from decmesh.prediction.loop.frequency_response import growing_roots, stable
from decmesh.prediction.loop.margins import joint_edges
from decmesh.prediction.stability import stability
from decmesh.scenario.load import load
from tests.decmesh.prediction.bodies import four_joints

STABLE_DAMPINGS = [f"board.{i}.servo.kd_nm_s_rad={kd}" for i, kd in enumerate((100, 20, 20, 1))]


def source(name: str, folder: Path) -> str:
    return four_joints(folder) if name == "four" else name


@pytest.mark.slow
@pytest.mark.parametrize("name", ["paper", "hardware", "four"])
def test_unstable_root_count_matches_the_eigenvalues(name: str, tmp_path: Path) -> None:
    loop = ClosedLoop(load(source(name, tmp_path)))
    n, mode = len(loop.scenario.boards), loop.modes[0]
    random = np.random.default_rng(1)
    counts = set()
    for _ in range(40):
        tuning = Tuning(
            np.exp(random.normal(0.0, 1.0, n)),
            np.exp(random.normal(0.0, 1.5, n)),
            random.integers(0, 30, n),
        )
        roots = np.linalg.eigvals(loop.step(mode, tuning))
        counts.add(count := growing_roots(loop, mode, tuning))
        assert count == np.count_nonzero(np.abs(roots) >= 1.0)
    assert len(counts) > 3


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "settings"),
    [
        ("paper", []),
        ("paper", ["election.disabled_holds=link-orientation"]),
        ("hardware", []),
        ("human-delay", []),
        ("four", STABLE_DAMPINGS),
    ],
)
def test_stability_changes_at_the_reported_margins(
    name: str, settings: list[str], tmp_path: Path
) -> None:
    """The loop is stable 1 % inside each bound and unstable 1 % outside it."""
    loop = ClosedLoop(load(source(name, tmp_path), settings))
    scenario, tuning = loop.scenario, loop.tuning
    for board, joint in enumerate(stability(scenario).joints):
        unit = np.eye(len(scenario.boards))[board]
        assert joint.gain is not None
        assert joint.kd_nm_s_rad is not None
        for field, scale, (low, high) in (
            ("gains", 1.0, joint.gain),
            ("dampings", scenario.boards[board].servo.kd_nm_s_rad, joint.kd_nm_s_rad),
        ):
            for edge, inwards in ((low, 1.0), (high, -1.0)):
                for step in (0.01, -0.01) if 0.0 < edge < inf else ():
                    factor = edge / scale * (1.0 + inwards * step)
                    changed = tuning._replace(**{field: 1.0 + (factor - 1.0) * unit})
                    assert stable(loop, changed) is (step > 0.0)
        assert joint.delay_s_max is not None
        ticks = round(joint.delay_s_max / scenario.run.tick_s) - tuning.delay_ticks[board]
        for further, expected in ((0, True), (1, False)):
            delays = tuning.delay_ticks + ((ticks + further) * unit).astype(np.int64)
            assert stable(loop, tuning._replace(delay_ticks=delays)) is expected


def test_lower_gain_margin_without_an_integral_is_the_static_balance(tmp_path: Path) -> None:
    """The lower gain margin is m g h / K_p: the static balance, with a root at z = 1."""
    loop = ClosedLoop(load(four_joints(tmp_path), STABLE_DAMPINGS))
    edges = joint_edges(loop, loop.modes[0])
    assert max(edge for edge in edges[0].gains if edge < 1.0) == pytest.approx(763.734 / 800.0)
