"""The conditions of a scenario's links excuse some failed elections, but not most."""

import pytest

import decmesh

pytestmark = pytest.mark.usefixtures("_in_empty_folder")
SLOW = {"link.delay_ms": 2}


def status(settings, name="paper"):
    result = decmesh.run(name, set={"run.duration_s": 3} | settings, follow_up=False)
    assert 2 * result.measures["failed_elections"] > len(result.epochs.number)
    return result.status


def event(do, at_s, **keys):
    return {"event": [{"at_s": at_s, "do": do, **keys}]}


@pytest.mark.parametrize(
    "settings",
    [
        SLOW,
        {"link.loss": 0.7},
        SLOW | event("loss", 0.1, loss=0.5, duration_s=2),
        SLOW | event("loss", 0.0, loss=0.0001),
        {"link.loss": 0.8} | event("loss", 0.2, loss=0.7),
        SLOW | event("heal", 0.2, link="knee-hip"),
        SLOW | event("loss", 0.1, loss=0.2, duration_s=2.8),
        event("delay", 0.0, delay_ms=2),
        event("loss", 0.0, loss=0.7),
        {"link.loss": 0.7} | event("delay", 0.0, delay_ms=1, link="knee-hip"),
    ],
)
def test_links_that_fail_most_elections_fail_the_run(settings):
    assert status(settings) == "fail"


@pytest.mark.parametrize(
    "settings",
    [
        SLOW | {"allow": ["failed-elections"]},
        SLOW | {"run.duration_s": 0.4},
        SLOW | event("heal", 2.5),
        event("delay", 0.0, delay_ms=2, duration_s=5),
        event("loss", 0.0, loss=0.7, duration_s=5),
        event("loss", 0.5, loss=0.7),
        {"link": [{"link": "knee-hip", "loss": 1}], "failsafe.mode": "fail-operational"},
    ],
)
def test_events_dead_links_and_few_elections_do_not(settings):
    assert status(settings) != "fail"


def test_a_custom_election_gets_time_to_recover():
    assert status(SLOW, "hysteresis") != "fail"
    assert status(SLOW | {"run.duration_s": 6}, "hysteresis") == "fail"
