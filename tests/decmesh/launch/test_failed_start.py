"""A start that failed leaves no file of its own, and never removes another."""

import pytest

from decmesh.launch.failed_start import cleared_if_start_fails
from decmesh.launch.folders import CLAIM, subfolders
from decmesh.launch.processes import SCENARIO, SPOOL
from decmesh.scenario.load import load
from plant_server.spool.spool import SpoolWriter
from protocol.process.stop_signals import StoppedError
from tests.decmesh.launch.test_run import in_twin


def names(folder):
    return {path.name for path in folder.iterdir()}


@pytest.mark.parametrize(("last_tick", "is_kept"), [(-11, False), (-1, False), (0, True)])
def test_only_a_run_without_results_is_removed(tmp_path, last_tick, is_kept):
    whole, folder = in_twin(tmp_path, []), tmp_path / "out"
    folder.mkdir()
    with SpoolWriter(folder / SPOOL, whole.scenario) as writer:
        for record in (record for record in whole.ticks if record.tick <= last_tick):
            writer.append(record, None)
    own, others = {SCENARIO, "hip.board.json"}, {"notes", "knee.board.json"}
    for name in own | others:
        (folder / name).touch()
    scenario = load("paper", ['board.hip.command=["agent"]'])
    with pytest.raises(StoppedError), cleared_if_start_fails(scenario, folder):
        raise StoppedError
    assert names(folder) == (others | own | {SPOOL} if is_kept else others)


def test_an_error_after_the_results_removes_nothing(tmp_path):
    files = {SCENARIO, "summary.json", "run.mcap"}
    for name in files:
        (tmp_path / name).touch()
    with pytest.raises(StoppedError), cleared_if_start_fails(load("paper"), tmp_path):
        raise StoppedError
    assert names(tmp_path) == files


@pytest.mark.parametrize("has_result", [False, True])
def test_subfolders_are_removed_after_an_error_only_if_all_are_empty(tmp_path, has_result):
    def fail():
        with subfolders(tmp_path, ["a", "b"]) as (first, _):
            assert names(first) == {CLAIM}
            if has_result:
                (first / "summary.json").touch()
            raise StoppedError

    with pytest.raises(StoppedError):
        fail()
    assert names(tmp_path) == ({"a", "b"} if has_result else set())
