"""A board reports when a link goes silent and when it recovers."""

from decmesh.scenario.load import load
from module_agent.firmware.config import board_config
from module_agent.firmware.realtime.link_watch import LinkWatch


def reports(silent, absent=range(0)):
    """Watch the knee's link from the ankle for 3 s, with no frames in the ticks `silent`."""
    watch, newest, lines = (
        LinkWatch(board_config(load("paper", ["run.mode=realtime"]), "knee"), 0),
        0,
        {},
    )
    for tick in range(0, 3000, 10):
        newest = newest if tick in silent else tick
        if line := watch.check(tick, newest, present=tick not in absent):
            lines[tick] = line
    return lines


def test_an_outage_is_reported_once_at_each_end():
    lines = reports(range(1010, 2500))
    assert list(lines) == [1510, 2500]
    assert all("ankle-knee" in line for line in lines.values())
    assert "1.00 s" in lines[1510]
    assert "1.5 s" in lines[2500]


def test_a_short_gap_is_not_reported():
    assert reports(range(1010, 1400)) == {}


def test_an_evicted_neighbour_is_not_a_link_failure():
    assert reports(range(1010, 2500), absent=range(1400, 2400)) == {}
