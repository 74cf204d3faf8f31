"""Torque limits equal the torque that MuJoCo applies when its inputs are driven to extremes."""

import re
from itertools import product
from random import Random

import pytest

from decmesh.bodies.robot_import.conversion import convert_two_legs
from decmesh.bodies.robot_import.model import RobotError, read
from plant_server.body.mujoco_library import mujoco
from tests.decmesh.bodies.robot_import.bipeds import mjcf
from tests.decmesh.bodies.robot_import.test_fidelity import edited, imported

EXTREME = 1e9
"""MuJoCo rejects controls above 1e10."""
BENCH = """<mujoco><compiler angle="radian" autolimits="{autolimits}"/>
<option timestep="0.01" actuatorgroupdisable="2"><flag {flags}/></option>
<default><default class="geared"><general gear="-3"/></default></default>
<worldbody><site name="fixed" pos="0.2 0 0.1"/><body pos="0 0 0.5">
<joint name="j" axis="0 1 0" ref="0.2" range="-1 1" limited="true" armature="{armature}" {own}/>
<inertial mass="2" pos="0 0 0.2" fullinertia="0.03 0.02 0.04 0.005 0 0"/>
<site name="tip" pos="0.05 0 0.3"/></body></worldbody>
<tendon><fixed name="belt" {belt}><joint joint="j" coef="0.5"/></fixed>
<spatial name="cable"><site site="fixed"/><site site="tip"/></spatial></tendon>
<actuator>{actuators}</actuator></mujoco>"""
DC = 'dcmotor motorconst="0.5" resistance="2"'
KINDS = [  # The servos' gains are so high that they saturate in the zero pose.
    "motor {ctrl} {force}",
    'position kp="1e9" ctrlrange="-50 50" ctrllimited="true" {force}',
    'position kp="1e3" timeconst="0.01" {force}',
    'velocity kv="10" {force}',
    'intvelocity kp="1e9" actrange="-50 50" actlimited="true" {force}',
    'damper kv="3" ctrlrange="0 2" {force}',
    'cylinder area="2" timeconst="0.02" bias="1 -3 0" {ctrl} {force}',
    'muscle force="40" lengthrange="-1 1" range="0.8 1.2" timeconst="0.02 0.02" {force}',
    'general gainprm="-4" dyntype="filter" dynprm="0.02" {ctrl} {act} {force}',
    'general gainprm="4" dyntype="filterexact" dynprm="0.01" actearly="true" {ctrl} {act}',
    'general dyntype="integrator" actrange="-0.1 0.2" actlimited="true" gainprm="90" {ctrl}',
    'general gaintype="affine" gainprm="9 2 -1" biastype="affine" biasprm="1 0 -2" {ctrl} {force}',
    'pid kp="80" kv="3" ki="2" imax="1" slewmax="1e9" {force}',
    'pid kp="5" input="ff" ffrange="-7 9" {force}',
    'pid kp="0" input="pos vel ff" ffrange="-7 9" {force}',
    DC + " {ctrl}",
    DC + ' inductance="0 0.01" saturation="0 6 0" {ctrl}',
    DC + ' thermal="1 1e30 0 0.004 20 45" {ctrl}',
    DC + ' input="pos vel" controller="20 0 1 0 0 24"',
    DC + ' input="pos vel" controller="20 1 1 0 0 0" saturation="45 0 0"',
    DC + ' input="ff" controller="0 0 0 0 0 12" {ctrl}',
    DC + ' input="none"',
]
TRANSMISSIONS = ['joint="j"', 'jointinparent="j"', 'tendon="belt"', 'tendon="cable"']
SITES = ['site="tip" gear="2 0 0 0 1 0"', 'cranksite="tip" slidersite="fixed" cranklength="1"']


def bench(actuators, own="", belt="", flags="", *, autolimits="true", armature=1e24):
    """Return one joint. Its default armature keeps it at rest under any torque."""
    return BENCH.format(**locals())


def weaker_nm(torques_nm):
    return max(0.0, min(-min(torques_nm), max(torques_nm)))


def applied_nm(text):
    """Return the steady torque that extreme controls give in both directions; None if unbounded."""
    model, torques_nm = mujoco.MjModel.from_xml_string(text), []
    data = mujoco.MjData(model)
    for controls in product((-EXTREME, EXTREME), repeat=model.nu):
        mujoco.mj_resetData(model, data)
        data.ctrl = controls
        mujoco.mj_step(model, data, 80)
        torques_nm.append(data.qfrc_actuator[0])
    return weaker_nm(torques_nm) if weaker_nm(torques_nm) < 1e-4 * EXTREME else None


def random_range(rng, name, flag):
    if rng.random() < 0.25:
        return ""
    low, high = rng.choice([0, -5, -20]), rng.choice([5, 20, 30])
    return f'{name}="{low} {high}" {flag}="{rng.choice(["true"] * 5 + ["false"])}"'


def random_actuator(rng, kind):
    ranges = {
        key: random_range(rng, f"{key}range", f"{key}limited") for key in ("ctrl", "act", "force")
    }
    place = f"{rng.choice(TRANSMISSIONS)} " + rng.choice(["", 'gear="2.5"', 'class="geared"'])
    if rng.random() < 0.25 and not kind.startswith("muscle"):
        place = rng.choice(SITES)
    return f'<{kind.format(**ranges)} {place} group="{rng.choice([0, 0, 0, 1, 2])}"/>'


@pytest.mark.quick_cases(0, 3, 6, 9, 12, 15, 18, 21)
@pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.split()[0])
def test_the_limit_is_the_torque_that_mujoco_applies(kind):
    rng = Random(kind)
    for _ in range(8):
        kinds = [kind, *rng.sample(KINDS, rng.randint(0, 1))]
        needs_autolimits = re.search("ffrange|intvelocity", "".join(kinds))
        text = bench(
            "".join(random_actuator(rng, each) for each in kinds),
            own=rng.choice(["", random_range(rng, "actuatorfrcrange", "actuatorfrclimited")]),
            flags=rng.choice([""] * 8 + ['clampctrl="disable"', 'actuation="disable"']),
            autolimits="true" if needs_autolimits else rng.choice(["true", "false"]),
        )
        expected_nm = applied_nm(text)
        expected = expected_nm and pytest.approx(expected_nm, rel=1e-4, abs=1e-6)
        assert read(text).joints[0].torque_limit_nm == expected, text


@pytest.mark.parametrize(
    "text",
    [
        bench('<muscle joint="j"/>', armature=0),
        bench('<muscle tendon="cable" scale="90"/><muscle joint="j" gear="-1"/>', armature=0),
        bench('<motor tendon="belt" gear="3"/>' * 2, belt='actuatorfrcrange="-8 8"'),
        bench('<orientation site="tip" refsite="fixed" kp="1e3" forcerange="0 7"/>'),
    ],
    ids=["muscle", "muscles", "tendon range", "orientation"],
)
def test_limits_that_depend_on_the_rest_of_the_model(text):
    model = mujoco.MjModel.from_xml_string(text)
    data, torques_nm = mujoco.MjData(model), []
    for inputs in product((-1.0, 0.0, 1.0), repeat=model.nu):
        data.ctrl, data.act = (
            [100 * each for each in inputs],
            [each > 0 for each in inputs][: model.na],
        )
        mujoco.mj_forward(model, data)
        torques_nm.append(data.qfrc_actuator[0])
    assert read(text).joints[0].torque_limit_nm == pytest.approx(weaker_nm(torques_nm), rel=1e-6)


def test_a_weak_servo_reaches_its_force_range_far_from_its_setpoint():
    text = bench('<position joint="j" kp="10" ctrlrange="-1 1" forcerange="-40 40"/>')
    model = mujoco.MjModel.from_xml_string(text)
    data = mujoco.MjData(model)
    data.qpos = -10.0
    mujoco.mj_forward(model, data)
    assert read(text).joints[0].torque_limit_nm == data.qfrc_actuator[0] == 40.0


def with_knees(actuator, sections=""):
    text = re.sub(r'<motor (joint="knee_.")[^>]*>', actuator.replace("@", r"\1"), mjcf())
    return edited(text, "<worldbody>", sections + "<worldbody>")


PLUGIN = '<extension><plugin plugin="mujoco.pid"/></extension>'
JET = '<freejoint/><site name="jet"/>'
MOTOR = '<motor @ ctrlrange="-30 30"/>'


@pytest.mark.parametrize(
    ("text", "limit_nm", "remark"),
    [
        (
            with_knees('<position @ kp="90" ctrlrange="-1 2"/>'),
            None,
            "cannot be read.*_a .*180 N m",
        ),
        (with_knees('<position @ kp="90"/>'), None, "no torque limit in the file.*knee_a"),
        (with_knees('<plugin @ plugin="mujoco.pid"/>', PLUGIN), None, "cannot be read.*plugin"),
        (with_knees('<general @ gaintype="user" ctrlrange="-1 1"/>'), None, "cannot be read"),
        (with_knees('<position @ kp="9" ctrlrange="-1 1" forcerange="-40 40"/>'), 80, "9 of 40"),
        (with_knees('<motor @ ctrlrange="-10 30"/>'), 20, r"weaker.*knee_a \(-10 to 30 N m"),
        (with_knees(MOTOR + '<damper @ kv="2" ctrlrange="0 1"/>'), 60, "not imported.*speed"),
        (with_knees('<motor @ ctrlrange="-3 3" delay="0.01" nsample="5"/>'), 6, "imported.*delay"),
        (
            with_knees(MOTOR + '<motor @ group="3"/>', '<option actuatorgroupdisable="3"/>'),
            60,
            "disables.*knee_a",
        ),
        (with_knees(MOTOR + '<motor tendon="gone"/>'), 60, "cannot be read.*on gone"),
        (with_knees(MOTOR + '<adhesion body="toe_a" ctrlrange="0 1"/>'), 60, "move no joint"),
        (
            with_knees(MOTOR + '<motor site="jet"/>').replace("<freejoint/>", JET),
            60,
            "move no joint",
        ),
        (with_knees('<motor @ ctrlrange="nan 1" ctrllimited="true"/>'), None, "NaN"),
    ],
    ids=lambda value: str(value)[:12],
)
def test_nothing_about_an_actuator_is_dropped_silently(text, limit_nm, remark):
    chain, notes, warnings = imported(text)
    assert chain.segments[1].torque_limit_nm == limit_nm
    assert re.search(remark, notes + warnings)


def test_a_motor_for_one_direction_gives_no_torque_and_a_warning():
    model = read(bench('<motor joint="j" ctrlrange="0 200"/>'))
    assert model.joints[0].torque_limit_nm == 0.0
    ((statement, details),) = model.motors[0].warnings
    assert ("weaker" in statement, details) == (True, "0 to 200 N m")


def test_armature_and_damping_follow_the_outputs_of_the_actuators():
    servo = '<orientation site="a" refsite="b" forcerange="0 1"/><pid joint="hip_a"/>'
    text = edited(mjcf(), "<actuator>", f"<actuator>{servo}")
    text = edited(text, "<freejoint/>", '<freejoint/><site name="a"/><site name="b"/>')
    text = edited(text, 'joint="knee_a"', 'joint="knee_a" armature="1e-4" damping="1e-3"')
    (knee,) = (joint for joint in read(text).joints if joint.name == "knee_a")
    assert (knee.armature_kg_m2, knee.damping_nm_s_rad) == pytest.approx((0.25, 2.5))


def test_two_legs_without_actuation_are_rejected_with_the_cause():
    text = with_knees(MOTOR, '<option><flag actuation="disable"/></option>')
    with pytest.raises(RobotError, match="disable"):
        convert_two_legs(read(text), "a")
