"""A replay reproduces any run bit for bit, and locates a single changed bit."""

from collections.abc import Callable
from functools import cache
from itertools import islice
from math import nan, radians
from typing import Any

import pytest

from decmesh.launch.twin import Twin
from decmesh.recording.replay.torque_comparison import NOTHING, REJECTION_COUNTERS
from decmesh.scenario.load import load
from module_agent.assembly import build_board
from plant_server.session.record import FELL, Outcome, TickRecord
from plant_server.spool.spool import Spool
from protocol.robot.events import (
    Admission,
    Departure,
    Event,
    FrameWaived,
    LinkChange,
    MidwayDeparture,
    Push,
    ReferenceChange,
    SensorFault,
    Sides,
    tag_of,
)
from protocol.robot.scenario import next_run_id, run_id
from protocol.wire.frames import TorqueFrame, decode, encode
from tests.decmesh.spools import SHORT, spool
from tests.recorded import first_difference
from tests.sim.plans import plan
from tests.sim.robot import Robot

SEEDS = range(40)


@pytest.mark.slow
@pytest.mark.parametrize("name", SHORT)
def test_s19_replay_is_bit_identical(name: str) -> None:
    assert first_difference(spool(name)) is None


@pytest.mark.slow
def test_a_fall_is_reproduced() -> None:
    fallen = spool("paper", "board.0.servo.torque_limit_nm=1")
    assert fallen.outcome is not None
    assert fallen.outcome.ending == FELL
    assert first_difference(fallen) is None


@pytest.mark.slow
def test_an_impact_on_an_end_stop_is_reproduced() -> None:
    """The hip hits its stop as the body straightens, and the impact is recorded."""
    stopped = spool("paper", "board.2.stops.low_deg=35", "run.duration_s=0.4")
    assert "energy_lost_j" in {tag_of(event) for tick in stopped.ticks for event in tick.events}
    assert min(record.angles_rad[2] for record in stopped.ticks) > radians(35.0) - 1e-8
    assert first_difference(stopped) is None


@pytest.mark.parametrize("how", ["braked", "limp"])
@pytest.mark.parametrize("midway", [False, True])
def test_a_run_that_stops_right_after_a_death_replays(how, midway):
    """The death belongs to a tick that was never recorded."""
    scenario = load("paper", [f"unattended.how={how}"])
    twin = Twin(scenario, build_board)
    ticks = list(islice(twin.run(), 40))
    if midway:
        dict(twin.lockstep.open())
    twin.remove(2, "died")
    outcome = twin.lockstep.plant.outcome(0.0, "stopped")
    stopped = spool()._replace(scenario=scenario, ticks=ticks, walls=[None] * 40, outcome=outcome)
    assert outcome.rates_rad_s[2] != 0.0
    assert first_difference(stopped) is None


@cache
def randomised_spool(seed: int) -> Spool:
    """Return the recording of a randomised test run.

    Boards die in the middle of a tick, freeze and return without a command. Frames are waived,
    links have every kind of fault, and the network delivers duplicates, old frames and noise. Only
    blind sensors are left out, because they are local to a board and not recorded.
    """
    fault_plan = plan(seed)
    robot = Robot(fault_plan._replace(rates=fault_plan.rates._replace(bad_readings=0.0)))
    ticks = [robot.tick() for _ in range(fault_plan.faulty_ticks)]
    return spool()._replace(
        scenario=fault_plan.scenario,
        ticks=ticks,
        walls=[None] * len(ticks),
        outcome=robot.twin.lockstep.plant.outcome(0.0, "stopped"),
    )


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_randomised_runs_are_reproduced(seed: int) -> None:
    assert first_difference(randomised_spool(seed)) is None


@pytest.mark.slow
def test_randomised_runs_cover_the_relevant_events() -> None:
    """Otherwise the previous test would be vacuous."""
    seen = {
        tag_of(event)
        for seed in SEEDS
        for tick in randomised_spool(seed).ticks
        for event in tick.events
    }
    commands = {"link", "heal", "reference", "push", "unplug", "plug"}
    assert seen >= commands | {"admitted", "gone", "gone_midway", "excused", "energy_lost_j"}


def changed(records: Spool, tick: int, change: Callable[[TickRecord], TickRecord]) -> Spool:
    ticks = list(records.ticks)
    index = tick - ticks[0].tick
    ticks[index] = change(ticks[index])
    return records._replace(ticks=ticks)


def in_frame(**values: Any) -> Callable[[TickRecord], TickRecord]:
    """Return a change to fields of the knee's torque frame."""

    def change(record: TickRecord) -> TickRecord:
        ankle, knee, hip = record.answers
        frame = decode(TorqueFrame, knee)._replace(**values)
        return record._replace(answers=(ankle, encode(frame), hip))

    return change


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "name"),
    [
        (lambda r: r._replace(angles_rad=(*r.angles_rad[:2], 0.5)), "angles_rad of hip"),
        (lambda r: r._replace(rates_rad_s=(-0.0, *r.rates_rad_s[1:])), "rates_rad_s of ankle"),
        (lambda r: r._replace(torques_nm=(nan, *r.torques_nm[1:])), "torques_nm of ankle"),
        (lambda r: r._replace(events=(Departure(1, "died"),)), "event"),
        (lambda r: r._replace(events=(Sides(((0,), (1, 2))),)), "event"),
        (lambda r: r._replace(answers=(*r.answers[:2], b"")), "torque frame of hip"),
        (lambda r: r._replace(answers=(*r.answers[:2], r.answers[2][:-1])), "torque frame of hip"),
        (in_frame(torque_nm=1.0), "torque_nm of the torque frame of knee"),
        (in_frame(state=3), "state of the torque frame of knee"),
        (in_frame(urgency=nan), "urgency of the torque frame of knee"),
        (in_frame(links=()), "links[0] of the torque frame of knee"),
    ],
)
def test_a_changed_value_is_detected_in_its_tick(
    change: Callable[[TickRecord], TickRecord], name: str
) -> None:
    difference = first_difference(changed(spool(), 0, change))
    assert difference is not None
    assert difference.tick == 0
    assert difference.name.startswith(name)
    assert repr(difference.recorded) != repr(difference.replayed)
    assert str(difference).startswith(f"tick 0: {name}")


def test_a_change_in_the_last_bit_is_detected() -> None:
    def change(record: TickRecord) -> TickRecord:
        angle_rad = record.angles_rad[1]
        assert angle_rad * (1.0 + 2.0**-52) != angle_rad
        angles = (record.angles_rad[0], angle_rad * (1.0 + 2.0**-52), record.angles_rad[2])
        return record._replace(angles_rad=angles)

    difference = first_difference(changed(spool(), 123, change))
    assert difference is not None
    assert (difference.tick, difference.name) == (123, "angles_rad of knee")


def test_a_missing_tick_is_detected() -> None:
    whole = spool()
    difference = first_difference(whole._replace(ticks=whole.ticks[:50] + whole.ticks[51:]))
    assert difference is not None
    assert (difference.name, difference.recorded, difference.replayed) == ("tick", 41, 40)


@pytest.mark.parametrize(
    "event",
    [
        Admission(9, 1),
        MidwayDeparture(9, "died"),
        FrameWaived(0, 5),
        Push(3, 5.0, 1),
        Push(2, nan, 1),
        LinkChange(((0, 2),), {"loss": 1.0}),
        LinkChange((), {}),
        SensorFault(5, "all", "off", 0.0, 1),
        ReferenceChange(1, 4.0),
    ],
)
def test_an_impossible_event_is_reported(event: Event) -> None:
    difference = first_difference(
        changed(spool(), 20, lambda record: record._replace(events=(event,)))
    )
    assert difference is not None
    assert (difference.tick, difference.replayed) == (20, NOTHING)
    assert difference.name.startswith("event")


@pytest.mark.parametrize(
    ("change", "name"),
    [
        ({"angles_rad": (0.0, 0.0, 0.0)}, "angles_rad of the outcome"),
        ({"ending": FELL}, "ending of the outcome"),
        ({"tick": 299}, "tick of the outcome"),
    ],
)
def test_the_outcome_is_compared(change: dict[str, object], name: str) -> None:
    outcome = spool().outcome
    assert outcome is not None
    difference = first_difference(
        spool()._replace(outcome=Outcome(**{**outcome._asdict(), **change}))
    )
    assert difference is not None
    assert difference.name == name


def test_a_shortened_run_marked_complete_is_detected() -> None:
    whole = spool()
    half = whole.ticks[:160]
    at_half = whole.ticks[160]
    assert whole.outcome is not None
    outcome = whole.outcome._replace(
        tick=at_half.tick, angles_rad=at_half.angles_rad, rates_rad_s=at_half.rates_rad_s
    )
    difference = first_difference(whole._replace(ticks=half, outcome=outcome))
    assert difference is not None
    assert difference.name == "the run is over"
    assert (
        first_difference(whole._replace(ticks=half, outcome=outcome._replace(ending="stopped")))
        is None
    )
    assert first_difference(whole._replace(ticks=half, outcome=None)) is None


def test_replay_adopts_the_recorded_run_id() -> None:
    """A plant that restarts before its boards have exited uses a different run ID (S2)."""
    scenario = spool().scenario
    twin = Twin(scenario, empty=True)
    twin.lockstep.plant.run_id = next_run_id(twin.lockstep.plant.run_id)
    for board in range(len(scenario.joints)):
        twin.plug(board)
    ticks = [twin.tick() for _ in range(30)]
    run_ids = {decode(TorqueFrame, answer).run_id for tick in ticks for answer in tick.answers}
    assert run_ids == {next_run_id(run_id(scenario.digest))}
    assert first_difference(spool()._replace(ticks=ticks, outcome=None)) is None


@pytest.mark.slow
def test_rejection_counters_are_not_compared() -> None:
    """Counts of rejected frames differ from run to run; all other counts are deterministic."""
    short = spool("paper", "run.duration_s=0.05")
    for tick in range(14):
        frame = decode(TorqueFrame, short.ticks[tick + 10].answers[1])
        difference = first_difference(changed(short, tick, in_frame(counted=frame.counted + 3)))
        assert (difference is None) == (frame.counter in REJECTION_COUNTERS)
