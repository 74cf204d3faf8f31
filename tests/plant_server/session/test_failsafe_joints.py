"""The joint of a board that has shut down or failed, in both failsafe modes (S17)."""

import pytest

from decmesh.scenario.load import load
from plant_server.session.lockstep import Lockstep
from plant_server.session.realtime import RealtimeDriver
from plant_server.session.record import TickRecord, UndrivenJoint
from protocol.robot.cadence import cadence_of
from protocol.robot.events import BasicBoard, Declaration, EnergyLoss
from protocol.robot.failsafe import BASIC, OPERATIONAL
from protocol.robot.hardware import UnattendedJoint
from protocol.robot.states import DRIVING, State
from protocol.wire.wire_features import FAILSAFE_BITS
from tests.plant_server.plant import (
    BRAKED,
    KNEE,
    LIMP,
    PASSIVE,
    answer,
    finish_tick,
    open_tick,
    plant,
    reply,
    run_tick,
)

SHUT_DOWN = pytest.mark.parametrize("state", [State.SAFE, State.FAULT])


def moving(unattended: UnattendedJoint, *, operational: bool = True) -> Lockstep:
    lockstep = plant(unattended=unattended, failsafe=OPERATIONAL if operational else BASIC)
    for _ in range(20):
        run_tick(lockstep)
    return lockstep


def tick_in(lockstep: Lockstep, state: State, torque_nm: float = 0.0) -> TickRecord:
    open_tick(lockstep)
    assert reply(lockstep, KNEE, torque_nm, state)
    return finish_tick(lockstep)


def losses(record: TickRecord) -> list[EnergyLoss]:
    return [event for event in record.events if isinstance(event, EnergyLoss)]


@SHUT_DOWN
def test_the_brake_engages_once_in_the_tick_of_the_report(state: State) -> None:
    lockstep = moving(BRAKED)
    first, *later = (tick_in(lockstep, state) for _ in range(5))
    (loss,) = losses(first)
    assert loss.board == KNEE
    assert loss.energy_j > 0.0
    assert {record.angles_rad[KNEE] for record in later} == {first.angles_rad[KNEE]}
    assert not any(map(losses, later))
    assert lockstep.plant.outcome(0.0).undriven == (UndrivenJoint("knee", 20, "braked", True),)


@pytest.mark.parametrize("state", DRIVING)
def test_every_driving_state_releases_the_brake(state: State) -> None:
    lockstep = moving(BRAKED)
    tick_in(lockstep, State.SAFE)
    assert tick_in(lockstep, state, 5.0).torques_nm[KNEE] == 5.0
    assert lockstep.plant.body.rates_rad_s[KNEE] != 0.0
    assert lockstep.plant.outcome(0.0).undriven == ()


@SHUT_DOWN
@pytest.mark.parametrize("unattended", [LIMP, BRAKED, PASSIVE])
def test_the_joint_moves_as_if_its_board_had_been_unplugged(
    state: State, unattended: UnattendedJoint
) -> None:
    """Unplugging it later changes nothing; a passive joint keeps its rest angle."""
    stopped, unplugged = moving(unattended), moving(unattended)
    unplugged.remove(KNEE, "unplugged")
    for _ in range(10):
        tick_in(stopped, state)
    stopped.remove(KNEE, "unplugged")
    for _ in range(10):
        run_tick(stopped)
    for _ in range(20):
        run_tick(unplugged)
    assert stopped.plant.body.angles_rad == unplugged.plant.body.angles_rad


@SHUT_DOWN
def test_in_basic_mode_the_joint_stays_limp(state: State) -> None:
    braked, limp = moving(BRAKED, operational=False), moving(LIMP, operational=False)
    for _ in range(10):
        assert not losses(tick_in(braked, state))
        run_tick(limp)
    assert braked.plant.body.angles_rad == limp.plant.body.angles_rad


def test_a_new_board_that_has_shut_down_does_not_release_the_brake() -> None:
    lockstep = moving(BRAKED)
    lockstep.remove(KNEE, "unplugged")
    lockstep.plant.admit(KNEE, 2)
    for state in (State.SYNCING, State.SAFE, State.SAFE):
        tick_in(lockstep, state)
        assert lockstep.plant.body.rates_rad_s[KNEE] == 0.0


def test_in_realtime_an_expired_frame_has_no_effect() -> None:
    """It is not recorded, so a replay could not reproduce an effect."""
    cadence = cadence_of(load("paper", ["run.mode=realtime"]))
    assert cadence is not None
    driver = RealtimeDriver(plant(unattended=BRAKED, failsafe=OPERATIONAL, cadence=cadence).plant)
    for _ in range(cadence.age_ticks_max + 2):
        driver.close()
    assert driver.receive_torque(KNEE, answer(0, board=KNEE, state=State.SAFE))
    assert not losses(driver.close())
    assert driver.receive_torque(KNEE, answer(driver.plant.tick, board=KNEE, state=State.SAFE))
    assert len(losses(driver.close())) == 1


@pytest.mark.parametrize(
    ("wanted", "features", "noted"),
    [
        (OPERATIONAL, 0, [BasicBoard(KNEE)]),
        (OPERATIONAL, 15, [BasicBoard(KNEE)]),
        (OPERATIONAL, FAILSAFE_BITS, []),
        (BASIC, 0, []),
    ],
)
def test_a_board_without_the_mode_is_recorded(wanted, features, noted):
    lockstep = plant(failsafe=wanted)
    assert lockstep.plant.check_features(KNEE, features) == (not noted)
    assert [event for event in run_tick(lockstep).events if isinstance(event, Declaration)] == noted
