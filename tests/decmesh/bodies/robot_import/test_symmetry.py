"""Legs that differ get a warning, and mirrored ones get none."""

import re

import pytest

from decmesh.bodies.robot_import.choice import detect_chain
from decmesh.bodies.robot_import.conversion import convert, convert_two_legs
from decmesh.bodies.robot_import.model import read
from decmesh.bodies.robot_import.symmetry import unequal_motors, unequal_soles
from tests.decmesh.bodies.robot_import.bipeds import mjcf, urdf
from tests.decmesh.bodies.robot_import.models import HUMANOID, JVRC, WALKER, path_of, text_of
from tests.decmesh.bodies.robot_import.test_fidelity import edited

ANKLE, SOLE = 'joint="ankle_a" gear="50"', 'size="0.11 0.04 0.01"'


def warnings_of(model):
    chain, _ = detect_chain(model)
    assert len(chain.segments[0].joints) == 2
    return "\n".join([*unequal_motors(chain), *unequal_soles(model, chain)])


@pytest.mark.parametrize(
    ("old", "new", "warning"),
    [
        (ANKLE, 'joint="ankle_a" gear="10"', r"--legs 2.*\(100 N m\) and ankle_a \(20 N m"),
        (ANKLE + ' ctrlrange="-2 2"', ANKLE, r"ankle_a \(no limit"),
        (ANKLE, 'joint="ankle_a" gear="-49"', "^$"),
        (SOLE, 'size="0.2 0.04 0.01"', r"--legs 2.*0.15 m ahead.*ankle_a \(0.24 m ahead"),
        (SOLE, SOLE + ' contype="0" conaffinity="0"', r"ankle_a \(no shape"),
        (SOLE, 'size="0.112 0.04 0.01"', "^$"),
    ],
)
def test_material_differences_get_a_warning(old, new, warning):
    assert re.search(warning, warnings_of(read(edited(mjcf(), old, new, 1))))


def test_mirrored_legs_get_no_warning():
    assert warnings_of(read(urdf())) == ""


@pytest.mark.slow
@pytest.mark.parametrize("name", [WALKER, HUMANOID, JVRC])
def test_public_models_get_no_warning(name):
    assert warnings_of(read(text_of(name), folder=path_of(name).parent)) == ""


@pytest.mark.slow
@pytest.mark.usefixtures("unsimulated_gains")
def test_two_legs_keep_their_own_motors_but_share_a_sole():
    text = edited(mjcf(), ANKLE, 'joint="ankle_a" gear="30"')
    model = read(edited(text, SOLE, 'size="0.2 0.04 0.01"', 1))
    for conversion, merges in ((convert, True), (convert_two_legs, False)):
        warnings = "\n".join(conversion(model, "a", delay_ms=2.0).warnings)
        assert "soles differ" in warnings
        assert ("torque limits differ" in warnings) == merges
