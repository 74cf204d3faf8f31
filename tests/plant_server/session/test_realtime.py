"""The realtime driver waits for no board and applies the latest torque until it expires."""

from math import radians
from typing import Any

import pytest

from decmesh.scenario.load import load
from plant_server.session.config import plant_config
from plant_server.session.plant import Plant
from plant_server.session.plugs import Plugs
from plant_server.session.queued import QueuedState
from plant_server.session.realtime import RealtimeDriver
from plant_server.session.record import TickRecord
from plant_server.session.status import status
from plant_server.session.watch import PlantWatch
from protocol.robot.events import (
    BoardFault,
    Departure,
    EnergyLoss,
    EventError,
    FreshTorque,
    Plug,
    ReferenceChange,
    Sides,
    StaleTorque,
)
from protocol.robot.hardware import ClockSpec
from protocol.robot.states import State
from protocol.wire.frames import (
    NO_EPOCH,
    Fault,
    LinkUse,
    Observation,
    Reason,
    TorqueFrame,
    decode,
    encode,
)
from protocol.wire.trace import Mark, TakenFrames, TickTrace
from protocol.wire.trace_differences import TraceWriter

RUN = 2**31 + 9
RATES = ("board.0.rate_hz=500", "board.1.rate_hz=1000", "board.2.rate_hz=250")


def make_driver(*settings: str, admitted: tuple[int, ...] = (0, 1, 2)) -> RealtimeDriver:
    scenario = load("paper", ["run.mode=realtime", *RATES, "realtime.age_max_ms=20", *settings])
    driver = RealtimeDriver(Plant(plant_config(scenario), run_id=RUN))
    for board in admitted:
        driver.plant.admit(board, 1)
    return driver


def torque(board: int, tick: int, torque_nm: float, **changes: Any) -> bytes:
    links = (LinkUse(0, 0, 0),) * (2 if board == 1 else 1)
    frame = TorqueFrame(
        RUN, 1, tick, torque_nm, State.RUNNING, 1, 0.0, NO_EPOCH, 0, 0.0, board, 0, 0, links
    )
    return encode(frame._replace(**changes))


def run_tick(driver: RealtimeDriver) -> tuple[list[int], TickRecord]:
    driver.plant.begin()
    observers = [board for board, _ in driver.open()]
    return observers, driver.close()


def warmed_up(driver: RealtimeDriver) -> RealtimeDriver:
    while driver.plant.tick < 0:
        run_tick(driver)
    return driver


def test_the_body_is_locked_while_the_boards_synchronise() -> None:
    driver = make_driver()
    assert driver.plant.tick == -510, "half a second and a delay line"
    _, record = run_tick(driver)
    assert record.tick == -510
    while driver.plant.tick < 0:
        _, last = run_tick(driver)
    assert last.angles_rad == record.angles_rad


def test_each_board_gets_an_observation_at_the_start_of_its_period() -> None:
    driver = warmed_up(make_driver())
    assert [run_tick(driver)[0] for _ in range(5)] == [[0, 1, 2], [1], [0, 1], [1], [0, 1, 2]]


def test_an_observation_names_its_tick() -> None:
    driver = warmed_up(make_driver())
    assert {decode(Observation, payload).tick for _, payload in driver.open()} == {0}


def test_the_latest_torque_is_in_force_until_a_newer_one_comes() -> None:
    driver = warmed_up(make_driver())
    assert driver.receive_torque(0, torque(0, 0, 5.0))
    applied = [run_tick(driver)[1].torques_nm[0] for _ in range(3)]
    assert driver.receive_torque(0, torque(0, 2, 7.0))
    assert not driver.receive_torque(0, torque(0, 2, 8.0)), "same tick, different torque"
    assert not driver.receive_torque(0, torque(0, 0, 5.0)), "arrived out of order"
    applied.append(run_tick(driver)[1].torques_nm[0])
    assert applied == [5.0, 5.0, 5.0, 7.0]
    assert not driver.plant.rejected


def test_the_record_has_the_frames_in_force() -> None:
    driver = warmed_up(make_driver())
    payload = torque(1, 0, 1.0)
    driver.receive_torque(1, payload)
    assert [run_tick(driver)[1].answers for _ in range(2)] == [(b"", payload, b"")] * 2


def test_an_expired_torque_is_counted_and_not_applied() -> None:
    driver = warmed_up(make_driver())
    driver.receive_torque(0, torque(0, 0, 5.0))
    records = [run_tick(driver)[1] for _ in range(30)]
    assert [record.torques_nm[0] for record in records] == [5.0] * 21 + [0.0] * 9
    assert driver.stale_ticks == [9, 0, 0]
    assert StaleTorque(0) in records[21].events
    driver.receive_torque(0, torque(0, 28, 6.0))
    record = run_tick(driver)[1]
    assert record.torques_nm[0] == 6.0
    assert FreshTorque(0) in record.events


def test_a_torque_from_the_future_ages_from_its_arrival() -> None:
    driver = warmed_up(make_driver())
    assert driver.receive_torque(0, torque(0, 100, 5.0))
    assert [run_tick(driver)[1].torques_nm[0] for _ in range(22)] == [5.0] * 21 + [0.0]


@pytest.mark.parametrize(
    ("payload", "reason"),
    [
        (torque(0, 0, 1.0)[:-1] + b"\x00", Reason.CORRUPT),
        (torque(0, 0, 1.0, run_id=RUN + 1), Reason.RUN),
        (torque(0, 0, 1.0, incarnation=2), Reason.INCARNATION),
        (torque(0, 252, 1.0), Reason.TICK),
        (torque(0, 0, 1.0, state=99), Reason.RANGE),
    ],
    ids=["crc", "run", "incarnation", "future", "state"],
)
def test_an_invalid_torque_frame_is_rejected(payload: bytes, reason: Reason) -> None:
    driver = warmed_up(make_driver())
    assert not driver.receive_torque(0, payload)
    assert driver.plant.rejected == {reason: 1}
    assert run_tick(driver)[1].torques_nm[0] == 0.0


def test_nan_is_bridged_and_a_large_torque_is_saturated() -> None:
    driver = warmed_up(make_driver())
    driver.receive_torque(0, torque(0, 0, 5.0))
    driver.receive_torque(0, torque(0, 2, float("nan")))
    assert run_tick(driver)[1].torques_nm[0] == 5.0
    driver.receive_torque(0, torque(0, 4, 1e9))
    assert run_tick(driver)[1].torques_nm[0] == 1000.0
    assert driver.plant.actuators.saturated == 1


def test_a_removed_board_leaves_its_joint_unattended_at_once() -> None:
    driver = warmed_up(make_driver("unattended.how=braked"))
    driver.receive_torque(1, torque(1, 0, 50.0))
    for _ in range(10):
        run_tick(driver)
    driver.remove(1, "died")
    _, record = run_tick(driver)
    assert [type(event) for event in record.events] == [Departure, EnergyLoss, Sides]
    angle_rad = driver.plant.body.angles_rad[1]
    for _ in range(10):
        observers, _ = run_tick(driver)
        assert 1 not in observers
    assert driver.plant.body.angles_rad[1] == angle_rad


def test_a_new_board_drives_once_it_reports_running() -> None:
    driver = warmed_up(make_driver("unattended.how=braked"))
    driver.remove(1, "died")
    run_tick(driver)
    driver.plant.admit(1, 2)
    assert not driver.receive_torque(1, torque(1, 0, 50.0)), "from the previous incarnation"
    driver.receive_torque(1, torque(1, 2, 0.0, incarnation=2, state=State.SYNCING))
    run_tick(driver)
    assert driver.plant.body._braked[1]
    driver.receive_torque(1, torque(1, 3, 9.0, incarnation=2))
    assert run_tick(driver)[1].torques_nm[1] == 9.0
    assert not driver.plant.body._braked[1]


def test_commands_reach_a_board_in_its_next_observation() -> None:
    """Each observation has at most one, and none is lost in ticks without an observation."""
    driver = warmed_up(make_driver())
    while driver.plant.tick % 4 != 1:
        run_tick(driver)
    for rad in (0.1, 0.2):
        driver.plant.command_queue.add(driver.plant.tick, ReferenceChange(2, rad))
    deliveries = []
    for _ in range(12):
        driver.plant.begin()
        deliveries += [
            (driver.plant.tick % 4, decode(Observation, payload).command != b"")
            for board, payload in driver.open()
            if board == 2
        ]
        driver.close()
    assert deliveries == [(0, True), (0, True), (0, False)]


def test_traces_update_the_deadline_statistics() -> None:
    driver = make_driver()
    writer = TraceWriter(run_id=RUN, incarnation=1, links=1)
    writer.add(TickTrace(0, 10, 90, 200, 0, 0, 0, 0, (TakenFrames(0, 0),)))
    writer.add(TickTrace(4, 10, 7000, 200, 0, 0, 3, Mark.LATE, (TakenFrames(0, 0),)))
    frame = writer.flush()
    assert frame is not None
    assert driver.take_trace(0, frame)
    tally = driver.tallies[0]
    assert (tally.periods, tally.missed, tally.late_us_max) == (5, 4, 7000)
    assert not driver.take_trace(0, frame[:-1])
    other = TraceWriter(run_id=RUN + 1, incarnation=1, links=1)
    other.add(TickTrace(0, 10, 90, 200, 0, 0, 0, 0, (TakenFrames(0, 0),)))
    assert not driver.take_trace(0, other.flush() or b"")
    assert set(driver.plant.rejected) == {Reason.CORRUPT, Reason.RUN}


def test_the_plant_simulates_no_clock_skew() -> None:
    """Start-up takes its ticks as in lockstep, but clock skew is not simulated."""
    settings = ("board.1.clock.skew_ppm=-500", "board.1.clock.start_up_ms=30")
    clocks = make_driver(*settings).plant.config.clock_specs
    assert clocks[1] == ClockSpec(start_up_ticks=30)


def test_motors_sensors_and_passive_joints_are_as_in_lockstep() -> None:
    driver = warmed_up(
        make_driver("board.0.actuator.lag_ms=10", "board.0.sensors.encoder_offset_deg=1")
    )
    driver.receive_torque(0, torque(0, 0, 5.0))
    assert 0.0 < run_tick(driver)[1].torques_nm[0] < 5.0
    while driver.plant.tick % 2:
        run_tick(driver)
    (observation,) = [
        decode(Observation, payload) for board, payload in driver.open() if board == 0
    ]
    assert observation.readings.joint_rad == driver.plant.body.angles_rad[0] + radians(1.0)


def test_a_first_frame_that_expired_on_arrival_can_be_replayed() -> None:
    live, replayed = make_driver(), make_driver()
    for driver in (live, replayed):
        for _ in range(40):
            run_tick(driver)
    live.receive_torque(0, torque(0, live.plant.tick - 30, 1.0, state=State.SYNCING))
    replayed.assume_expired(0)
    records = [(run_tick(live)[1], run_tick(replayed)[1]) for _ in range(3)]
    for driver in (live, replayed):
        driver.receive_torque(0, torque(0, driver.plant.tick, 1.0))
    records.append((run_tick(live)[1], run_tick(replayed)[1]))
    assert StaleTorque(0) in records[0][0].events
    assert FreshTorque(0) in records[-1][0].events
    assert all(first == second for first, second in records)


def test_a_frame_that_expired_on_arrival_does_not_release_the_brake() -> None:
    """No record has that frame, so a replay would keep the joint braked."""
    live, replayed = (warmed_up(make_driver("unattended.how=braked")) for _ in range(2))
    for driver in (live, replayed):
        driver.remove(1, "unplugged")
        run_tick(driver)
        driver.plant.admit(1, 2)
    assert live.receive_torque(1, torque(1, live.plant.tick - 30, 1.0, incarnation=2))
    replayed.assume_expired(1)
    for _ in range(3):
        assert run_tick(live)[1] == run_tick(replayed)[1]


def test_an_absent_board_can_only_die() -> None:
    driver = make_driver(admitted=())
    driver.remove(0, "unplugged")
    driver.remove(1, "died")
    assert driver.plant.events == [Departure(1, "died")]


def test_only_a_valid_newer_torque_is_awaited() -> None:
    driver = make_driver()
    tick, ahead = driver.plant.tick, driver.cadence.ahead_ticks_max
    assert driver.is_awaited(1, torque(1, tick, 1.0))
    assert driver.receive_torque(1, torque(1, tick, 1.0))
    offsets = -1, 0, 1, ahead, ahead + 1
    assert [n for n in offsets if driver.is_awaited(1, torque(1, tick + n, 1.0))] == [1, ahead]
    assert driver.plant.rejected == {Reason.TICK: 1}


def test_a_fault_report_may_be_of_any_tick() -> None:
    driver = make_driver()
    assert driver.report(1, encode(Fault(RUN, 1, 77, 4, 0, 1, "no vote"))) == (4, "no vote", False)
    assert driver.plant.events[-1] == BoardFault(1, 4, "no vote")


def test_a_board_cannot_be_unplugged_before_it_has_enrolled() -> None:
    plant = make_driver(admitted=(0,)).plant
    plugs = Plugs(list(plant.config.joints))
    plugs.begin(1, "plug", 0.0)
    plant.command_queue.add(0, Plug(2))
    queued = QueuedState(plant, plugs, 0)
    queued.check_unplug(0)
    for board in (1, 2):
        with pytest.raises(EventError, match=f"{plugs.joints[board]} .*starting"):
            queued.check_unplug(board)


def test_the_status_has_the_rate_and_the_torque_age_of_each_board() -> None:
    driver = make_driver()
    for board, age in [(0, 20), (1, 21)]:
        driver.receive_torque(board, torque(board, driver.plant.tick - age, 1.0))
    run_tick(driver)
    rows = status(driver, PlantWatch(list(driver.plant.config.joints))).realtime
    assert [(row.rate_hz, row.torque_age_ticks, row.stale_ticks, row.stale) for row in rows] == [
        (500.0, 21, 0, False),
        (1000.0, 22, 1, True),
        (250.0, None, 0, False),
    ]


def test_an_assumed_expiry_ends_with_its_board() -> None:
    driver = make_driver()
    driver.assume_expired(0)
    driver.assume_expired(1)
    driver.remove(1, "died")
    run_tick(driver)
    assert driver.stale_ticks == [1, 0, 0]


def test_the_status_has_the_leaders_of_the_last_tick() -> None:
    def enabled() -> list[bool]:
        watch = PlantWatch(list(driver.plant.config.joints))
        return [board.enabled for board in status(driver, watch).boards]

    driver = warmed_up(make_driver())
    driver.receive_torque(0, torque(0, -1, 0.0))
    run_tick(driver)
    driver.receive_torque(0, torque(0, 0, 0.0, enabled=0))
    assert enabled() == [True, False, False]
    driver.receive_torque(1, torque(1, 0, 0.0))
    run_tick(driver)
    assert enabled() == [False, True, False]
