"""`decmesh.run` and `decmesh.Robot` give the same motion and recordings as the command line."""

from dataclasses import asdict
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import decmesh
from decmesh import packages
from plant_server.native.block import Block
from plant_server.session.status import status
from protocol.version import RELEASE
from tests.decmesh import recordings
from tests.recorded import first_difference, read_spool_of

SHORT = {"run.duration_s": 0.2}


def digest(result: Any) -> str:
    return str(result.summary["state_sha256"])


def test_a_python_run_matches_the_command_line() -> None:
    result = decmesh.run("paper", set=SHORT, seed=3)
    assert digest(result) == recordings.run("paper", "run.duration_s=0.2").state_sha256
    assert (result.scenario.run.seed, result.ending) == (3, "complete")
    assert repr(result) == "<Result of paper: complete after 0.2 s, 200 ticks>"


@pytest.mark.slow
@pytest.mark.parametrize("name", ["paper", "can-fd"])
def test_a_result_needs_no_tick_records_for_its_arrays(name, monkeypatch):
    robot = decmesh.Robot(name, set=SHORT)
    robot.step(30)
    robot.push(20.0, duration_s=0.01)
    robot.do("unplug", joint="knee", duration_s=0.05)
    robot.step(100)
    early = robot.result()
    robot.step(100)
    for result in early, robot.result():
        with monkeypatch.context() as patch:
            patch.delattr(Block, "records")
            run, verdicts = result.ticks, result.verdicts
        recorded = result._analysis
        np.testing.assert_equal(asdict(run), asdict(recorded.trajectory))
        assert verdicts == list(recorded.verdicts)
    assert (early.ticks.ticks, run.ticks) == (130, 200)
    assert robot.torques_nm.tolist() == run.torques_nm[-1].tolist()


def test_the_step_size_does_not_change_the_run() -> None:
    robot = decmesh.Robot("paper", set=SHORT)
    assert (robot.tick, robot.joints) == (0, ["ankle", "knee", "hip"])
    assert np.degrees(robot.orientations_rad) == pytest.approx([-4.0, -8.0, 33.0])
    while robot.step(7):
        assert robot.time_s == pytest.approx(robot.tick * 1e-3)
    assert robot.over
    assert not robot.fallen
    assert not robot.step()
    result = robot.result()
    assert digest(result) == digest(decmesh.run("paper", set=SHORT))
    assert (robot.angles_rad == result.ticks.angles_rad[-1]).all()
    assert (robot.rates_rad_s == result.ticks.rates_rad_s[-1]).all()
    assert (robot.torques_nm == result.ticks.torques_nm[-1]).all()
    assert (robot.enabled == (result.ticks.enabled[-1] > 0)).all()


@pytest.mark.slow
def test_events_take_effect_in_the_next_tick_and_replay(tmp_path: Path) -> None:
    robot = decmesh.Robot("paper", set=SHORT)
    robot.step(50)
    robot.push(np.float64(40.0), duration_s=0.02)
    robot.do("cut", link="ankle-knee", duration_s=0.03)
    robot.do("unplug", joint="hip")
    robot.step(100)
    result = robot.result()
    events = [(event.tick, event.what) for event in result.events if event.tick > 0]
    assert events[:4] == [(50, "push"), (51, "link"), (51, "sides"), (52, "unplug")]
    assert result.events[-1].time_s == pytest.approx(0.081)  # The cut lasts its 30 ticks.
    assert result.ending == "stopped"
    spool = read_spool_of(result.save(tmp_path / "run"))
    assert first_difference(spool) is None
    assert digest(decmesh.load(tmp_path / "run")) == digest(result)


def test_save_rejects_a_non_empty_folder(tmp_path: Path) -> None:
    (tmp_path / "mine.txt").touch()
    with pytest.raises(FileExistsError, match="is not empty"):
        decmesh.run("paper", set=SHORT).save(tmp_path)
    assert [path.name for path in tmp_path.iterdir()] == ["mine.txt"]


@pytest.mark.parametrize(
    ("kind", "event", "message"),
    [
        ("push", {"segment": "arm", "force_n": 1.0}, "unknown segment 'arm'"),
        ("push", {"segment": "trunk", "force_n": "1"}, "force_n: '1' is not a number"),
        ("plug", {"joint": "knee"}, "knee is plugged in already"),
        ("unload", {"segment": "trunk", "mass_kg": 99.0}, "trunk: "),
        ("sing", {}, "'sing'"),
    ],
)
def test_an_invalid_event_raises_event_error(
    kind: str, event: dict[str, Any], message: str
) -> None:
    with pytest.raises(decmesh.EventError, match=message):
        decmesh.Robot("paper").do(kind, **event)


def test_the_result_is_unavailable_before_the_first_step() -> None:
    with pytest.raises(ValueError, match="no ticks"):
        decmesh.Robot("paper").result().summary  # noqa: B018 - evaluated lazily


def test_realtime_needs_processes() -> None:
    with pytest.raises(decmesh.ScenarioError, match="realtime needs processes"):
        decmesh.Robot("paper", set={"run.mode": "realtime"})


def test_arrays_have_their_documented_shapes() -> None:
    result = decmesh.run("paper", set=SHORT)
    assert result.ticks.orientations_rad.shape == (201, 3)
    assert result.epochs is not None
    assert result.epochs.w_rad.shape == (2, 3)
    assert set(result.indices) == {"TS", "KNEE", "BS"}
    assert decmesh.run("paper", set={**SHORT, "election.enabled": False}).epochs is None


@pytest.mark.processes
def test_separate_processes_give_the_same_motion() -> None:
    result = decmesh.run("paper", set=SHORT, processes=True)
    assert digest(result) == digest(decmesh.run("paper", set=SHORT))
    assert result.summary["mode"] == "processes"


def test_a_shadowed_package_raises_import_error(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.delitem(vars(decmesh), "run", raising=False)
    monkeypatch.setitem(packages.LANDMARKS, "protocol", "absent.py")
    with pytest.raises(ImportError, match="package protocol"):
        decmesh.run  # noqa: B018 - imported lazily


def test_dir_lists_exactly_the_public_names() -> None:
    assert dir(decmesh) == decmesh.__all__
    assert all(getattr(decmesh, name) is not None for name in decmesh.__all__)
    with pytest.raises(AttributeError, match="has no attribute 'fly'"):
        decmesh.fly  # noqa: B018 - the access itself raises


def test_the_version_is_the_release() -> None:
    assert decmesh.__version__ == RELEASE


def test_boards_have_the_states_that_the_status_reports() -> None:
    robot, seen = decmesh.Robot("paper", set=SHORT), set()
    robot.unplug("knee", duration_s=0.02)
    for ticks in [1] * 30 + [20] * 4:
        robot.step(ticks)
        reported = status(robot._twin.lockstep, robot._watch).boards
        assert robot.boards == {board.joint: board.state for board in reported}
        seen.add(robot.boards["knee"])
    assert seen >= {"absent", "syncing", "running"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "keys", "kind"),
    [
        ("loss", {"loss": 0.5, "duration_s": 0.1}, "faults"),
        ("delay", {"delay_ms": 3, "link": "knee-hip"}, "faults"),
        ("translate", {"peak_to_peak_m": 0.01, "stimulus": {"kind": "prts"}}, "translation"),
    ],
)
def test_a_command_name_gives_the_same_event(name: str, keys: dict[str, Any], kind: str) -> None:
    robot = decmesh.Robot("paper", set=SHORT)
    robot.do(name, **keys)
    robot.step(200)
    scheduled = decmesh.run("paper", set={**SHORT, "event": [{"do": kind, "at_s": 0, **keys}]})
    assert digest(robot.result()) == digest(scheduled) != digest(decmesh.run("paper", set=SHORT))
