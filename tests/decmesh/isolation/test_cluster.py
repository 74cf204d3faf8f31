"""Tests that a cluster separates its errors from those of custom code, and ends its tasks."""

from importlib import import_module
from multiprocessing import active_children

import pytest

from decmesh.isolation import call_watch, cluster
from decmesh.isolation.cluster import ClusterPool
from decmesh.isolation.machine_errors import MachineError
from decmesh.isolation.workers import never
from tests.decmesh.emulation import needs_dask
from tests.decmesh.isolation.tasks import call_custom, custom_file
from tests.system.rig import eventually

pytestmark = [pytest.mark.slow, pytest.mark.processes, pytest.mark.filterwarnings("ignore")]
pytestmark += [pytest.mark.forked, needs_dask]


def local_cluster(workers):
    """Return a cluster of threads in this process."""
    return import_module("distributed").LocalCluster(
        n_workers=workers,
        threads_per_worker=1,
        processes=False,
        dashboard_address="127.0.0.1:0",
        host="127.0.0.1",
        protocol="tcp://",
    )


def outcomes(file, is_overdue=never, workers=1):
    with local_cluster(workers) as running:
        try:
            with ClusterPool(call_custom, running.scheduler_address) as pool:
                tasks = [(file, False)]
                return pool.run_tasks(tasks, print, lambda _task, error: str(error), is_overdue)
        finally:
            eventually(lambda: not active_children())


def test_a_hang_is_reported_with_its_line(tmp_path, monkeypatch):
    monkeypatch.setattr(call_watch, "TIMEOUT_S", 0.3)
    monkeypatch.setattr(call_watch, "STACK_TIMEOUT_S", 60.0)
    (result,), _ = outcomes(custom_file(tmp_path, "time.sleep(1e6)"))
    assert "mine.py:6" in result


def test_an_exit_of_custom_code_is_its_result(tmp_path):
    (result,), _ = outcomes(custom_file(tmp_path, "os._exit(7)"))
    assert "code 7" in result


def test_a_file_that_no_machine_has_fails_the_run(tmp_path):
    (result,), _ = outcomes(custom_file(tmp_path, "open('absent')"))
    assert "FileNotFoundError" in result


def test_a_file_that_only_the_worker_lacks_is_an_error(tmp_path):
    gains = str(tmp_path / "gains")  # It exists only for the second run, which is the client's.
    call = f"os.path.exists({gains!r}) or (open({gains!r}, 'w').close(), open('absent'))"
    with pytest.raises(MachineError, match="Dask worker") as error:
        outcomes(custom_file(tmp_path, call))
    assert error.value.code == 2


def test_a_worker_without_an_edit_of_the_client_is_an_error(tmp_path, monkeypatch):
    edited = cluster.installed_sources()._replace(edits={"protocol/wire/frames.py": "1"})
    monkeypatch.setattr(cluster, "installed_sources", lambda: edited)
    with pytest.raises(MachineError, match=r"Dask worker.*frames\.py") as error:
        outcomes(custom_file(tmp_path, "pass"))
    assert error.value.code == 2


def test_an_overdue_pool_ends_its_running_task(tmp_path):
    begun = tmp_path / "begun"
    file = custom_file(tmp_path, "pass", f"os.mkdir({str(begun)!r}); time.sleep(1e6)")
    assert outcomes(file, begun.exists) == ([], False)


def test_a_cluster_without_workers_is_reported_while_the_pool_waits(tmp_path, monkeypatch):
    notes = []
    monkeypatch.setattr(cluster, "print_note", notes.append)
    assert outcomes(tmp_path, lambda: bool(notes), workers=0) == ([], False)
    (note,) = notes
    assert "no worker" in note
