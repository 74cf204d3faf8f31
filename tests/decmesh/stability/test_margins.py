"""Margins from the unit circle against the eigenvalues of the whole."""

from math import inf
from pathlib import Path

import numpy as np
import pytest

from decmesh.scenario.load import load
from decmesh.stability.closed_loop import ClosedLoop, Tuning
from decmesh.stability.frequency_response import growing_roots, stable
from decmesh.stability.margins import joint_edges
from decmesh.stability.stability import stability
from tests.decmesh.stability.bodies import four_joints

QUIET = [f"board.{i}.servo.kd_nm_s_rad={kd}" for i, kd in enumerate((100, 20, 20, 1))]


def source(name: str, folder: Path) -> str:
    return four_joints(folder) if name == "four" else name


@pytest.mark.slow
@pytest.mark.parametrize("name", ["paper", "hardware", "four"])
def test_roots_that_grow_are_counted_without_their_values(name: str, tmp_path: Path) -> None:
    loop = ClosedLoop(load(source(name, tmp_path)))
    n, mode = len(loop.scenario.boards), loop.modes[0]
    chance = np.random.default_rng(1)
    counts = set()
    for _ in range(40):
        tuning = Tuning(
            np.exp(chance.normal(0.0, 1.0, n)),
            np.exp(chance.normal(0.0, 1.5, n)),
            chance.integers(0, 30, n),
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
        ("four", QUIET),
    ],
)
def test_a_stable_loop_is_at_the_edge_where_its_margins_end(
    name: str, settings: list[str], tmp_path: Path
) -> None:
    """One per cent within each bound it is stable, one per cent beyond it is not."""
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
        for further, stands in ((0, True), (1, False)):
            delays = tuning.delay_ticks + ((ticks + further) * unit).astype(np.int64)
            assert stable(loop, tuning._replace(delay_ticks=delays)) is stands


def test_without_an_integral_a_servo_that_is_too_weak_has_an_edge_at_rest(tmp_path: Path) -> None:
    """K_p = m g h / (m g h + ...): a static balance, on the circle at z = 1."""
    loop = ClosedLoop(load(four_joints(tmp_path), QUIET))
    edges = joint_edges(loop, loop.modes[0])
    assert max(edge for edge in edges[0].gains if edge < 1.0) == pytest.approx(763.734 / 800.0)
