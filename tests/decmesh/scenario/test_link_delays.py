"""Delays below a tick, with `network.ready_ms`."""

from pathlib import Path
from random import Random

import pytest

import decmesh
from decmesh.launch.twin import Twin
from decmesh.recording.as_scenario import saved_scenario
from decmesh.scenario.load import load
from decmesh.scenario.messages.link_notes import link_notes
from decmesh.scenario.reading import read_scenario
from decmesh.tolerance.plans.claims import parse_claim
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.searches.claim_spaces import claim_space
from plant_server.session.status import status
from plant_server.session.watch import PlantWatch
from protocol.robot.link_faults import LinkModel
from protocol.robot.scenario import ScenarioError

READY = "network.ready_ms=0.4"


def missed_ticks(arrival_us: int, tick_us: int) -> int:
    """Count the ticks that start before a frame of tick 0 has arrived."""
    return sum(tick * tick_us < arrival_us for tick in range(1, 100))


@pytest.mark.parametrize("seed", range(24))
def test_frames_are_as_late_as_in_continuous_time(seed: int) -> None:
    random = Random(seed)
    tick_us = random.choice([500, 1000])
    ready_us = random.randrange(0, tick_us, 100)
    delay_us, jitter_us = random.randrange(0, 2500, 100), random.randrange(0, 1500, 100)
    delay = random.choice([f"delay_ms={delay_us / 1e3}", f"trace=[[0,{delay_us / 1e3},0]]"])
    settings = [f"link.{delay}", f"link.jitter_ms={jitter_us / 1e3}"]
    random.shuffle(settings)
    timing = [f"run.tick_ms={tick_us / 1e3}", f"network.ready_ms={ready_us / 1e3}"]
    faults = load("paper", [*timing, *settings]).initial_link_parameters(0, 1)
    link = LinkModel(seed=seed, sender=0, receiver=1, initial_faults=faults)
    arrivals_us = range(ready_us + delay_us, ready_us + delay_us + jitter_us + 1, 50)
    possible = [missed_ticks(arrival_us, tick_us) for arrival_us in arrivals_us]
    likely = possible[1:] or possible  # A jitter of exactly 0 has no probability.
    assert (
        set(likely) <= {link.delivery(tick).late_ticks[0] for tick in range(200)} <= set(possible)
    )


@pytest.mark.parametrize("seed", range(16))
def test_a_jitter_delays_as_many_frames_as_in_continuous_time(seed: int) -> None:
    random, frames = Random(seed), 2000
    delay_ms = round(random.uniform(0.0, 1.5), 3)
    jitter_ms = round(
        random.choice([random.random(), random.random(), 2.0, 1 + 2 * random.random()]), 3
    )
    scenario = load("paper", [READY, f"link.delay_ms={delay_ms}", f"link.jitter_ms={jitter_ms}"])
    faults = scenario.initial_link_parameters(0, 1)
    link = LinkModel(seed=seed, sender=0, receiver=1, initial_faults=faults)
    drawn = [link.delivery(tick).late_ticks[0] for tick in range(frames)]
    continuous = [int(0.4 + delay_ms + jitter_ms * (i + 0.5) / frames) for i in range(frames)]
    assert sum(drawn) / frames == pytest.approx(sum(continuous) / frames, abs=0.06)
    if jitter_ms <= 1.0 or jitter_ms.is_integer():
        for ticks in range(6):
            assert drawn.count(ticks) == pytest.approx(continuous.count(ticks), abs=0.04 * frames)
        assert not any("continuous" in note for note in link_notes(scenario))


@pytest.mark.parametrize(("delay_ms", "jitter_ms"), [(0.3, 0.301), (0.59, 0.5), (0.8, 2.0)])
def test_a_note_gives_the_drawn_and_the_continuous_share(delay_ms, jitter_ms) -> None:
    settings = [f"link.delay_ms={delay_ms}", f"link.jitter_ms={jitter_ms}", "link.reorder=0"]
    scenario = load("paper", [READY, *settings])
    (note,) = (note for note in link_notes(scenario) if "continuous" in note)
    faults, random, frames = scenario.initial_link_parameters(0, 1), Random(1), 5000
    link = LinkModel(seed=1, sender=0, receiver=1, initial_faults=faults)
    drawn = [link.delivery(tick).late_ticks[0] for tick in range(frames)]
    continuous = [int(0.4 + delay_ms + random.uniform(0.0, jitter_ms)) for _ in range(frames)]
    expected = [
        100 * sum(late > faults.delay_ticks for late in ticks) / frames
        for ticks in (drawn, continuous)
    ]
    stated = [float(word[:-1]) for word in note.split() if word.endswith("%")]
    assert stated == pytest.approx(expected, abs=2.0)


def test_other_rounded_values_do_not_hide_the_share() -> None:
    settings = [
        f"link.{name}.delay_ms={ms}" for name, ms in (("ankle-knee", 0.1), ("knee-hip", 0.2))
    ]
    notes = link_notes(load("paper", [READY, *settings, "link.delay_ms=0.3", "link.jitter_ms=0.6"]))
    assert any("other values are rounded" in note for note in notes)
    assert any("continuous" in note for note in notes)


def test_a_jitter_depends_only_on_the_delays_of_its_link() -> None:
    settings = [READY, "link.knee-hip.delay_ms=0.5"]
    settings += [f"link.{name}.jitter_ms=0.3" for name in ("ankle-knee", "knee-hip")]
    scenario = load("paper", settings)
    assert [scenario.initial_link_parameters(*p).reorder for p in ((0, 1), (1, 2))] == [
        0,
        pytest.approx(2 / 3),
    ]


def test_the_note_names_the_key_unless_a_bus_excludes_it() -> None:
    (note,) = link_notes(load("paper", ["link.delay_ms=0.01"]))
    (on_bus,) = link_notes(load("paper", ["link.delay_ms=0.01", "bus.kind=can-fd"]))
    assert "network.ready_ms" in note
    assert "network.ready_ms" not in on_bus


@pytest.mark.parametrize("settings", [["network.ready_ms=1"], [READY, "bus.kind=can-fd"]])
def test_invalid_values_are_rejected(settings: list[str]) -> None:
    with pytest.raises(ScenarioError, match=r"network\.ready_ms"):
        load("paper", settings)


def test_a_claim_is_tested_with_its_own_delay(tmp_path: Path) -> None:
    (tmp_path / "robot.toml").write_text('extends = "paper"\nnetwork.ready_ms = 0.4')
    subject = Subject(read_scenario(str(tmp_path / "robot.toml")), 1.0)
    for kind in ("delay", "jitter"):
        space = claim_space(parse_claim(f"{kind}=1.2ms"), subject)
        assert space.limit == 1.2
        assert any(map(space.is_at_limit, space.required()))


def test_live_commands_use_the_key() -> None:
    scenario = load("paper", [READY])
    assert status(Twin(scenario).lockstep, PlantWatch(scenario.joints)).ready_ms == 0.4
    with pytest.warns(UserWarning, match="1.5 ms alone makes a frame 1 tick late"):
        decmesh.Robot("paper", set={"network.ready_ms": 0.4}).do("delay", delay_ms=1.5)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::UserWarning")
@pytest.mark.parametrize("ready_ms", [0.0, 0.4])
def test_a_saved_run_keeps_the_key_and_its_delays(ready_ms: float, tmp_path: Path) -> None:
    links = [{"link": "ankle-knee", "delay_ms": 1.3, "jitter_ms": 1.1}]
    links += [{"link": "knee-hip", "trace": [[0, 0.2, 0], [0.1, 2.3, 0]]}]
    event = {"at_s": 0.15, "do": "delay", "delay_ms": 3.3, "link": "ankle-knee"}
    settings = {"network.ready_ms": ready_ms, "run.duration_s": 0.2}
    result = decmesh.run("paper", set=settings | {"link": links, "event": [event]})
    result.save(tmp_path / "run")
    saved = saved_scenario(tmp_path / "run").simulable
    assert saved is not None
    assert saved.rig.link_ready_ms == ready_ms
    assert (saved.link_faults, saved.events) == (
        result.scenario.link_faults,
        result.scenario.events,
    )
