"""The warning on a short neighbour timeout, compared with the boards' own timeouts in a run."""

import os
from random import Random

import pytest
from msgspec.structs import replace

from decmesh.check.text.link_text import timeout_warnings
from decmesh.launch.twin import Twin
from decmesh.prediction.network.silences import longest_silences
from decmesh.scenario.load import load
from module_agent.firmware.links.neighbour_timeout import NeighbourTimeout
from tests.realtime.robot import RealtimeRobot

SEEDS = range(int(os.environ.get("DECMESH_TIMEOUT_SEEDS", "6")))
KEY = "network.neighbour_timeout_ms"


def random_settings(kind, rng):
    faults = {"delay_ms": (1, 3, 6), "jitter_ms": (1, 4, 10), "reorder": (0.3,), "loss": (0.1, 0.4)}
    chosen = [f"{key}={rng.choice(values)}" for key, values in faults.items() if rng.random() < 0.4]
    settings = ["link=[{" + ",".join(["link='all'", *chosen]) + "}]"] * bool(chosen)
    if kind == "bus":
        settings += [f"bus.kind={rng.choice(('can', 'can-fd', 'rs485'))}", "run.link_frame=compact"]
        settings += [f"bus.every_ticks={rng.choice((1, 2, 5))}"]
        settings += [f"bus.background_load={rng.choice((0.0, 0.3))}"]
    if kind == "trace":
        rows = [[row / 50, rng.choice((0, 0, 1, 3)), rng.choice((0, 0, 0.2))] for row in range(9)]
        settings = [f"link.trace={rows}"]
    if kind == "realtime":
        settings += ["run.mode=realtime"]
        settings += [f"board.{board}.rate_hz={rng.choice((250, 500, 1000))}" for board in range(3)]
    return settings


def trips(scenario, monkeypatch):
    """Return whether any board takes a neighbour for absent after the warm-up."""
    update, absences = NeighbourTimeout.update, []

    def watched(timeout, tick, *, has_frame):
        update(timeout, tick, has_frame=has_frame)
        absences.append(tick >= 0 and not timeout.is_present)

    with monkeypatch.context() as patch:
        patch.setattr(NeighbourTimeout, "update", watched)
        list((RealtimeRobot if scenario.realtime else Twin)(scenario).run())
    return any(absences)


def scenarios(kind):
    for seed in SEEDS:
        rng = Random(seed)
        settings = [f"run.seed={seed}", "run.duration_s=0.2", *random_settings(kind, rng)]
        yield load("paper", [*settings, f"{KEY}={rng.choice((1, 2, 3, 5, 8))}"])


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["links", "bus", "trace"])
def test_it_warns_of_exactly_the_timeouts_that_expire_in_a_run(kind, monkeypatch):
    warned = [any(timeout_warnings(scenario)) for scenario in scenarios(kind)]
    assert warned == [trips(scenario, monkeypatch) for scenario in scenarios(kind)]
    assert set(warned) == {False, True}


@pytest.mark.slow
def test_no_timeout_expires_in_realtime_without_a_warning(monkeypatch):
    for scenario in scenarios("realtime"):
        longest_ticks = max(longest_silences(scenario).values())
        enough = replace(scenario, neighbour_timeout_ticks=longest_ticks + 1)
        assert not any(timeout_warnings(enough))
        assert not trips(enough, monkeypatch)


def test_the_suggested_timeout_is_the_shortest_without_a_warning():
    def warnings(timeout_ms):
        settings = ["run.duration_s=0.1", "link.delay_ms=7", f"{KEY}={timeout_ms}"]
        return list(timeout_warnings(load("paper", settings)))

    assert warnings(7)[0].endswith(f"--set {KEY}=8")
    assert warnings(8) == []


@pytest.mark.parametrize("trace", ["[0,0,0],[0.05,0,1],[0.07,0,0]", "[0,0,1],[0.021,0,0]"])
def test_an_outage_in_a_trace_counts(trace):
    settings = ["run.duration_s=0.1", f"link.trace=[{trace}]", f"{KEY}=10"]
    (warning,) = timeout_warnings(load("paper", settings))
    assert warning.endswith(f"--set {KEY}=21")


def test_no_timeout_is_suggested_for_a_starved_link():
    (warning,) = timeout_warnings(load("paper", ["run.duration_s=0.1", "bus.kind=can", f"{KEY}=9"]))
    assert "--set" not in warning
