"""Names from a robot's file become valid, distinct scenario names of whole words."""

import random
import re

import pytest

from decmesh.bodies.robot_import.names import scenario_names
from decmesh.scenario.schema.tables import NAME_PATTERN


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("Knöchel", "knochel"),
        ("Fuß", "fuss"),
        ("LAnklePitch", "lanklepitch"),
        ("left_hip_pitch_joint", "hip_pitch_joint"),
        ("left_ankle_pitch_joint", "ankle_pitch"),
        ("LeftAnklePitchJoint", "ankle_pitch"),
        ("my_robot_lower_leg_knee_pitch", "knee_pitch"),
        ("battery_compartment_lid", "battery"),
        ("oberschenkelbaugruppe", "part"),
        ("plant", "plant_2"),
    ],
)
def test_a_name_is_shortened_by_whole_words(name, expected):
    assert scenario_names([name]) == (expected,)


def test_a_name_that_fits_is_not_displaced():
    assert scenario_names(["ankle_pitch_actuator", "ankle_pitch"]) == (
        "ankle_pitch_2",
        "ankle_pitch",
    )


def test_random_names_are_valid_distinct_and_of_whole_words():
    generator = random.Random(1)
    words = ["left", "ankle", "pitch", "joint", "actuator", "transmission", "x" * 15, "y" * 17]
    for style in ("_".join, "-".join, " ".join):
        given = [style(generator.choices(words, k=generator.randint(1, 6))) for _ in range(60)]
        names = scenario_names(given)
        assert len(set(names)) == len(given)
        for name, source in zip(names, given, strict=True):
            assert re.fullmatch(NAME_PATTERN, name)
            assert set(re.findall("[a-z]+", name)) <= {*re.findall("[a-z]+", source), "part"}
