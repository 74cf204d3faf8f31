"""A comparison names exactly the keys that were set, with the values as they were typed."""

import random
import shutil
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import pytest

import decmesh
from decmesh.recording.arrays import Recording
from decmesh.recording.reading import read_recording
from decmesh.recording.time_range import TimeRange
from decmesh.report.comparison.differences import Trait, differences, run_labels
from decmesh.scenario.reading import SCENARIOS
from protocol.edits import edits_id
from tests.decmesh.recordings import long_names, recording, run
from tests.docs.documents import ROOT

SHORT = "run.duration_s=0.03"
STORED = ROOT / "tests" / "compatibility" / "recordings"
EVENTS = (
    'event=[{at_s=0.005, do="push", segment="trunk", force_n=5},'
    ' {at_s=0.01, do="unplug", joint="knee", duration_s=0.01},'
    ' {at_s=0.012, do="reference", joint="hip", reference_deg=1},'
    ' {at_s=0.015, do="cut", link="ankle-knee", duration_s=0.005}]'
)
GENERAL = {
    "run.seed": (2, 999, 0),
    "run.fallen_below": (0.1, 0.4, 2),
    "election.period_s": (0.02, 0.09, 3),
    "election.rounds": (9, 15, 0),
    "election.incomplete": ["keep-last"],
    "network.neighbour_timeout_ms": (5, 50, 0),
    "network.spare_links": ['["ankle-hip"]'],
    "link.loss": (0.01, 0.3, 3),
    "link.knee-hip.delay_ms": (1, 3, 0),
    "link.ankle-knee.corrupt": (0.01, 0.3, 2),
    "event.push.force_n": (6, 40, 1),
    "event.push.segment": ["shank", "thigh"],
    "event.unplug.duration_s": (0.011, 0.015, 3),
    "event.reference.reference_deg": (2, 9, 2),
    "event.cut.link": ["knee-hip"],
    "require": ['["fell == 0"]'],
}
OF_A_BOARD = {
    "reference_deg": (2, 9, 2),
    "lumped_delay_ms": (11, 20, 0),
    "servo.ki_per_s": (0.3, 0.9, 3),
    "servo.g_servo": (0.5, 0.9, 2),
    "servo.torque_limit_nm": (101, 149, 1),
    "link.mass_kg": (31, 39, 2),
    "clock.start_up_ms": (1, 4, 0),
    "sensors.encoder_bits": (17, 24, 0),
    "sensors.encoder_offset_deg": (0.11, 0.9, 2),
    "actuator.lag_ms": (0.1, 0.9, 1),
    "passive.friction_nm": (0.11, 0.9, 2),
    "stops.high_deg": (100, 170, 1),
    "estimators.tilt_threshold_deg_s": (0.1, 0.9, 2),
}
"""A list of values, or the range of a number and its decimals. No base scenario has any of them."""
PAPER_GAINS = {"servo.kp_nm_rad": (500, 600, 2), "servo.kd_nm_s_rad": (20, 30, 1)}
ROBOTS = {
    "paper": (["ankle", "knee", "hip"], PAPER_GAINS),
    "two-arms": (["knee", "left_shoulder", "right_elbow"], {}),
    "biped": (["ankle", "left_knee", "right_hip"], {"servo.kd_s": (0.101, 0.199, 3)}),
}


def recorded(name: str, *settings: str) -> Recording:
    return replace(recording(run(name, SHORT, *settings), timed=False), facts={})


def trait_values(*recordings: Recording) -> dict[str, Sequence[str]]:
    return {trait.name: trait.values for trait in differences(recordings)}


def random_settings(rng: random.Random, name: str) -> dict[str, str]:
    joints, gains = ROBOTS[name]
    own = {
        f"board.{joint}.{key}": values
        for joint in joints
        for key, values in (OF_A_BOARD | gains).items()
    }
    chosen = rng.sample([*GENERAL.items()], 3) + rng.sample([*own.items()], 4)
    return {
        key: rng.choice(values)
        if isinstance(values, list)
        else f"{round(rng.uniform(*values[:2]), values[2]):g}"
        for key, values in chosen
    }


@pytest.mark.slow
@pytest.mark.parametrize("name", ROBOTS)
def test_random_changes_are_listed_as_they_were_typed(name: str) -> None:
    base = (EVENTS, "election.rounds=8", "board.*.unattended.how=braked")
    first = recorded(name, *base)
    for seed in range(25):
        typed = random_settings(random.Random(seed), name)
        second = recorded(name, *base, *(f"{key}={value}" for key, value in typed.items()))
        listed = {key: values[1] for key, values in trait_values(first, second).items()}
        assert listed == typed, seed


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "setting", "before"),
    [
        ("paper", "body.legs=2", "1"),
        ("paper", "run.engine=mujoco", "built-in"),
        ("paper", "run.tick_ms=0.5", "1"),
        ("paper", "failsafe.mode=fail-operational", "basic"),
        ("paper", "bus.kind=can-fd", "-"),
        ("paper", "board.*.servo.ki_per_s=0", "0.2"),
        ("paper", "board.hip.estimators={}", "-"),
        ("paper", "board.hip.servo.gravity_weight=0", "0.8"),
        ("lossy", "link.knee-hip.loss=0", "0.2"),
        ("can-fd", "bus.bit_rate=500000", "1000000"),
        ("wireless", "election.weakest=0.3", "0.001"),
        ("biped", "body.stance_width_m=0.3", "0.2"),
        ("biped", "body.others=rigid", "boards"),
        ("biped", "board.hip_roll.servo.kp_nm_rad=90", "515"),
        ("biped", "link.left_ankle-left_knee.loss=0.1", "0"),
    ],
)
def test_values_that_follow_from_a_key_are_left_out(name: str, setting: str, before: str) -> None:
    key, _, value = setting.partition("=")
    values = trait_values(recorded(name, "event=[]"), recorded(name, "event=[]", setting))
    assert values == {key: (before, value)}


@pytest.mark.slow
def test_two_legs_keep_the_names_of_the_planar_robot(tmp_path: Path) -> None:
    long_names(tmp_path)
    file, key = str(tmp_path / "paper.toml"), f"board.{'w' * 16}.reference_deg"
    runs = recorded(file), recorded(file, "body.legs=2", f"{key}=3")
    assert trait_values(*runs) == {"body.legs": ("1", "2"), key: ("0", "3")}


@pytest.mark.slow
def test_identical_runs_have_no_differences() -> None:
    assert trait_values(*[recorded("paper", EVENTS)] * 3) == {}
    assert run_labels([], ["a", "b"]) == ["a", "b"]


@pytest.mark.slow
def test_each_of_three_runs_has_its_own_value_or_the_default() -> None:
    one_way = 'link=[{link="hip-knee", one_way=true, loss=0.5}]'
    runs = recorded("paper"), recorded("paper", "run.seed=7"), recorded("paper", one_way)
    assert trait_values(*runs) == {
        "run.seed": ("1", "7", "1"),
        "link.hip-knee.loss (one way)": ("0", "0", "0.5"),
    }


@pytest.mark.slow
def test_further_boards_are_named_first() -> None:
    scenario, boards, *others = differences([recorded("paper"), recorded("two-arms")])
    assert scenario == Trait("scenario", ("paper", "two-arms"))
    assert boards.values[0] == "ankle, knee, hip"
    assert boards.values[1].startswith("ankle, knee, hip, left_shoulder")
    assert Trait("board.left_elbow.link.name", ("-", "left_forearm")) in others


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "event"),
    [
        ("paper", '{at_s = 0.01, do = "unplug", joint = "leader", duration_s = 0.01}'),
        ("paper", '{at_s = 0.01, do = "faults", link = "knee-hip", loss = 0.3}'),
        ("biped", '{at_s = 0.01, do = "push", segment = "thigh", force_n = 3, duration_s = 0.1}'),
        ("biped", '{at_s = 0.01, do = "unplug", joint = "left_knee", duration_s = 5}'),
    ],
)
def test_an_added_event_is_listed_as_it_was_typed(name: str, event: str) -> None:
    runs = recorded(name, "event=[]"), recorded(name, f"event=[{event}]")
    assert differences(runs) == [Trait("event", ("-", event))]


@pytest.mark.slow
def test_a_fault_that_was_injected_into_the_run_is_an_event(tmp_path: Path) -> None:
    for name in ("quiet", "cut"):
        robot = decmesh.Robot("paper", set={"run.duration_s": 0.05})
        robot.step(10)
        if name == "cut":
            robot.do("cut", link="knee-hip", duration_s=0.02)
        robot.step(40)
        robot.result().save(tmp_path / name)
    event = '{at_s = 0.01, do = "cut", link = "knee-hip", duration_s = 0.02}'
    for time_range in (TimeRange(None, None), TimeRange(0.02, 0.04)):
        runs = [read_recording(tmp_path / name, time_range) for name in ("quiet", "cut")]
        assert differences(runs) == [Trait("event", ("-", event))]


@pytest.mark.slow
def test_custom_code_is_compared_by_name_and_then_by_content(tmp_path: Path) -> None:
    for folder, comment in (("a", ""), ("b", "# Edited.\n")):
        (tmp_path / folder).mkdir()
        shutil.copy(SCENARIOS / "computed-torque.toml", tmp_path / folder)
        source = (SCENARIOS / "computed_torque.py").read_text(encoding="utf-8")
        (tmp_path / folder / "computed_torque.py").write_text(source + comment, encoding="utf-8")
    first, edited = (recorded(str(tmp_path / name / "computed-torque.toml")) for name in "ab")
    assert list(trait_values(first, edited)) == ["board.hip.controller (SHA-256)"]
    assert trait_values(recorded("paper"), first) == {
        "scenario": ("paper", "computed-torque"),
        "board.hip.controller": ("-", "computed_torque:ComputedTorque"),
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("stored", "file"),
    [
        ("02fa7b8/lockstep", "faults"),
        ("f50a14a/lockstep", "faults"),
        ("b96ceff/lockstep", "failsafe"),
    ],
)
def test_a_recording_of_an_earlier_release_has_the_settings_of_its_file(
    stored: str, file: str
) -> None:
    earlier = read_recording(STORED / stored)
    today = replace(recording(run(str(STORED / f"{file}.toml"))), facts=earlier.facts)
    assert trait_values(earlier, today) == {}


@pytest.mark.slow
def test_traces_are_summarised_and_similar_ones_stay_apart() -> None:
    traces = (f"[[0, 0, 0], [{at_s}, 4, 0.5], [0.02, 0, 0]]" for at_s in (0.005, 0.01))
    traits = differences([recorded("paper", f'link=[{{link="all", trace={t}}}]') for t in traces])
    ((name, (first, second)),) = traits
    assert name == "link.trace"
    assert first != second
    for text in (first, second):
        assert text.startswith("3 steps in 0.02 s, delay 0 to 4 ms, loss 0 to 50 % (")
    assert run_labels(traits, ["a", "b"]) == ["a", "b"]


@pytest.mark.slow
def test_recorded_edits_and_substitutions_are_listed() -> None:
    plain, edits = recorded("paper"), {"module_agent/firmware/servo.py": "0123abcd"}
    facts = {"edits": edits, "board_edits": {"knee": edits_id(edits), "hip": "4567cdef"}}
    edited = replace(plain, facts=facts, trajectory=replace(plain.trajectory, substituted=("hip",)))
    assert trait_values(plain, edited) == {
        "substituted boards": ("-", "hip"),
        "edit of module_agent/firmware/servo.py (checksum)": ("-", "0123abcd"),
        "edit of the firmware of hip (checksum)": ("-", "4567cdef"),
    }


@pytest.mark.slow
def test_realtime_is_a_setting() -> None:
    runs = (read_recording(STORED / "f50a14a" / mode) for mode in ("lockstep", "realtime"))
    assert trait_values(*runs) == {"run.mode": ("lockstep", "realtime")}


@pytest.mark.slow
def test_library_version_is_a_trait() -> None:
    first = recording(run("paper", SHORT))
    versions = {**first.facts.get("versions", {}), "numpy": "1.0"}
    other = {**first.facts, "versions": versions}
    values = trait_values(first, replace(first, facts=other))
    assert values["version of numpy"][1] == "1.0"


@pytest.mark.parametrize(
    ("traits", "names"),
    [
        ([Trait("run.seed", ("1", "2", "3"))], ["seed 1", "seed 2", "seed 3"]),
        (
            [Trait("scenario", ("paper", "paper", "lossy")), Trait("run.seed", ("1", "7", "1"))],
            ["a", "b", "c"],
        ),
        ([Trait("run.seed", ("1", "1", "2"))], ["seed 1 (a)", "seed 1 (b)", "seed 2"]),
        (
            [Trait("bus.kind", ("can", "-", "-"))],
            ["bus.kind can", "without bus.kind (b)", "without bus.kind (c)"],
        ),
        (
            [Trait("run.seed", ("1", "2", "3")), Trait("link.loss", ("0", "0", "0.1"))],
            ["seed 1 (a)", "seed 2 (b)", "seed 3 (c)"],
        ),
        ([Trait("x" * 61, ("1", "2", "3"))], ["a", "b", "c"]),
        ([Trait("board.hip.controller (SHA-256)", ("2afc", "b02e", "-"))], ["a", "b", "c"]),
        ([Trait("edit of a.py (checksum)", ("2afc", "b02e", "-"))], ["a", "b", "c"]),
        ([Trait("allow", ("[]", '["fall"]', '["chatter"]'))], ["a", "b", "c"]),
        ([Trait("params.k", ("20 values (2afc)", "20 values (b02e)", "-"))], ["a", "b", "c"]),
    ],
)
def test_runs_are_labelled_by_their_differences(traits: list[Trait], names: list[str]) -> None:
    assert run_labels(traits, ["a", "b", "c"]) == names


def test_runs_of_different_scenarios_are_named_as_in_the_tables():
    assert run_labels([Trait("scenario", ["paper", "st"])], ["raftrun", "st"]) == ["raftrun", "st"]


def test_the_timer_labels_runs_whose_rounds_follow_it() -> None:
    runs = [recording(run("paper", SHORT, f"election.timer={t}")) for t in ("plant", "gossip")]
    labels = run_labels(differences(runs), ["a", "b"])
    assert labels == ["election.timer plant (a)", "election.timer gossip (b)"]
