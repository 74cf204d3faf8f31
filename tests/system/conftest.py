"""Fixtures that start real processes and ensure that none outlives its test."""

import contextlib
import os
import signal
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from decmesh.launch import rigs
from decmesh.metrics.posture import settling
from decmesh.scenario.load import load
from decmesh.verdict.rules import durations
from tests.ports import in_rig_folder_only
from tests.system.c_board import program  # noqa: F401 - a fixture
from tests.system.rig import Rig


@pytest.fixture
def _short_follow_up(monkeypatch: pytest.MonkeyPatch) -> None:
    """Give `decmesh.test` one short follow-up, which the paper's healthy robot still passes."""
    monkeypatch.setattr(durations, "FOLLOW_UP_S", 5.0)
    monkeypatch.setattr(durations, "TAIL_S", 1.0)
    monkeypatch.setattr(durations, "DOUBLINGS", 0)
    monkeypatch.setattr(settling, "QUIET_S", 4.0)


@pytest.fixture
def make_rig(tmp_path: Path) -> Iterator[Callable[..., Rig]]:
    """Yield a factory for rigs on free ports, and kill all their processes afterwards."""
    with contextlib.ExitStack() as claims:
        created: list[Rig] = []

        def make(*settings: str, source: str = "paper") -> Rig:
            folder = tmp_path / f"rig{len(created)}"
            folder.mkdir()
            claim = rigs.claim(load(source, list(settings)), folder)
            placed = claims.enter_context(in_rig_folder_only(claim))
            created.append(Rig(folder, placed))
            return created[-1]

        yield make
        for process in (process for rig in created for process in rig.processes):
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
