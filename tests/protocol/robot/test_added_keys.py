"""A new scenario key leaves existing digests unchanged."""

from multiprocessing.reduction import ForkingPickler
from typing import Annotated

import msgspec
import pytest

from decmesh.scenario.load import load
from protocol.robot.added_keys import ADDED, to_tables
from protocol.robot.scenario import canonical, decode

RELEASED_DIGESTS = {
    "backpack": "d771426a810782c3",
    "bad-sensors": "84e69f6f890fa09c",
    "dec-pendulum": "f2ccac8839b99d70",
    "hardware": "2eff4995b64d976b",
    "human-delay": "b210f07e590ab811",
    "paper": "0355d000bf068bfe",
    "push": "611cb7942f73214c",
    "short-foot": "d6b1699b3fd04506",
    "storm": "8f9d0a4f42260d86",
    "tilt-and-push": "61e8242174ec93a3",
    "translation": "9867cdca863c5318",
    "two-arms": "217c8a3d0681961f",
    "wireless": "a18d9d6da0b2a115",
}
RELEASED_SETTINGS = {"backpack": ["board.*.servo.gravity_weight=0.3", "board.knee.servo.kd_s=0.09"]}
"""The values with which a scenario was released, if its file has changed since."""


class Event(msgspec.Struct, array_like=True, tag="event"):
    old: int = 0
    first: Annotated[float, ADDED] = 0.5
    second: Annotated[float, ADDED] = 0.5


class Table(msgspec.Struct, rename={"new": "renamed"}):
    old: float = 0.5
    new: Annotated[float, ADDED] = 0.5
    events: Annotated[dict[str, list[Event]], ADDED] = {}


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ('{"renamed": 0.5, "events": {}}', {}),
        ('{"renamed": 1.5}', {"renamed": 1.5}),
        ('{"events": {"a": [["event", 0, 0.5, 0.5]]}}', {"events": {"a": [["event", 0]]}}),
        ('{"events": {"a": [["event", 0, 0.5, 2]]}}', {"events": {"a": [["event", 0, 0.5, 2]]}}),
    ],
)
def test_only_added_keys_are_omitted_at_their_default(given, expected):
    table = msgspec.json.decode(given, type=Table)
    assert to_tables(table) == {"old": 0.5, **expected}
    assert msgspec.convert(to_tables(table), Table) == table


@pytest.mark.parametrize("name", RELEASED_DIGESTS)
def test_released_digests_are_unchanged(name):
    digest = load(name, RELEASED_SETTINGS.get(name, [])).digest
    assert digest.hex()[:16] == RELEASED_DIGESTS[name], "mark new keys as ADDED"


def test_arithmetic_counts_unless_it_is_the_default():
    assert canonical(load("paper", ["run.arithmetic=libm"])) == canonical(load("paper"))
    portable = load("paper", ["run.arithmetic=portable"])
    assert portable.digest != load("paper").digest
    assert decode(canonical(portable)) == portable


@pytest.mark.parametrize("name", [*RELEASED_DIGESTS, "biped", "ring", "add-module"])
def test_a_scenario_keeps_its_digest_in_a_worker(name):
    scenario = load(name)
    assert ForkingPickler.loads(ForkingPickler.dumps(scenario)).digest == scenario.digest
