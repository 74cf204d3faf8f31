"""An error gives a key's path in the file, without pydantic's labels for union members."""

import pytest

from decmesh.scenario.load import load
from protocol.robot.scenario import ScenarioError
from tests.decmesh.scenario.error_text import without_source

SENSOR = "do='sensor', joint='hip', fault='off'"


@pytest.mark.parametrize(
    ("keys", "start"),
    [
        ("do='unplug', joint='hip', duration=1", "event.0.duration: unknown key; did you mean 'd"),
        ("do='unplug'", "event.0.joint: "),
        ("do='plug', joint='hip', duration_s=1", "event.0: duration_s"),
        ("do='plug', joint='hip', module=3", "event.0.module: "),
        ("do='plug', joint='hip', link={mass_kg=-1}", "event.0.link."),
        (f"{SENSOR}, sensr='imu'", "event.0.sensr: unknown key; did you mean 'sensor'"),
        (f"{SENSOR}, sensor='nose'", "event.0.sensor: "),
        (f"{SENSOR}, duration_s=100000", "event.0.duration_s: "),
        ("do='command', command=3", "event.0.command: "),
        ("do='command', command='[\"unplug\", 7]'", "event.0.command: "),
        ("do='tilt', stimulus={kind='prts', states=81}", "event.0.stimulus.states: "),
    ],
)
def test_an_event_error_has_the_path_of_its_key(keys, start):
    with pytest.raises(ScenarioError) as caught:
        load("paper", [f"event=[{{at_s=1, {keys}}}]"])
    for line in str(caught.value).splitlines():
        assert without_source(line).startswith(start)


def test_a_key_with_several_types_has_one_path():
    with pytest.raises(ScenarioError) as caught:
        load("paper", ["run.substeps=many"])
    assert all(" run.substeps: " in line for line in str(caught.value).splitlines())
