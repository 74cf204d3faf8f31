"""A long hand-written robot gets enough rounds and delay, and one line for a repeated error."""

from pathlib import Path

import pytest

from decmesh.scenario.load import EventVariants
from decmesh.scenario.prepare import Draft, prepare
from decmesh.scenario.reading import WrittenScenario
from decmesh.scenario.uses import TEST
from protocol.robot.scenario import ScenarioError

PLUG = 'event=[{at_s=1, do="plug", joint="top", module="head"}]'


def socket(number):
    return f'socket=[{{name="top", segment="s{number}"}}]'


def prepared(size, *settings, **keys):
    link = {"mass_kg": 5.0, "length_m": 0.2, "com_m": 0.1}
    boards = [
        {"joint": f"j{i}", "controls": "body-sway", "imu": True, "link": link | {"name": f"s{i}"}}
        | keys
        for i in range(1, size + 1)
    ]
    return prepare(Draft(WrittenScenario(Path("own"), {"board": boards}, [])), settings, TEST)


@pytest.mark.parametrize(
    ("size", "settings", "rounds", "delay_ticks", "notes"),
    [
        (3, [], 2, 10, 0),
        (3, [socket(3)], 2, 10, 0),
        (3, [socket(3), PLUG], 3, 10, 1),
        (4, [], 3, 10, 1),
        (4, ["election=quorum"], 12, 10, 0),
        (4, ["election.enabled=false"], 2, 10, 0),
        (11, [socket(11), "election.rounds=11"], 11, 10, 0),
        (11, [socket(11), "election.rounds=11", PLUG], 11, 11, 1),
        (20, [], 19, 19, 1),
        (20, [socket(20)], 20, 20, 1),
        (8, ["run.tick_ms=2"], 7, 7, 1),
        (8, ["election.medium=wireless", "election.range=2"], 4, 10, 1),
    ],
)
def test_only_a_default_that_would_be_rejected_grows(size, settings, rounds, delay_ticks, notes):
    result = prepared(size, *settings)
    assert result.scenario.election.rounds == rounds
    assert result.scenario.boards[0].lumped_delay_ticks == delay_ticks
    assert sum("hops" in note for note in result.notes) == notes


def test_further_events_keep_the_defaults():
    written, scenario, *_ = prepared(13)
    event = {"at_s": 1, "do": "cut", "link": "j1-j2"}
    expected = prepared(13, 'event=[{at_s=1, do="cut", link="j1-j2"}]').scenario
    assert EventVariants.of(written, scenario).with_events([event]).digest == expected.digest


def test_stated_rounds_keep_their_error():
    with pytest.raises(ScenarioError, match=r"election\.rounds: 2 .* at least 9"):
        prepared(10, "election.rounds=2")


@pytest.mark.parametrize(
    ("keys", "others"),
    [({"lumped_delay_ms": 10}, 8), ({"servo": {"kd": 1}}, 19), ({"controls": "sway"}, 19)],
)
def test_one_error_on_many_boards_takes_one_line(keys, others):
    with pytest.raises(ScenarioError) as error:
        prepared(20, **keys)
    (line,) = str(error.value).splitlines()
    assert f"board.0.{next(iter(keys))}" in line
    assert f"{others} more boards, from j2 to j{others + 1}" in line
