"""A plugged board is absent until its start-up time has passed."""

from plant_server.session.lockstep import Lockstep
from protocol.robot.events import Command, Plug, Unplug
from protocol.robot.hardware import STEADY, ClockSpec
from protocol.robot.sensors import EXACT
from tests.plant_server.plant import KNEE, events_of, plant, run_tick

SLOW = ClockSpec(start_up_ticks=20, start_up_jitter_ticks=5)


def replugged_plant(spec: ClockSpec, *extra_events: tuple[int, Command], seed: int = 0) -> Lockstep:
    """Return a plant whose knee has been removed and is plugged in again at tick 10."""
    events = [(10, Plug(KNEE)), *extra_events]
    lockstep = plant(
        events=events, sensor_specs=(EXACT,) * 3, clock_specs=(STEADY, spec, STEADY), seed=seed
    )
    lockstep.remove(KNEE, "died")
    return lockstep


def admission_tick(lockstep: Lockstep, ticks: int = 60) -> int | None:
    """Return the tick in which the driver is asked to admit the knee, or None."""
    for _ in range(ticks):
        if lockstep.plant.begin() == Plug(KNEE):
            return lockstep.plant.tick
        list(lockstep.open())
        for board in lockstep.waiting_for:
            lockstep.remove(board, "died")
        lockstep.close()
    return None


def test_a_board_without_start_up_time_is_admitted_at_once() -> None:
    assert admission_tick(replugged_plant(STEADY)) == 10


def test_admission_is_delayed_by_start_up_time_and_jitter() -> None:
    ticks = {admission_tick(replugged_plant(SLOW, seed=seed)) for seed in range(60)}
    assert ticks == set(range(30, 36))
    assert admission_tick(replugged_plant(SLOW, seed=7)) == admission_tick(
        replugged_plant(SLOW, seed=7)
    )


def test_repeated_plugs_during_start_up_admit_the_board_once() -> None:
    lockstep = replugged_plant(SLOW, (15, Plug(KNEE)), (20, Plug(KNEE)))
    first = admission_tick(lockstep)
    assert first is not None
    assert 30 <= first <= 35
    list(lockstep.open())
    for board in lockstep.waiting_for:
        lockstep.remove(board, "died")
    lockstep.close()
    assert admission_tick(lockstep) is None


def test_an_unplug_during_start_up_cancels_the_admission() -> None:
    assert admission_tick(replugged_plant(SLOW, (15, Unplug(KNEE)))) is None


def test_the_run_continues_during_start_up_and_records_ready() -> None:
    lockstep = replugged_plant(SLOW)
    records = [run_tick(lockstep) for _ in range(28)]
    assert [record.tick for record in records if events_of(record, "plug")] == [10]
    assert lockstep.plant.start_up.is_starting(KNEE)
    assert lockstep.plant.command_queue.expects_plug(KNEE)
    assert all(not record.answers[KNEE] for record in records)
    later = [run_tick(lockstep) for _ in range(10)]
    (ready,) = (record.tick for record in later if events_of(record, "ready"))
    assert 30 <= ready <= 35


def test_the_initial_boards_have_no_start_up_time() -> None:
    lockstep = plant(sensor_specs=(EXACT,) * 3, clock_specs=(SLOW,) * 3)
    assert all(run_tick(lockstep).answers)


def test_a_plug_of_a_present_board_begins_no_start_up() -> None:
    subject = replugged_plant(SLOW).plant
    subject.admit(KNEE, 2)
    assert subject.apply_command(Plug(KNEE)) == Plug(KNEE)
    assert not subject.start_up.is_starting(KNEE)
