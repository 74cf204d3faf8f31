"""Tests that processes are pinned to one core each, but only if they outnumber the cores."""

import os
import subprocess
from collections.abc import Iterator

import pytest

from decmesh.isolation.machine import pin_to_core

pytestmark = pytest.mark.skipif(not hasattr(os, "sched_setaffinity"), reason="needs Linux")


@pytest.fixture
def sleeper() -> Iterator[int]:
    with subprocess.Popen(["sleep", "100"]) as process:
        yield process.pid
        process.kill()


def test_cores_are_assigned_in_ascending_then_descending_order(sleeper: int) -> None:
    cores = sorted(os.sched_getaffinity(0))
    for role, core in enumerate([*cores, *reversed(cores), *cores]):
        pin_to_core(sleeper, role, len(cores) + 1)
        assert os.sched_getaffinity(sleeper) == {core}


@pytest.mark.parametrize(
    ("allowed", "expected"), [({0, 1}, "0110"), ({0, 1}, "011110000"), ({2, 3, 5}, "2355335532222")]
)
def test_the_plant_shares_its_core_with_the_last_boards(
    allowed: set[int], expected: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    pinned: list[int] = []
    monkeypatch.setattr(os, "sched_getaffinity", lambda _pid: allowed)
    monkeypatch.setattr(os, "sched_setaffinity", lambda _pid, cores: pinned.extend(cores))
    for role in range(len(expected)):
        pin_to_core(0, role, len(expected))
    assert "".join(map(str, pinned)) == expected


def test_processes_are_not_pinned_if_each_can_have_a_core(sleeper: int) -> None:
    all_cores = os.sched_getaffinity(0)
    pin_to_core(sleeper, 0, len(all_cores))
    assert os.sched_getaffinity(sleeper) == all_cores


def test_launcher_confined_to_one_core_pins_nothing(sleeper: int) -> None:
    """With a single allowed core, as under `taskset`, there is nothing to distribute."""
    before = os.sched_getaffinity(0)
    try:
        os.sched_setaffinity(0, {min(before)})
        pin_to_core(sleeper, 1, 4)
    finally:
        os.sched_setaffinity(0, before)
    assert os.sched_getaffinity(sleeper) == before


def test_pinning_an_exited_process_is_harmless(sleeper: int) -> None:
    os.kill(sleeper, 9)
    os.waitpid(sleeper, 0)
    all_cores = os.sched_getaffinity(0)
    pin_to_core(sleeper, 0, 1000)
    assert os.sched_getaffinity(0) == all_cores
