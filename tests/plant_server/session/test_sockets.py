"""Modules that are attached to a free socket by an event or from Python."""

import json
from math import radians
from zlib import decompress

import numpy as np
import pytest

import decmesh
from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from decmesh.scenario.module_file import read_module
from decmesh.scenario.schema.board_tables import SensorTable
from module_agent.assembly import build_board
from plant_server.session.config import plant_config
from plant_server.session.control import Control
from plant_server.session.module_offers import ModuleOffers
from plant_server.session.plant import Plant
from plant_server.session.plugs import Plugs
from plant_server.session.socket_rules import SocketPlan
from plant_server.session.watch import PlantWatch
from protocol.robot.body_changes import Load, Refit, Swap
from protocol.robot.events import EventError, MotorFault, Plug, Unplug, values_of
from protocol.robot.hardware import UnattendedJoint
from protocol.robot.modules import Attach, ModuleError
from protocol.robot.scenario import ScenarioError
from protocol.wire.control_requests import (
    NUMBER_MAX,
    decode_control_request,
    encode_control_request,
)
from tests.commands import decmesh as command

NECK = 3
SEGMENT = {"name": "mast", "mass_kg": 2.0, "length_m": 0.4, "com_m": 0.3}
MAST = {"controls": "joint-angle", "link": SEGMENT, "servo": {"kp_nm_rad": 15.0, "kd_s": 0.15}}
QUIET = {"event": [], "run.duration_s": 0.6}
EVENTS = (
    'event=[{at_s=0.05,do="plug",joint="neck",module="head"},'
    '{at_s=0.25,do="unplug",joint="neck"},{at_s=0.35,do="plug",joint="neck"}]'
)


def robot(**settings):
    return decmesh.Robot("add-module", set=QUIET | settings)


def test_an_empty_socket_changes_neither_motion_nor_elections():
    with_socket, without = robot(), robot(socket=[])
    while with_socket.step(20) and without.step(20):
        assert list(with_socket.enabled) == [*without.enabled, False]
        # The placeholder has 2e-8 of the body's mass.
        assert with_socket.angles_rad[:NECK] == pytest.approx(without.angles_rad, abs=1e-7)


def test_a_module_adds_its_own_energy_and_no_impulse():
    twin = Twin(load("add-module", ["event=[]"]))
    plant = twin.lockstep.plant
    while plant.tick < 200:
        twin.tick()
    angles, rates = list(plant.body.angles_rad), list(plant.body.rates_rad_s)
    theta, omega = np.cumsum(angles), np.cumsum(rates)
    arms_m = np.array([0.5, 0.5, 0.5, 0.3])
    velocity = arms_m * omega @ np.cos(theta), arms_m * omega @ np.sin(theta)
    kinetic_j = 0.5 * 2.0 * (np.hypot(*velocity) ** 2 + 0.4**2 / 12 * omega[-1] ** 2)
    plant.apply_command(Attach(NECK, read_module(MAST, 1.0)))
    assert (plant.body.angles_rad, plant.body.rates_rad_s) == (angles, rates)
    (refit,) = [event for event in plant.events if isinstance(event, Refit)]
    assert kinetic_j > 1e-5
    placeholder_j = 1e-6 * 9.81 * 1.5
    expected_j = 2.0 * 9.81 * (arms_m @ np.cos(theta)) + kinetic_j - placeholder_j
    assert refit.energy_j == pytest.approx(expected_j, abs=1e-7)


@pytest.mark.slow
@pytest.mark.parametrize("segment", ["trunk", "thigh"])
@pytest.mark.parametrize(("cut", "attached_kg"), [(False, 54.0), (True, 50.0)])
def test_the_ankle_learns_the_load_from_link_frames_alone(segment, cut, attached_kg):
    joint = {"trunk": "hip", "thigh": "knee"}[segment]
    events = EVENTS[:-1] + f',{{at_s=0.0,do="cut",link="{joint}-neck"}}]' if cut else EVENTS
    twin = Twin(load("add-module", [events, f"socket.0.segment={segment}"]))
    masses_kg = []
    for tick in (40, 200, 300, 500):
        while twin.lockstep.plant.tick < tick:
            twin.tick()
        masses_kg.append(twin.boards[0].view.sample_at(tick - 10)[0].supported.mass_kg)
    assert masses_kg == [50.0, attached_kg, 50.0, attached_kg]


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings",
    [{}, {"run.engine": "mujoco"}, {"election.medium": "wireless"}],
    ids=str,
)
def test_modules_are_exchanged_timed_and_replayed(settings, tmp_path):
    if "run.engine" in settings:
        pytest.importorskip("mujoco")
    subject = robot(**settings)
    subject.step(50)
    subject.plug("neck", "head")
    subject.step(200)
    subject.unplug("neck")
    subject.step(45)
    assert subject.angles_rad[NECK] == pytest.approx(0.0, abs=1e-9)
    subject.plug("neck", MAST | {"reference_deg": 20.0, "sensors": {"encoder_bits": 14}})
    subject.step(305)
    assert subject.angles_rad[NECK] > radians(3.0)
    subject.result().save(tmp_path / "run")
    summary = json.loads((tmp_path / "run" / "summary.json").read_text())
    assert summary["ending"] == "complete"
    # The mast is still filling its delay line when the epoch of tick 300 opens.
    assert [list(plug.values())[1:5] for plug in summary["plugs"]] == [
        ["head", 50, 0.01, 0.053],
        ["mast", 295, 0.01, 0.108],
    ]
    assert command("replay", str(tmp_path / "run"), "--python-boards").returncode == 0


def test_an_ordinary_plug_is_timed():
    events = [
        {"at_s": at_s, "do": do, "joint": "hip"} for at_s, do in [(0.1, "unplug"), (0.25, "plug")]
    ]
    settings = {"event": events, "run.duration_s": 0.4, "board.hip.clock.start_up_ms": 20}
    subject = decmesh.Robot("hotplug", set=settings)
    subject.step(400)
    (plug,) = subject.result().summary["plugs"]
    parts_ms = {"boot": 20, "wait": 30, "agreeing_election": 2}
    assert list(plug.values()) == ["hip", None, 250, 0.03, 0.052, None, 0.052, parts_ms]


@pytest.mark.parametrize(
    ("settings", "module", "key"),
    [
        ({"election.rounds": 2}, MAST, "election.rounds"),
        ({"election.rounds": 7, "election.timer": "gossip"}, MAST, "rounds: 7 .* at least 8"),
        ({"board.ankle.lumped_delay_ms": 2}, MAST, "board.ankle.lumped_delay_ms"),
        ({}, MAST | {"lumped_delay_ms": 2.5}, "lumped_delay_ms"),
        ({}, MAST | {"imu": False}, "imu"),
        ({}, MAST | {"link": SEGMENT | {"mass_kg": 1e9}}, "mass_kg"),
        ({}, MAST | {"servos": {}}, "servos"),
        ({}, "missing.toml", "missing.toml"),
    ],
)
def test_a_module_that_cannot_work_is_rejected_and_the_run_continues(settings, module, key):
    subject = robot(**settings)
    with pytest.raises(EventError, match=key):
        subject.plug("neck", module)
    assert subject.step(20)
    assert subject.result().summary["plugs"] == []


@pytest.mark.parametrize(
    ("setting", "key"),
    [
        ("socket.0.segment=arm", "socket.0.segment"),
        ("socket.0.name=hip", "socket.0.name"),
        ('board.hip.command=["true"]', "neck must stay empty.*board.hip.command"),
        ("election.rounds=2", "election.rounds"),
        ("event.0.joint=hip", "event.0.module"),
        ("event.1.at_s=1.0", "neck is an empty socket"),
        ("event.1.at_s=9.0", "neck holds head"),
    ],
)
def test_a_scenario_is_rejected_by_key(setting, key):
    with pytest.raises(ScenarioError, match=key):
        load("add-module", [setting])


def test_a_scheduled_module_that_finds_its_socket_occupied_is_reported():
    subject = robot(event=[{"at_s": 0.05, "do": "plug", "joint": "neck", "module": "head"}])
    subject.plug("neck", MAST)
    subject.step(120)
    mast, head = subject.result().summary["plugs"]
    assert (mast["module"], mast["rejected"], mast["first_torque_s"]) == ("mast", None, 0.01)
    assert head["module"] == "head"
    assert "holds mast" in head["rejected"]


def test_a_board_must_bring_the_module_that_is_attached():
    plant = Twin(load("add-module", ["event=[]"]), build_board).lockstep.plant
    offers = ModuleOffers(plant)
    head, mast = (read_module(module, 1.0).encode() for module in ("head", MAST))
    assert "--module" in offers.objection(NECK, b"")
    assert "invalid module" in offers.objection(NECK, b"\xff{")
    assert offers.objection(NECK, head) is None
    assert offers.prepare(NECK)
    assert plant.body.chain.mass_kg == 54.0
    assert "head" in offers.objection(NECK, mast)


def test_a_module_file_that_is_not_toml_is_named(tmp_path):
    (tmp_path / "bad.toml").write_bytes(b"\xff = ")
    with pytest.raises(ModuleError, match=r"bad\.toml"):
        read_module("bad.toml", 1.0, [tmp_path])


def test_the_longest_module_fits_into_a_request():
    odd = 1.2345678901234567e-5
    noisy = [key for key in SensorTable.model_fields if "noise" in key or "bias" in key]
    sensors = {key: odd for key in noisy if "foot" not in key} | {"encoder_bits": 31}
    servo = dict.fromkeys(["kp_nm_rad", "kd_s", "ki_per_s", "g_servo", "gravity_weight"], odd)
    actuator = dict.fromkeys(["torque_rate_nm_s", "torque_step_nm", "lag_ms"], odd)
    line = read_module(MAST | {"sensors": sensors, "servo": servo, "actuator": actuator}, 1.0)
    request = json.dumps(values_of(Attach(NECK, line)), separators=(",", ":"))
    assert decode_control_request(encode_control_request(request, NUMBER_MAX)).request == request


def empty_socket_plant():
    return Plant(plant_config(load("add-module", ["event=[]"])), run_id=1)


def test_only_a_board_for_a_socket_needs_to_offer_a_module():
    offers = ModuleOffers(empty_socket_plant())
    assert offers.objection(0, b"") is None
    assert offers.prepare(0)
    assert not offers.prepare(NECK)
    assert not offers.differs(NECK)


def test_an_offer_must_match_the_attached_module_or_else_the_scheduled_one():
    plant = empty_socket_plant()
    offers = ModuleOffers(plant)
    head, mast = (read_module(module, 1.0) for module in ("head", MAST))
    assert offers.objection(NECK, head.encode()) is None
    plant.command_queue.add(50, Attach(NECK, mast))
    assert not offers.prepare(NECK)
    assert "mast" in offers.objection(NECK, head.encode())
    assert "unplug" not in offers.objection(NECK, head.encode())
    assert offers.objection(NECK, mast.encode()) is None
    plant.apply_command(Attach(NECK, head))
    assert offers.differs(NECK)
    assert "unplug neck" in offers.objection(NECK, mast.encode())
    assert offers.objection(NECK, head.encode()) is None
    assert not offers.differs(NECK)
    plant.events.clear()
    assert offers.prepare(NECK)
    assert plant.events == []


@pytest.mark.parametrize("order", [Load(NECK, 1.0, 0.0, 0.0), MotorFault(NECK, "stuck", 0.0, 0)])
def test_a_command_for_an_empty_socket_is_rejected_or_has_no_effect(order):
    plant = empty_socket_plant()
    with pytest.raises(ModuleError, match="neck is an empty socket"):
        plant.sockets.check(order)
    plant.sockets.check(order, after=[Attach(NECK, read_module("head", 1.0))])
    assert plant.apply_command(order) is None
    plant.actuators.faults.update(0)
    assert plant.events == [order]
    assert not plant.actuators.faults.applying


def test_a_module_needs_a_socket_and_can_be_neither_swapped_nor_unloaded_below_zero():
    plant, head = empty_socket_plant(), read_module("head", 1.0)
    plant.apply_command(Attach(NECK, head))
    for order, text in [
        (Attach(2, head), "hip is not a socket.*neck"),
        (Swap(NECK, 1.0, 0.2, 0.1, 0.01), "neck is a socket"),
        (Load(NECK, -9.0, 0.1, 0.0), f"^{plant.config.segment_names[NECK]}: "),
    ]:
        with pytest.raises(ModuleError, match=text):
            plant.sockets.check(order)


def test_a_module_that_needs_more_substeps_leaves_the_plan_unchanged():
    config = empty_socket_plant().config
    config = config._replace(
        unattended=(*config.unattended[:NECK], UnattendedJoint("passive", 1e7, 0.0))
    )
    plan = SocketPlan(config, {}, config.segment_specs, {})
    with pytest.raises(ModuleError, match="substeps"):
        plan.apply(Attach(NECK, read_module("head", 1.0)))
    assert plan.modules == plan.latest == {}


def test_a_detached_module_takes_its_mass_and_motor_fault_and_a_plug_brings_it_back():
    plant = empty_socket_plant()
    plant.apply_command(Attach(NECK, read_module("head", 1.0)))
    plant.admit(NECK, 1)
    plant.remove(NECK, "died", midway=False)
    assert plant.body.chain.mass_kg == 54.0
    plant.admit(NECK, 2)
    plant.apply_command(MotorFault(NECK, "stuck", 0.0, 0))
    plant.remove(NECK, "unplugged", midway=False)
    assert plant.body.chain.mass_kg == pytest.approx(50.0)
    assert plant.apply_command(Plug(NECK)) == Plug(NECK)
    plant.actuators.faults.update(0)
    assert (plant.body.chain.mass_kg, plant.actuators.faults.applying) == (54.0, {})
    plant.apply_command(Unplug(NECK))
    assert plant.sockets.is_empty(NECK)


def test_a_module_is_not_driven_at_its_admission_even_in_the_first_tick():
    plant = empty_socket_plant()
    plant.apply_command(Attach(NECK, read_module("head", 1.0)))
    plant.admit(NECK, 1)
    _, joints = plant.export_state()
    assert not joints[NECK].driven


def test_the_reply_to_a_live_attachment_names_its_module():
    scenario = load("add-module", ["event=[]"])
    twin, watch = Twin(scenario), PlantWatch(list(scenario.joints))
    watch.plugs = Plugs(scenario.joints, "decmesh board {}".format)
    twin.tick()
    order = json.dumps(values_of(Attach(NECK, read_module("head", 1.0))))
    request = encode_control_request(order, 0)
    reply = json.loads(decompress(Control(twin.lockstep, watch).answer(request, may_command=True)))
    assert "--module head" in reply["to_do"]
    assert reply["to_do_without_file"].endswith(" --module")
