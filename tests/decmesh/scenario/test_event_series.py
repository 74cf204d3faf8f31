"""A series is the scenario of its occurrences written out, or is rejected in one line."""

import re
from decimal import Decimal
from pathlib import Path
from random import Random
from typing import Any

import pytest

import decmesh
from decmesh.scenario.load import resolved
from decmesh.scenario.messages.replaced_lists import replaced_list_notes
from decmesh.scenario.reading import read_scenario
from decmesh.scenario.schema.event_tables import SERIES_EVENTS_MAX
from protocol.robot.scenario import Scenario, ScenarioError

Table = dict[str, Any]
CUT: Table = {"at_s": 0.1, "do": "cut", "link": "ankle-knee", "duration_s": 0.02}
SERIES = CUT | {"every_s": 0.1, "count": 3}
KINDS: list[Table] = [
    {"do": "cut", "link": "ankle-knee", "protected": True},
    {"do": "faults", "duplicate": 0.5},
    {"do": "loss", "probability": 0.5},
    {"do": "delay", "link": "knee-hip", "delay_ms": 4},
    {"do": "unplug", "joint": "knee"},
    {"do": "unplug", "joint": "leader"},
    {"do": "sensor", "joint": "knee", "fault": "stuck"},
    {"do": "motor", "joint": "hip", "fault": "off"},
    {"do": "push", "segment": "trunk", "force_n": 5},
    {"do": "cut", "link": "knee"},
    {"do": "unplug", "joint": "all"},
]


def _scenario(events: list[Table], name: str = "paper", **run: float) -> Scenario:
    source = read_scenario(name)
    source.tree["event"] = events
    source.tree["run"] |= {"duration_s": 1} | run
    return resolved(source)


def _written_out(series: Table) -> list[Table]:
    plain = {key: value for key, value in series.items() if key not in ("every_s", "count")}
    first, period = Decimal(str(series["at_s"])), Decimal(str(series["every_s"]))
    return [plain | {"at_s": float(first + i * period)} for i in range(series["count"])]


def _error(events: list[Table], name: str = "paper", **run: float) -> str:
    with pytest.raises(ScenarioError) as caught:
        _scenario(events, name, **run)
    (line,) = str(caught.value).splitlines()
    return line


@pytest.mark.parametrize("name", ["paper", "biped"])
@pytest.mark.parametrize("seed", range(len(KINDS)))
def test_a_series_equals_its_occurrences_written_out(name: str, seed: int) -> None:
    random = Random(seed)
    first, second = (
        kind
        | {"at_s": random.randrange(900) / 1e3, "duration_s": random.randint(12, 25) / 1e3}
        | {"every_s": random.randint(40, 99) / 1e3, "count": random.randint(1, 12)}
        for kind in (KINDS[seed], random.choice(KINDS[:4]))
    )
    short = _scenario([first, CUT, second], name, duration_s=2)
    written = _scenario([*_written_out(first), CUT, *_written_out(second)], name, duration_s=2)
    assert short == written
    assert short.digest == written.digest


@pytest.mark.slow
def test_the_longest_series_does_not_drift() -> None:
    series = SERIES | {"duration_s": 0.0003, "every_s": 0.0007, "count": SERIES_EVENTS_MAX}
    scenario = _scenario([series], duration_s=8, tick_ms=0.1)
    ticks = [1000 + 7 * i + offset for i in range(SERIES_EVENTS_MAX) for offset in (0, 3)]
    assert [event.tick for event in scenario.events] == ticks


@pytest.mark.parametrize(
    ("event", "words"),
    [
        (CUT | {"every_s": 0.1}, "event.1: every_s needs count"),
        (CUT | {"count": 2}, "event.1: count needs every_s"),
        (SERIES | {"duration_s": None}, "event.1: every_s and count need duration_s"),
        (SERIES | {"duration_s": 0}, "event.1.duration_s: 0 s"),
        (SERIES | {"duration_s": 0.0002, "every_s": 0.0005}, "event.1.duration_s: 0.2 ms"),
        (SERIES | {"every_s": 0.02}, "event.1.every_s: 0.02 s"),
        (SERIES | {"every_s": 0.0005}, "at least 0.021 s"),
        (SERIES | {"every_s": 0.0305}, "event.1.every_s: 30.5 ms"),
        (SERIES | {"count": 0}, "event.1.count: 0"),
        (SERIES | {"count": 10**12}, f"at most {SERIES_EVENTS_MAX}"),
        (SERIES | {"count": 10}, "count of at most 9"),
        (SERIES | {"link": "knee-toe"}, "event.1.link"),
        ({"at_s": 0, "do": "heal", "every_s": 1, "count": 2}, "heal has no duration_s"),
        ({"at_s": 0, "do": "plug", "joint": "hip", "count": 2}, "plug has no duration_s"),
    ],
)
def test_an_invalid_series_gets_one_line_with_its_written_position(
    event: Table, words: str
) -> None:
    assert words in _error([SERIES, event])


def test_the_limit_applies_to_all_series_together() -> None:
    series = SERIES | {"count": SERIES_EVENTS_MAX}
    assert f"{200 * SERIES_EVENTS_MAX:,} events" in _error([series] * 200, duration_s=2000)


def test_the_limit_counts_each_board_of_unplug_all() -> None:
    series = SERIES | {"do": "unplug", "link": None, "joint": "all", "count": 4000}
    assert "12,000 events" in _error([series], duration_s=500)


@pytest.mark.parametrize(
    ("name", "kind", "shortest_s"),
    [("biped", KINDS[4], 0.007), ("paper", KINDS[-2], 0.007), ("paper", KINDS[-1], 0.008)],
)
def test_a_period_must_hold_all_commands_of_an_occurrence(
    name: str, kind: Table, shortest_s: float
) -> None:
    series = {"at_s": 0, "duration_s": 0.005, "every_s": 0.006, "count": 2} | kind
    assert f"at least {shortest_s} s" in _error([series], name)
    assert _scenario([series | {"every_s": shortest_s}], name).events


@pytest.mark.slow
def test_a_script_changes_and_saves_a_series(tmp_path: Path) -> None:
    scenario = decmesh.Scenario("paper").changed({"event": [SERIES]})
    scenario["event.cut.count"], scenario["event.0.every_s"] = 5, "50ms"
    saved = scenario.save(tmp_path / "flapping.toml")
    assert "count = 5" in saved.read_text()
    starts = decmesh.Scenario(saved).resolved().events[::2]
    assert [event.tick for event in starts] == [100, 150, 200, 250, 300]


@pytest.mark.parametrize(
    ("old", "new", "is_dropped"),
    [
        ([SERIES], _written_out(SERIES), False),
        (_written_out(SERIES), [SERIES], False),
        ([SERIES], [SERIES | {"count": 4}], False),
        ([SERIES], [SERIES | {"count": 2}], True),
        ([SERIES], [CUT], True),
    ],
)
def test_a_list_drops_a_series_unless_it_has_every_occurrence(
    old: list[Table], new: list[Table], *, is_dropped: bool
) -> None:
    layers = [(Path("base.toml"), {"event": old}), (Path("own.toml"), {"event": new})]
    notes = list(replaced_list_notes(layers, {"event": new}))
    assert ["replace 1 event " in note for note in notes] == [True] * is_dropped


@pytest.mark.slow
@pytest.mark.usefixtures("_forked_workers")
def test_occurrences_that_cannot_act_make_a_test_inconclusive(tmp_path: Path) -> None:
    outage = {"at_s": 0.05, "do": "unplug", "joint": "knee", "duration_s": 0.15}
    series = KINDS[6] | {"at_s": 0.1, "duration_s": 0.001, "every_s": 0.002, "count": 100}
    scenario = decmesh.Scenario("knee-out").changed({"event": [outage, series]})
    (check,) = decmesh.test(scenario.save(tmp_path / "late.toml")).checks
    assert check.status == "inconclusive"
    assert len(check.details) < 25 < len(check.reasons)


def test_a_running_robot_rejects_a_series_by_name() -> None:
    with pytest.raises(decmesh.EventError, match="every_s and count"):
        decmesh.Robot("paper").do("cut", link="ankle-knee", duration_s=0.1, every_s=1, count=2)


@pytest.mark.parametrize("seed", range(8))
def test_each_suggested_duration_includes_all_events(seed: int) -> None:
    random = Random(seed)
    events = [
        CUT | {"at_s": random.randint(1, 9)},
        CUT | {"at_s": random.randint(1, 9)},
        CUT | {"at_s": random.choice((0, 2)), "every_s": 2, "count": random.randint(2, 6)},
    ]
    random.shuffle(events)
    with pytest.raises(ScenarioError) as caught:
        _scenario(events)
    durations = re.findall(r"run\.duration_s to (?:at least )?([\d.]+)", str(caught.value))
    assert durations
    for text in set(durations):
        scenario = _scenario(events, duration_s=float(text))
        assert scenario.events[-1].tick < scenario.run.ticks
