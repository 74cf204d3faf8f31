"""Spools of earlier rules keep all their frames, and files that chose such rules get one note."""

import ast
import inspect
import json
from importlib.util import find_spec
from pathlib import Path

import numpy as np
import pytest

from decmesh import Scenario
from decmesh.recording.as_scenario import saved_scenario
from decmesh.recording.reading import read_recording
from decmesh.recording.repeats import simulated_again
from decmesh.recording.trajectory import simulated
from decmesh.scenario.prepare import prepare
from decmesh.scenario.uses import CHECK
from decmesh.upgrade import earlier_rules
from decmesh.upgrade.origin import CHANGED_RULES, EARLIER_RULES, ENCODER_FIX, RULES_DECLARATIONS
from decmesh.upgrade.scenario_files import EFFECT
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.rules import durations
from module_agent.backend import BACKEND_VARIABLE
from plant_server.bus.links import bus_layout
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import canonical, with_current_rules
from protocol.robot.states import State
from tests.commands import decmesh
from tests.compatibility.test_recordings import STORED, assert_replays

pytestmark = pytest.mark.slow

needs_mujoco = pytest.mark.skipif(not find_spec("mujoco"), reason="needs the extra mujoco")
FOLDER = STORED / "0905a8b"
FAILING = FOLDER / "without-roll.spool"
FRICTION = STORED / "0a52a22" / "friction.spool"
SPOOLS = [
    *(pytest.param(FOLDER / f"version-{rules}.spool", id=str(rules)) for rules in (1, 2, 3)),
    pytest.param(FOLDER / "holder-gyroscope.spool", id="holder", marks=needs_mujoco),
    pytest.param(FAILING, id="roll", marks=needs_mujoco),
]


def succeeded(*arguments):
    done = decmesh(*arguments)
    assert done.returncode == ExitCode.OK, done.stderr
    return done


def rules_notes(source, *settings):
    return [note for note in prepare(str(source), settings, CHECK).notes if EFFECT in note]


@pytest.mark.parametrize("spool", SPOOLS)
def test_only_the_stored_rules_repeat_the_motion(spool):
    stored = read_recording(spool).trajectory
    earlier = simulated_again(stored.scenario)
    current = simulated(with_current_rules(stored.scenario))
    np.testing.assert_allclose(earlier.angles_rad, stored.angles_rad, rtol=0, atol=1e-9)
    assert np.abs(current.angles_rad - stored.angles_rad).max() > 1e-7


def test_a_new_run_rejects_a_scenario_with_earlier_rules():
    with pytest.raises(AssertionError, match="stored_factory"):
        simulated(read_recording(FOLDER / "version-1.spool").trajectory.scenario)


def test_only_the_upgrade_package_names_the_events_of_earlier_rules():
    upgrade = Path(earlier_rules.__file__).parent
    names = [kind.__name__ for kind in RULES_DECLARATIONS]
    users = {
        file.parent
        for file in upgrade.parent.rglob("*.py")
        if any(map(file.read_text().__contains__, names))
    }
    assert users == {upgrade}


def assigned_attributes(*classes):
    return {
        node.attr
        for each in classes
        if each.__module__.startswith(("decmesh.", "module_agent."))
        for node in ast.walk(ast.parse(inspect.getsource(each)))
        if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store)
    }


def test_the_earlier_rules_assign_only_attributes_that_the_firmware_has():
    """After a rename in the firmware, mypy would take such an assignment for a new attribute."""
    own = [
        each
        for _, each in inspect.getmembers(earlier_rules, inspect.isclass)
        if each.__module__ == earlier_rules.__name__
    ]
    assert "_calm_s" in assigned_attributes(*own)
    for each in own:
        on_self = {
            name for name in assigned_attributes(each) if f"self.{name}" in inspect.getsource(each)
        }
        assert on_self <= assigned_attributes(*each.__mro__[1:]), each


@pytest.mark.parametrize("spool", SPOOLS)
def test_every_reader_opens_the_whole_run(spool, tmp_path):
    assert_replays(spool)
    succeeded("report", spool, "--out", tmp_path)
    assert (tmp_path / "report.html").stat().st_size
    succeeded("export", spool, "--to", "npz", "--out", tmp_path)
    assert (tmp_path / "ticks.npz").stat().st_size
    succeeded("recover", spool, "--out", tmp_path / "run")
    for source in (spool, tmp_path / "run" / "run.mcap"):
        frames = json.loads(succeeded("log", source, "--frames", "--json").stdout)["frames"]
        assert frames
        assert all(frame["size_bytes"] for frame in frames)


@pytest.mark.parametrize("spool", SPOOLS)
def test_save_gives_one_reason_and_writes_no_rules(spool, tmp_path):
    file = tmp_path / "saved.toml"
    done = decmesh("save", spool, "--out", file)
    assert (done.returncode, done.stderr.splitlines()) == (ExitCode.FAILED, [CHANGED_RULES])
    assert "rules =" not in file.read_text()
    assert not rules_notes(file)


@pytest.mark.parametrize("spool", SPOOLS)
def test_explain_follows_up_by_the_stored_rules(spool, tmp_path):
    file = tmp_path / "explained.toml"
    done = succeeded("explain", spool, "--runs", "2", "--out", file, "--json")
    is_failing = spool == FAILING
    assert json.loads(done.stdout)["status"] == ("fail" if is_failing else "pass")
    assert done.stderr.count(EARLIER_RULES) == file.exists() == is_failing
    if is_failing:
        assert "rules =" not in file.read_text()
        code = decmesh("test", file, "--workers", "1", "--out", tmp_path / "test").returncode
        verdict = "passes" if code == ExitCode.OK else "still fails"
        assert f"under the current rules, the saved scenario {verdict}\n" in done.stderr
        assert file.read_text().splitlines()[1] == f"# Under the current rules, it {verdict}."


def test_a_run_that_names_no_rules_is_followed_up_by_the_first(monkeypatch):
    """An obstacle would arise in the repeat of the run's ticks, so a short follow-up suffices."""
    for name, value in (("TAIL_S", 0.5), ("FOLLOW_UP_S", 1.0), ("DOUBLINGS", 0)):
        monkeypatch.setattr(durations, name, value)
    recording = read_recording(STORED / "b96ceff" / "lockstep")
    follow_up = RunAnalysis(recording, follow_up=FollowUpPolicy.TEST).follow_up
    assert follow_up.obstacle is None
    assert follow_up.simulated_s > 0


@pytest.mark.parametrize("spool", SPOOLS)
def test_a_resolved_scenario_is_migrated_with_one_note(spool, tmp_path):
    file, stored = tmp_path / "scenario.json", read_recording(spool).trajectory.scenario
    file.write_bytes(canonical(stored))
    assert len(rules_notes(file)) == 1
    file.write_bytes(canonical(prepare(str(file), (), CHECK).scenario))
    assert not rules_notes(file)


@needs_mujoco
@pytest.mark.parametrize("failsafe", [1, 2, 3, 4])
@pytest.mark.parametrize("body", [1, 2])
def test_earlier_values_get_one_note_and_change_nothing(failsafe, body):
    settings = f"failsafe.rules={failsafe}", f"body.rules={body}"
    assert len(rules_notes("biped", *settings)) == ((failsafe, body) != (4, 2))
    stated, plain = (prepare("biped", each, CHECK).scenario for each in (settings, ()))
    assert canonical(stated) == canonical(plain)


@needs_mujoco
def test_two_legs_that_were_saved_without_sideways_balance_load(tmp_path):
    lines = saved_scenario(STORED / "aeaa330" / "two-legs").text.splitlines(keepends=True)
    saved = tmp_path / "saved.toml"
    saved.write_text("".join(line for line in lines if not line.startswith("sideways_")))
    assert not rules_notes(saved)


@needs_mujoco
@pytest.mark.parametrize("name", ["chain", "biped"])
def test_a_written_file_never_states_the_rules(name, tmp_path):
    source = tmp_path / "source.toml"
    source.write_text(f'extends = "{name}"\nfailsafe.rules = 2\nbody.rules = 1')
    changed = Scenario(source, {"failsafe.rules": 3, "run.seed": 7})
    for index, scenario in enumerate((changed, Scenario(name, {"failsafe.rules": 3}))):
        assert "rules =" not in Path(scenario.save(tmp_path / f"{index}.toml")).read_text()


@pytest.mark.parametrize("backend", ["c", "python"])
def test_a_run_whose_held_encoder_seemed_stuck_opens_whole(backend, tmp_path, monkeypatch):
    monkeypatch.setenv(BACKEND_VARIABLE, backend)
    assert State.SAFE in read_recording(FRICTION).trajectory.state
    assert_replays(FRICTION)
    assert "cannot regenerate" not in succeeded("recover", FRICTION, "--out", tmp_path).stderr
    assert_replays(tmp_path)


def test_save_names_the_change_of_the_encoder_check(tmp_path):
    done = decmesh("save", FRICTION, "--out", tmp_path / "saved.toml")
    assert done.returncode == ExitCode.FAILED
    assert ENCODER_FIX.description in done.stderr


def test_a_stored_run_keeps_the_slots_that_were_too_short_for_its_rule():
    spool = STORED / "fa11e97" / "short-slots.spool"
    assert_replays(spool)
    stored = read_recording(spool).trajectory
    current = with_current_rules(stored.scenario)
    sizes = [max(bus_layout(each).sizes.values()) for each in (stored.scenario, current)]
    assert sizes == [56, 64]
    assert current.digest == stored.scenario.digest
    assert CHANGED_RULES in " ".join(saved_scenario(spool).text.replace("#", "").split())
