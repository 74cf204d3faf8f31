"""The conditions of a scenario's links excuse some failed elections, but not most."""

from random import Random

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
        {"link.loss": 0.8} | event("loss", 2.9, loss=0.79),
        {"link.loss": 0.8} | event("loss", 0.2, loss=0.81),
        {"link.loss": 0.8} | event("loss", 0.0, loss=0.9, duration_s=5),
        {"link.loss": 0.8} | event("cut", 0.1, link="knee-hip", duration_s=2.8),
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
        {"link.loss": 0.8} | event("loss", 2.5, loss=0.05),
        {"link.loss": 0.2} | event("loss", 0.2, loss=0.8),
        {"link": [{"link": "knee-hip", "loss": 1}], "failsafe.mode": "fail-operational"},
    ],
)
def test_events_dead_links_and_few_elections_do_not(settings):
    assert status(settings) != "fail"


def test_a_custom_election_gets_time_to_recover():
    assert status(SLOW, "hysteresis") != "fail"
    assert status(SLOW | {"run.duration_s": 6}, "hysteresis") == "fail"


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(6))
def test_a_timed_fault_does_not_change_the_verdict_on_lasting_bursts(seed):
    random, is_heavy = Random(seed), seed % 2 == 0
    start = random.uniform(0.6, 0.9) if is_heavy else random.uniform(0.01, 0.04)
    links = {"link.burst_start": start, "link.burst_end": 0.15, "run.seed": seed}
    worse = event("loss", 0.1, loss=random.uniform(0.7, 0.9), duration_s=2.8)
    alone = decmesh.run("paper", set={"run.duration_s": 3} | links, follow_up=False)
    assert (alone.status == "fail") == (status(links | worse) == "fail") == is_heavy
