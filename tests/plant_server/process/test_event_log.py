"""The plant prints each event once, with its simulated time, within a rate limit."""

import re

import pytest

from decmesh.scenario.load import load
from plant_server.process.event_log import BURST_LINES, LINES_PER_S, EventLog
from protocol.robot.body_changes import Refit, segment_values
from protocol.robot.event_text import EventFormatter
from protocol.robot.events import (
    Admission,
    Departure,
    EnergyLoss,
    MidwayDeparture,
    Plug,
    Push,
    Ready,
    Sides,
    StaleTorque,
    Unplug,
)
from protocol.robot.modules import PLACEHOLDER


def started_log(*settings):
    lines = []
    log = EventLog(EventFormatter.from_scenario(load("paper", list(settings))), lines.append)
    log.start(100.0)
    return log, lines


def test_initial_faults_are_printed_but_not_the_initial_boards():
    log, lines = started_log("link.loss=0.2")
    log.show(-10, [Admission(0, 1), Admission(1, 1)], 100.0)
    assert lines == ["    0.000 s  all links, from the start: loss 20 %"]


def test_a_board_without_a_warm_up_is_initial_but_a_module_in_that_tick_is_not():
    log, lines = started_log()
    log.show(0, [Admission(0, 1), Admission(2, 1)], 100.0)
    assert lines == ["    0.000 s  hip: admitted, incarnation 1"]


def test_a_command_is_not_repeated_when_its_tick_closes():
    log, lines = started_log()
    log.show(1500, [Unplug(2)], 100.0)
    log.show(1500, [Unplug(2), Departure(2, "unplugged")], 100.0)
    log.show(1501, [Unplug(1)], 100.0)
    assert [line.split() for line in lines] == [
        ["1.500", "s", "hip:", "unplug", "requested"],
        ["1.500", "s", "hip:", "disconnected:", "unplugged"],
        ["1.501", "s", "knee:", "unplug", "requested"],
    ]


def test_a_flood_is_limited_and_every_omitted_event_is_counted():
    log, lines = started_log()
    events, wall_s = 10_000, 5.0
    for tick in range(events):
        log.show(tick, [Push(0, 1.0, 1)], 100.0 + wall_s * tick / events)
    log.flush()
    omitted = re.findall(r"([\d,]+) events? not shown", "\n".join(lines))
    assert BURST_LINES < len(lines) <= BURST_LINES + LINES_PER_S * wall_s + 1
    assert len(lines) - len(omitted) + sum(int(n.replace(",", "")) for n in omitted) == events


def test_recurring_events_do_not_hide_a_command():
    log, lines = started_log()
    for tick in range(1000):
        log.show(tick, [StaleTorque(0)], 100.0)
    log.show(1000, [Unplug(2)], 100.0)
    assert lines[-1].endswith("hip: unplug requested")


def short_log(name="paper"):
    lines = []
    formatter = EventFormatter.from_scenario(load(name, []))
    log = EventLog(formatter, lambda line: lines.append(line.partition(" s  ")[2]), verbose=False)
    log.start(100.0)
    return log, lines


def test_a_hot_plug_has_one_line_for_each_change():
    log, lines = short_log()
    unplug = [Unplug(1), Departure(1, "unplugged"), EnergyLoss(1, 0.3), Sides(((0,), (2,)))]
    log.show(100, unplug[:1], 100.0, is_open=True)
    log.show(100, unplug, 100.0)
    log.show(200, [Plug(1)], 100.0)
    log.show(250, [Ready(1), Admission(1, 2), Sides(((0, 1, 2),))], 100.0)
    assert lines == [
        "knee unplugged; partitioned: ankle | hip",
        "knee plugged in",
        "knee has started; no partition remains",
    ]


@pytest.mark.parametrize(
    ("ticks", "expected"),
    [
        ([[Plug(2), Admission(2, 2)]], ["hip is back"]),
        ([[Plug(2)], [Unplug(2)]], ["hip plugged in", "hip unplugged while starting"]),
        ([[Plug(2)], [Plug(2)]], ["hip plugged in", "hip: plug requested"]),
        ([[Plug(1)]], ["knee: plug requested"]),
    ],
)
def test_only_a_plug_that_begins_a_boot_is_reported_as_done(ticks, expected):
    log, lines = short_log()
    for tick, events in enumerate([[Unplug(2), Departure(2, "unplugged")], *ticks]):
        log.show(tick, events, 100.0)
    assert lines == ["hip unplugged", *expected]


@pytest.mark.parametrize(
    ("events", "line"),
    [
        ([Departure(2, "died"), Sides(((0, 1),))], "hip died"),
        ([MidwayDeparture(2, "silent")], "hip timed out"),
        ([EnergyLoss(2, 0.25)], "hip: joint stopped, dissipating 0.25 J"),
        ([StaleTorque(0), StaleTorque(2)], "ankle, hip: torque command expired; applying 0 N m"),
        ([Admission(2, 1)], "hip has joined"),
    ],
)
def test_the_short_log_keeps_what_no_command_caused(events, line):
    log, lines = short_log()
    log.show(100, events, 100.0)
    assert lines == [line]


def test_a_command_is_printed_if_the_run_ends_within_its_tick():
    log, lines = short_log()
    log.show(100, [Push(0, 1.0, 1)], 100.0, is_open=True)
    assert not lines
    log.close(100.0)
    assert len(lines) == 1


def test_an_announcement_replaces_only_its_own_line():
    log, lines = short_log()
    log.changes.announce(2, arrives=True)
    log.show(-10, [Admission(2, 1)], 100.0)
    log.changes.announce(1, arrives=True)
    log.changes.announce(0, arrives=False)
    log.show(100, [Departure(board, "died") for board in range(3)], 100.0)
    log.show(200, [Admission(board, 2) for board in range(3)], 100.0)
    assert lines == ["knee died", "hip died", "ankle is back", "knee is back", "hip is back"]


@pytest.mark.parametrize("has_board", [True, False])
def test_the_removal_of_a_module_is_one_line(has_board):
    log, lines = short_log("add-module")
    detached = Refit(3, *segment_values(PLACEHOLDER), 0.0)
    log.show(100, [*[Departure(3, "unplugged")] * has_board, detached], 100.0)
    (line,) = lines
    assert ("unplugged" if has_board else "module detached") in line
