"""The number of workers of a sweep."""

import os
from pathlib import Path

import pytest

from decmesh.failure import FailedError
from decmesh.isolation import machine
from decmesh.sweep.pool import worker_pool
from protocol.process import cpu_times

V1 = "4:memory:/other\n3:cpu,cpuacct:/pod/box"


def process_id(_task: int) -> int:
    return os.getpid()


def v1_files(folder: str, quota_us: int) -> dict[str, str]:
    values = {"quota": quota_us, "period": 100_000}
    return {f"cpu,cpuacct/{folder}/cpu.cfs_{name}_us": str(us) for name, us in values.items()}


@pytest.fixture
def groups(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A folder that stands for `/proc` and `/sys/fs/cgroup` on a host with 64 cores."""
    monkeypatch.setattr(cpu_times, "PROC", tmp_path)
    monkeypatch.setattr(cpu_times, "CGROUPS", tmp_path)
    monkeypatch.setattr(machine, "cores", lambda: 64)
    return tmp_path


def write(folder: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(f"{text}\n", encoding="utf-8")


@pytest.mark.parametrize(
    ("cgroup", "files", "cores"),
    [
        ("0::/", {}, 64),
        ("0::/", {"cpu.max": "max 100000"}, 64),
        ("0::/", {"cpu.max": "10000 100000"}, 1),
        ("0::/", {"cpu.max": "250000 100000"}, 3),
        ("0::/", {"cpu.max": "9000000 100000"}, 64),
        ("0::/pod/box", {"pod/cpu.max": "200000 100000", "pod/box/cpu.max": "8 1"}, 2),
        ("0::/pod/box", {"pod/cpu.max": "max 100000", "pod/box/cpu.max": "8 1"}, 8),
        (V1, v1_files(".", 400_000), 4),
        (V1, v1_files("pod", 200_000) | v1_files("pod/box", -1), 2),
        (V1, v1_files("pod/box", -1), 64),
    ],
)
def test_the_tightest_quota_limits_the_cores(
    groups: Path, cgroup: str, files: dict[str, str], cores: int
) -> None:
    write(groups, {"self/cgroup": cgroup, **files})
    assert machine.usable_cores() == cores


@pytest.mark.slow
@pytest.mark.parametrize(("workers", "processes"), [(None, 2), (1, 1), (3, 3)])
def test_a_pool_has_the_given_workers_or_those_of_the_quota(
    groups: Path, workers: int | None, processes: int
) -> None:
    write(groups, {"self/cgroup": "0::/", "cpu.max": "2 1"})
    with worker_pool(process_id, None, workers, import_main=False, may_fork=lambda _: True) as pool:
        ids, _complete = pool.run_tasks(range(8), lambda _id: None)
    assert len(set(ids)) == processes


@pytest.mark.parametrize("workers", [0, -1, 10**6])
def test_a_number_out_of_range_is_rejected(workers: int) -> None:
    with pytest.raises(FailedError, match=f"--workers {workers} is out of range"):
        worker_pool(process_id, None, workers)
