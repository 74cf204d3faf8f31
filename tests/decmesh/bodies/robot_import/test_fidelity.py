"""An import preserves the physics of its file, or reports the difference."""

import re

import pytest

from decmesh.bodies.robot_import.choice import detect_chain
from decmesh.bodies.robot_import.diagnostics import import_notes, import_warnings
from decmesh.bodies.robot_import.mechanism import mechanism_changes
from decmesh.bodies.robot_import.model import RobotError, read
from tests.decmesh.bodies.robot_import.bipeds import MASSES_KG, link, mjcf, urdf
from tests.decmesh.bodies.robot_import.models import HUMANOID, text_of

KNEE_LIMIT = '<limit lower="-0.1" upper="2.0" effort="100" velocity="5"/>'
KNEE = '<joint name="knee_a" '
WELD = '<joint name="weld" type="fixed"><parent link="trunk"/><child link="extra"/></joint></robot>'
BOX = '<collision><geometry><box size="0.3 0.3 0.3"/></geometry></collision>'
CUBE = "".join(f"v {x} {y} {z}\n" for x in (0, 0.1) for y in (0, 0.1) for z in (0, 0.1))


def edited(text, old, new, count=-1):
    assert old in text
    return text.replace(old, new, count)


def with_part(part):
    return edited(urdf(), "</robot>", part + WELD)


def imported(text, **options):
    model = read(text, **options)
    chain, _ = detect_chain(model)
    return chain, "\n".join(import_notes(model, chain)), "\n".join(import_warnings(model, chain))


def masses(chain):
    return pytest.approx([segment.mass_kg for segment in chain.segments])


@pytest.mark.parametrize("text", [urdf(), mjcf()], ids=["urdf", "mjcf"])
def test_a_valid_file_has_no_warning(text):
    assert imported(text)[2] == ""


def test_a_link_without_inertial_has_no_mass():
    chain, notes, _ = imported(with_part(f'<link name="extra">{BOX}</link>'))
    assert masses(chain) == MASSES_KG
    assert re.search("<inertial>.*: extra", notes)


@pytest.mark.parametrize(("izz", "is_slight"), [(0.112, True), (0.5, False)])
def test_a_repair_keeps_the_pitch_moment(izz, is_slight):
    part = link("extra", 1.0, (0, 0, 0.3))
    valid, *_ = imported(with_part(part))
    chain, notes, warning_text = imported(with_part(edited(part, 'izz="0.02"', f'izz="{izz}"')))
    assert chain.segments[2].inertia_kg_m2 == pytest.approx(valid.segments[2].inertia_kg_m2)
    assert ("extra (triangle" in notes, "extra (triangle" in warning_text) == (
        is_slight,
        not is_slight,
    )


@pytest.mark.parametrize(
    ("text", "note"),
    [
        (
            edited(urdf(), KNEE_LIMIT, KNEE_LIMIT + '<dynamics friction="15"/>'),
            r"friction.*\(15 N m",
        ),
        (edited(urdf(), KNEE_LIMIT, KNEE_LIMIT + '<mimic joint="hip_a"/>'), "knee_a follows hip_a"),
        (edited(urdf(), 'effort="100"', 'effort="0"'), "no torque limit.*1000 N m.*ankle_b"),
        (edited(urdf(), 'upper="2.0"', 'upper="1.0"', 1), "both legs.*knee_b and knee_a"),
        (edited(urdf(), '"roll_a" type="revolute"', '"roll_a" type="prismatic"'), "prism.*roll_a"),
        (edited(mjcf(), KNEE, KNEE + 'armature="0.02" '), r"armature.*knee_a \(0.02 kg"),
        (edited(mjcf(), KNEE, KNEE + 'stiffness="7" '), r"springs.*knee_a \(7 N m/rad"),
    ],
    ids=lambda value: value[:12],
)
def test_a_simplification_is_reported(text, note):
    chain, notes, _ = imported(text)
    assert masses(chain) == MASSES_KG
    assert re.search(note, notes)


@pytest.mark.parametrize(
    ("text", "warning"),
    [
        (edited(mjcf(), '<compiler angle="radian"/>', ""), "radian.*ankle_b"),
        (edited(mjcf(), "<worldbody>", '<option gravity="0 0 -1.6"/><worldbody>'), "gravity.*1.6"),
        (edited(mjcf(), '"0.0 0.0 -0.4"', '"0.03 0.0 -0.4"', 1), r"knee_a \(0.03 m apart"),
        (
            edited(
                mjcf(),
                "<actuator>",
                '<equality><connect body1="knee_a" body2="trunk" anchor="0 0 0"/></equality>'
                "<actuator>",
            ),
            "closed kinematic chains.*knee_a to trunk",
        ),
        (edited(urdf(), "</robot>", '<loop_joint name="rod"/></robot>'), "closed kinematic.*rod"),
        (edited(urdf(), '<box size="0.22 0.08 0.02"/>', '<sphere radius="0.02"/>'), "point feet"),
    ],
    ids=lambda value: value[:12],
)
def test_a_likely_change_of_results_is_a_warning(text, warning):
    chain, _, warning_text = imported(text)
    assert masses(chain) == MASSES_KG
    assert re.search(warning, warning_text)


def test_legs_without_ankles_are_a_warning():
    assert re.search("point feet.*right_knee", imported(text_of(HUMANOID))[2])


def test_point_feet_get_one_warning():
    assert imported(text_of(HUMANOID))[2].count("point feet") == 1


@pytest.mark.parametrize(
    "text",
    [
        re.sub('<motor joint="ankle[^>]*>', "", mjcf()),
        edited(urdf(), 'upper="0.6" effort="100"', 'upper="0.6" effort="0"'),
    ],
    ids=["mjcf", "urdf"],
)
def test_a_joint_without_a_motor_gets_no_torque(text):
    chain, _, warning_text = imported(text)
    assert [segment.torque_limit_nm for segment in chain.segments] == pytest.approx(
        [0, 200, 200], abs=1e-5
    )
    assert re.search("without a motor.*ankle_b, ankle_a", warning_text)


@pytest.mark.parametrize("limits", ["-10 10", "-90 90", "0 0", "-inf inf"])
def test_wide_or_equal_limits_give_no_end_stops(limits, tmp_path, monkeypatch, capfd):
    monkeypatch.chdir(tmp_path)
    new = 'lower="{}" upper="{}"'.format(*limits.split())
    chain, notes, _ = imported(edited(urdf(), 'lower="-0.1" upper="2.0"', new))
    assert chain.segments[1].stops_rad is None
    assert re.search("limits.*knee_b", notes)
    assert not list(tmp_path.iterdir())
    assert capfd.readouterr() == ("", "")


def test_a_mesh_gives_its_mass_or_a_warning(tmp_path):
    text = edited(mjcf(), "<worldbody>", '<asset><mesh file="cube.obj"/></asset><worldbody>')
    cube = '<body name="cube"><geom type="mesh" mesh="cube"/></body>'
    text = edited(text, "<freejoint/>", "<freejoint/>" + cube)
    chain, _, warning_text = imported(text, folder=tmp_path)
    assert masses(chain) == MASSES_KG
    assert "cube (cube.obj)" in warning_text
    (tmp_path / "cube.obj").write_text(CUBE)
    chain, _, warning_text = imported(text, folder=tmp_path)
    assert masses(chain) == [5.0, 9.0, 27.0]
    assert not warning_text


@pytest.mark.parametrize("mass", ["-20", "nan", "20,5", ""])
def test_an_invalid_mass_is_rejected(mass):
    with pytest.raises(RobotError, match=f"trunk.*{mass}"):
        read(edited(urdf(), 'value="20.0"', f'value="{mass}"'))


@pytest.mark.quick_cases(0, 3)
@pytest.mark.parametrize(
    ("after", "second", "is_warning"),
    [
        ('<dynamics damping="0.5"/>', '<dynamics damping="0,1"/>', False),
        (KNEE_LIMIT, '<limit lower="0" upper="1" effort="3"/>', False),
        ('<axis xyz="0.0 1.0 0.0"/>', '<axis xyz="1 0 0"/><origin xyz="1 1 1"/>', False),
        ("</geometry>", '<geometry><sphere radius="1"/></geometry>', False),
        ('<mass value="20.0"/>', '<mass value="20.0"/>', False),
        ('<mass value="20.0"/>', '<mass value="7"/>', True),
        ("</inertial>", '<inertial><mass value="7"/></inertial>', True),
    ],
)
def test_the_first_of_repeated_elements_applies(after, second, is_warning):
    text = edited(urdf(), KNEE_LIMIT, KNEE_LIMIT + '<dynamics damping="0.5"/>')
    chain, notes, warning_text = imported(edited(text, after, after + second))
    assert chain == imported(text)[0]
    assert bool(warning_text) == is_warning
    assert re.search(r"repeated.*> of (trunk|\w+_a)", warning_text or notes)


def test_shapes_without_volume_and_invalid_visuals_are_skipped():
    shapes = BOX.replace("0.3 0.3 0.3", "0.3 0 0.3") + '<visual><origin xyz="${x}"/></visual>'
    assert imported(edited(urdf(), "</link>", shapes + "</link>"))[0] == imported(urdf())[0]


def test_a_floating_joint_below_a_reference_frame_is_accepted():
    base = """<link name="odom"/><joint name="base" type="floating"><axis/>
    <parent link="odom"/><child link="trunk"/></joint></robot>"""
    chain, notes, warning_text = imported(edited(urdf(), "</robot>", base))
    assert masses(chain) == MASSES_KG
    assert "(floating): base" in notes
    assert not warning_text


@pytest.mark.parametrize("value", ['armature="nan"', 'damping="inf"'])
def test_a_non_finite_joint_coefficient_is_rejected(value):
    with pytest.raises(RobotError, match=r"knee_a.*non-finite"):
        read(edited(mjcf(), KNEE, f"{KNEE}{value} "))


def test_a_link_named_world_keeps_its_mass():
    assert masses(imported(edited(urdf(), '"trunk"', '"world"'))[0]) == MASSES_KG


def test_an_unattached_link_is_a_warning():
    text = edited(urdf(), "</robot>", link("battery", 8.0, (0, 0, 0)) + "</robot>")
    assert re.search("not attached.*battery", imported(text)[2])


def test_a_negative_effort_means_no_torque_limit():
    chain, *_ = imported(edited(urdf(), 'upper="0.6" effort="100"', 'upper="0.6" effort="-1"'))
    assert [segment.torque_limit_nm for segment in chain.segments] == [None, 200.0, 200.0]


@pytest.mark.parametrize(
    ("old", "new", "problem"),
    [
        ('<parent link="knee_a"/>', '<parent link="shin"/>', "ankle_a.*shin"),
        ('<link name="toe_a">', '<link name="toe_b">', "2 links.*toe_b"),
        ('<child link="toe_a"/>', '<child link="toe_b"/>', "closed chain"),
    ],
)
def test_a_broken_tree_is_rejected(old, new, problem):
    with pytest.raises(RobotError, match=problem):
        read(edited(urdf(), old, new))


def test_a_pointed_toe_is_not_taken_for_the_ankle():
    text = edited(mjcf(), '<body name="ankle', '<body euler="0 0.8 0" name="ankle')
    assert masses(imported(text)[0]) == MASSES_KG


@pytest.mark.parametrize(("effort", "is_invalid"), [("-70", True), ("-1", False)])
def test_a_negative_effort_is_invalid_unless_it_means_no_limit(effort, is_invalid):
    text = edited(urdf(), 'upper="0.6" effort="100"', f'upper="0.6" effort="{effort}"')
    chain, notes, warnings = imported(text)
    assert chain.segments[0].torque_limit_nm is None
    assert ("no torque limit in the file" in notes) != is_invalid
    assert bool(re.search(r"effort is invalid.*ankle_a \(-70", warnings)) == is_invalid


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize("active", ["true", "false"])
def test_only_an_active_equality_changes_the_mechanism(active):
    coupling = f'<equality><joint joint1="knee_a" joint2="hip_a" active="{active}"/></equality>'
    model = read(edited(mjcf(), "<actuator>", f"{coupling}<actuator>"))
    changes = list(mechanism_changes(model, detect_chain(model)[0]))
    assert ("joint couplings dropped" in changes) == (active == "true")
    assert any(note.startswith("inactive") for note in model.notes) == (active == "false")
