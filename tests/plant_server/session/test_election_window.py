"""The ticks in which a realtime plant postpones its bookkeeping."""

import pytest

from decmesh.scenario.load import load
from plant_server.session.election_window import election_window


@pytest.mark.parametrize(
    ("settings", "covered"),
    [
        (["realtime.rate_hz=1000"], range(97, 106)),
        (["realtime.rate_hz=125"], range(97, 122)),
        (["election.enabled=false"], []),
    ],
)
def test_the_window_surrounds_an_election_and_is_limited(settings, covered):
    window = election_window(load("paper", ["run.mode=realtime", *settings]))
    assert [tick for tick in range(50, 150) if window.covers(tick)] == list(covered)


def test_half_of_a_short_epoch_stays_free():
    window = election_window(load("paper", ["run.mode=realtime", "election.period_s=0.02"]))
    assert sum(map(window.covers, range(20))) == 10
