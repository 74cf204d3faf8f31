"""Every valid key can be read from a `decmesh.Scenario`, and gives the value that a run uses."""

import random
from typing import Any

import pytest

import decmesh
from decmesh.scenario.key_completion import setting_keys
from protocol.robot.events import LinkParameters

STIMULI = {
    "prts": ("kind", "states", "state_s", "cycles", "rise_s", "seed"),
    "raised-cosine": ("out_s", "hold_s"),
    "sines": ("frequencies_hz", "weights", "length_s", "fade_s"),
    "file": ("file", "column", "normalise"),
}
OPTIONAL_TABLES = ("bus", "mcu", "serial", "estimators", "foot", "stops", "trunk", "unattended")
"""Tables that change the robot by their presence, even with default values."""


def scenario_with_entry(key: str) -> decmesh.Scenario:
    """Return a scenario that has the event, socket or hinge to which a key belongs."""
    scenario = decmesh.Scenario("paper")
    match key.split("."):
        case ["event", kind, "stimulus", name]:
            stimulus = next(stimulus for stimulus, names in STIMULI.items() if name in names)
            scenario["event"] = [{"do": kind, "stimulus": {"kind": stimulus}}]
        case ["event", kind, *_]:
            scenario["event"] = [{"do": kind}]
        case ["socket", *_]:
            scenario["socket"] = [{}]
        case ["body", *_]:
            scenario.tables["body"] = {"legs": 2, "left": [{}], "right": [{}]}
    return scenario


@pytest.mark.slow
def test_every_key_can_be_read_before_and_after_it_is_assigned() -> None:
    for pattern in setting_keys():
        key, scenario = pattern.replace("*", "0"), scenario_with_entry(pattern)
        before = repr(scenario.tables)
        scenario[key]
        assert repr(scenario.tables) == before, key
        scenario[pattern] = 1234
        assert (scenario[key], scenario[pattern]) == (1234, 1234), key


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "changes", "joint"),
    [
        ("paper", {}, "hip"),
        ("paper", {"election.protocol": "quorum", "run.mode": "realtime"}, "knee"),
    ],
)
def test_assigning_the_value_that_was_read_changes_nothing(
    name: str, changes: dict[str, Any], joint: str
) -> None:
    scenario = decmesh.Scenario(name, changes)
    scenario.tables["election"].pop("rounds", None)
    digest = scenario.resolved().digest
    for pattern in setting_keys():
        parts = pattern.split(".")
        if parts[0] in ("event", "socket", "body", "link") or set(parts) & set(OPTIONAL_TABLES):
            continue
        key = pattern.replace("*", joint)
        if (value := scenario[key]) is not None:
            scenario[key] = value
    assert scenario.resolved().digest == digest


@pytest.mark.slow
def test_link_keys_give_the_parameters_of_the_resolved_links() -> None:
    draw = random.Random(1)
    links = {"ankle-knee": (0, 1), "knee-ankle": (1, 0), "knee-hip": (1, 2), "hip-knee": (2, 1)}
    for _ in range(12):
        scenario = decmesh.Scenario("paper")
        for _ in range(draw.randrange(4)):
            link, name = draw.choice(["*", *links]), draw.choice(["loss", "burst_end"])
            scenario[f"link.{link}.{name}"] = draw.choice([0.1, 0.2])
        faults = {
            (one.sender, one.receiver): one.changes for one in scenario.resolved().link_faults
        }
        for name in ("loss", "burst_end"):
            used = {
                link: getattr(LinkParameters(**faults.get(pair, {})), name)
                for link, pair in links.items()
            }
            assert {link: scenario[f"link.{link}.{name}"] for link in links} == used
            if len(set(used.values())) == 1:
                assert scenario[f"link.{name}"] == used["knee-hip"]
            else:
                with pytest.raises(KeyError, match="selects different values"):
                    scenario[f"link.{name}"]


def test_a_link_with_a_one_way_fault_has_no_single_value() -> None:
    scenario = decmesh.Scenario("paper", {"link": [{"link": "knee-hip", "one_way": True}]})
    scenario["link.0.loss"] = 0.5
    assert (scenario["link.0.loss"], scenario["link.ankle-knee.loss"]) == (0.5, 0.0)
    with pytest.raises(KeyError, match=r"such as 0\.5 and 0\.0"):
        scenario["link.knee-hip.loss"]


def test_a_board_inherits_from_the_scenario() -> None:
    scenario = decmesh.Scenario("paper", {"unattended.how": "braked", "realtime.rate_hz": 250})
    assert (scenario["board.*.unattended.how"], scenario["board.hip.rate_hz"]) == ("braked", 250)


def test_a_default_can_be_scaled_and_is_not_shared() -> None:
    scenario = decmesh.Scenario("paper")
    scenario["run.tick_ms"] /= 2
    scenario["require"].append("fell == 0")
    assert scenario.resolved().run.tick_s == 0.0005
    assert decmesh.Scenario("paper")["require"] == []


@pytest.mark.slow
def test_one_side_and_a_holder_give_the_values_of_their_own_boards() -> None:
    pytest.importorskip("mujoco")
    scenario = decmesh.Scenario("biped", {"link.knee-hip.loss": 0.1})
    resolved = scenario.resolved()
    for joint, board in zip(resolved.joints, resolved.boards, strict=True):
        assert scenario[f"board.{joint}.servo.torque_limit_nm"] == board.servo.torque_limit_nm
    holder = resolved.boards[resolved.joints.index("left_hip_roll")]
    assert scenario["board.hip_roll.servo.kp_nm_rad"] == pytest.approx(holder.servo.kp_nm_rad)
    assert scenario["link.left_knee-left_hip.loss"] == 0.1
    assert scenario["link.left_ankle-left_knee.loss"] == 0.0
    assert scenario["run.engine"] == resolved.run.engine


@pytest.mark.parametrize(
    ("key", "message"),
    [
        ("duration", "did you mean 'run.duration_s'"),
        ("link.los", "did you mean 'link.loss'"),
        ("link.knee-arm.loss", "unknown joint 'arm'"),
        ("board.hipp.imu", "did you mean 'hip'"),
        ("event.push.force_n", "event"),
        ("run.seed.value", "unknown key"),
        ("params.gain", "unknown key"),
        ("", "unknown key"),
    ],
)
def test_a_wrong_key_gets_advice(key: str, message: str) -> None:
    with pytest.raises(KeyError, match=message):
        decmesh.Scenario("paper")[key]


def test_an_invalid_assignment_is_not_attributed_to_the_file() -> None:
    scenario = decmesh.Scenario("paper").changed({"run.duration_s": -1})
    with pytest.raises(decmesh.ScenarioError, match=r"^setting run\.duration_s: -1 "):
        scenario.resolved()
