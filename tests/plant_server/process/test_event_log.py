"""The plant prints each event once, with its simulated time, within a rate limit."""

import re

from decmesh.scenario.load import load
from plant_server.process.event_log import BURST_LINES, LINES_PER_S, EventLog
from protocol.robot.event_text import EventFormatter
from protocol.robot.events import Admission, Departure, Push, StaleTorque, Unplug


def started_log(*settings):
    lines = []
    log = EventLog(EventFormatter.from_scenario(load("paper", list(settings))), lines.append)
    log.start(100.0)
    return log, lines


def test_initial_faults_are_printed_but_not_the_initial_boards():
    log, lines = started_log("link.loss=0.2")
    log.show(-10, [Admission(0, 1), Admission(1, 1)], 100.0)
    assert lines == ["    0.000 s  all links, from the start: loss 20 %"]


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
