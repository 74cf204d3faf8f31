"""The advice, memory and text of `check` for chains of many joints."""

import tracemalloc
from pathlib import Path

import pytest

from decmesh.check import advice
from decmesh.check.rotor_advice import changes_rotors, rotor_overrides
from decmesh.check.text import stability_text
from decmesh.check.text.advice_text import advice_lines
from decmesh.check.text.redundancy_text import bridge_lines
from decmesh.cli import tuning
from decmesh.prediction.loop.closed_loop import ClosedLoop
from decmesh.prediction.loop.cuts import skipped_cuts
from decmesh.prediction.loop.margins import joint_edges
from decmesh.prediction.loop.switched import switched_stability
from decmesh.prediction.network.planar_robots import BOTH_LEGS
from decmesh.prediction.redundancy import redundancy
from decmesh.prediction.stability import Stability
from decmesh.scenario.load import load
from protocol.robot.gains import with_upright_gains
from tests.decmesh.check.advised import stability_with_advice
from tests.decmesh.prediction.bodies import chain, four_joints

GIVEN_GAINS = ["board.*.servo.kp_nm_rad=1", "board.*.servo.kd_nm_s_rad=50"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("joints", "gains", "needs_sway"), [(10, [], False), (10, GIVEN_GAINS, True), (20, [], True)]
)
def test_rotors_keep_the_elections(tmp_path, monkeypatch, joints, gains, needs_sway):
    # The margins and the candidates without rotors take a minute for twenty joints.
    monkeypatch.setattr(advice, "stability", lambda _: Stability(stable=False))
    monkeypatch.setattr(advice, "RATIOS_S", [])
    source = chain(tmp_path, joints)

    def apply(overrides):
        settings = ["run.substeps=auto", f"board.*.lumped_delay_ms={joints}", *gains]
        return load(source, [*settings, *overrides])

    overrides = stability_with_advice(apply(()), apply).advice
    assert changes_rotors(overrides)
    assert ("board.*.controls=body-sway" in overrides) == needs_sway
    assert apply(overrides).election.enabled
    assert switched_stability(apply(overrides)).stable is True


def test_a_given_rotor_is_never_reduced(tmp_path):
    source, given = chain(tmp_path, 6), ["board.2.actuator.armature_kg_m2=0.1"]
    candidates = rotor_overrides(load(source, given))
    assert len(candidates) == 4
    for overrides in candidates:
        rotors = [board.link.armature_kg_m2 for board in load(source, [*given, *overrides]).boards]
        assert rotors[2] == max(0.1, rotors[0])
    assert rotor_overrides(load(source, ["board.*.actuator.armature_kg_m2=5"])) == [()]


@pytest.mark.parametrize("key", ["actuator.armature_kg_m2", "servo.kd_s"])
def test_only_a_rotor_is_called_hardware(key):
    *notes, last = advice_lines(load("paper"), Stability(False, advice=(f"board.0.{key}=1",)))
    assert last.endswith(f"--set board.0.{key}=1")
    assert ("hardware" in "".join(notes)) == key.startswith("actuator")


@pytest.mark.slow
def test_gains_that_fail_after_tuning_point_to_the_advice(tmp_path, capsys):
    file = Path(chain(tmp_path, 6))
    text = file.read_text(encoding="utf-8").replace("gravity_weight = 0.8", "kd_s = 1.0")
    tuning.print_written(file, tuning.verify(text, file), was_tuned=True)
    *_, hint, last = capsys.readouterr().out.splitlines()
    assert "rotors" in hint
    assert "decmesh check" in last


@pytest.mark.slow
def test_margins_do_not_hold_all_frequencies_in_memory(tmp_path):
    loop = ClosedLoop(with_upright_gains(load(chain(tmp_path, 14), ["run.substeps=auto"])))
    tracemalloc.start()
    try:
        joint_edges(loop, loop.modes[0])
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak_bytes < 30e6


def test_only_notable_links_are_named(tmp_path):
    scenario = load(chain(tmp_path, 9))
    first, *skipped = skipped_cuts(scenario, "the work limit was reached")
    unstable = first._replace(stable=False, hindrance=None, topples=True)
    lines = stability_text.cut_lines(scenario, Stability(True, cuts=(unstable, *skipped)))
    assert [line.split(":")[0].strip() for line in lines[1:3]] == ["j0-j1", "j1-j2 and 6 more"]
    assert next(bridge_lines(scenario, redundancy(scenario))).endswith("all 8")


@pytest.mark.parametrize(
    ("name", "settings", "ending"),
    [
        ("chain", ["body.modules=3"], ": j1-j2, j2-j3"),
        ("chain", ["body.modules=7"], ": all 6"),
        ("chain", ["body.modules=3", 'network.spare_links=["j1-j3"]'], "cut splits the network"),
        ("add-module", ['network.spare_links=["ankle-hip"]'], "while its sockets are free"),
    ],
)
def test_the_link_to_a_free_socket_is_not_printed_as_a_bridge(name, settings, ending):
    scenario = load(name, settings)
    assert next(bridge_lines(scenario, redundancy(scenario))).endswith(ending)


@pytest.mark.parametrize(("settings", "expected"), [([], ["hip-neck"]), (["event=[]"], [])])
def test_the_link_to_a_scheduled_module_has_its_own_line(settings, expected):
    scenario = load("add-module", settings)
    first, *others = bridge_lines(scenario, redundancy(scenario))
    assert first.endswith(": ankle-knee, knee-hip")
    assert [line.split(": ")[1] for line in others if "plugged-in" in line] == expected


def test_the_bridges_beside_a_spare_link_are_named(tmp_path):
    scenario = load(chain(tmp_path, 9), ['network.spare_links=["j0-j2"]'])
    assert "j2-j3, j3-j4" in next(bridge_lines(scenario, redundancy(scenario)))


def test_a_chain_has_no_legs(tmp_path):
    def has_legs(source, *settings):
        return "legs" in stability_text.scope_note(load(source, settings), BOTH_LEGS)

    assert not has_legs(chain(tmp_path, 3))
    assert not has_legs(chain(tmp_path, 7), "board.0.link.mass_kg=5")
    assert not has_legs(chain(tmp_path, 3), "board.0.link.mass_kg=5", "board.*.controls=body-sway")
    assert has_legs("paper", "board.0.joint=j1")
    assert has_legs(four_joints(tmp_path))
