"""The plant's configuration changes, bus orders, user frames and impacts."""

from unittest.mock import Mock

import pytest

from decmesh.scenario.load import load
from plant_server.bus.user_bus import UserBus
from plant_server.session.config import plant_config
from plant_server.session.plant import Plant
from plant_server.session.remaining_commands import remaining_commands, remaining_facts
from protocol.robot.body_changes import Load
from protocol.robot.bus import BusOrder
from protocol.robot.events import (
    PERFECT,
    EnergyLoss,
    LinkChange,
    Plug,
    Push,
    Ready,
    ReferenceChange,
    ReferenceOrder,
    encode_board_command,
)
from protocol.robot.failsafe import OPERATIONAL
from protocol.robot.hardware import FootSpec
from protocol.robot.scenario import ScenarioEvent
from protocol.wire.frames import FRAME_BYTES_MAX, Observation, Reason, decode, encode
from protocol.wire.user_frames import FrameLimits, UserFrame
from protocol.wire.wire_features import HOLDER_FAILSAFE_BIT
from tests.decmesh.emulation import needs_mujoco
from tests.plant_server.plant import (
    ANKLE,
    HIP,
    KNEE,
    RUN,
    events_of,
    finish_tick,
    open_tick,
    plant,
    run_tick,
    torque_frame,
)


def test_a_lengthened_run_ends_at_its_new_duration():
    lockstep, longer = plant(ticks=1), plant(ticks=2).plant.config
    run_tick(lockstep)
    assert lockstep.plant.over
    lockstep.plant.lengthen(longer)
    assert (lockstep.plant.over, lockstep.plant.config) == (False, longer)
    run_tick(lockstep)
    assert lockstep.plant.over


@pytest.mark.parametrize(
    ("limits", "rejected"),
    [
        (None, {Reason.MALFORMED: 1}),
        (FrameLimits(9, 7, 1000), {Reason.RANGE: 1}),
        (FrameLimits(9, 8, 1000), {}),
    ],
)
def test_every_user_frame_must_fit_the_limits_of_the_run(limits, rejected):
    lockstep, frames = plant(frame_limits=limits), (UserFrame(1, b"", 0), UserFrame(2, bytes(8), 0))
    open_tick(lockstep)
    accepted = lockstep.receive_torque(ANKLE, encode(torque_frame(0)._replace(frames=frames)))
    assert (accepted, lockstep.plant.rejected) == (not rejected, rejected)


def test_an_impact_above_a_microjoule_is_an_event_of_the_next_tick():
    lockstep = plant()
    lockstep.plant.body.impacts = [(KNEE, 1e-6), (HIP, 2e-6)]
    assert EnergyLoss(HIP, 2e-6) not in run_tick(lockstep).events
    assert run_tick(lockstep).events == (EnergyLoss(HIP, 2e-6),)


def test_removing_a_load_that_is_gone_has_no_effect():
    subject, unload = plant(present=()).plant, Load(HIP, -20.0, 0.25, 0.0)
    subject.apply_command(unload)
    assert (subject.events, subject.body.chain.mass_kg) == ([unload], 30.0)


@pytest.mark.parametrize("masks", [(1, 1), (1, 0), (0, 0), (3, 1)])
def test_a_bus_order_encloses_the_command_unless_all_frames_are_on_time(masks):
    subject = plant().plant
    subject.bus = Mock(delivered_to={KNEE: masks}.get)
    subject.apply_command(ReferenceChange(KNEE, 0.1))
    for command in (encode_board_command(ReferenceOrder(0.1)), b""):
        expected = command if masks == (1, 1) else encode_board_command(BusOrder(masks, command))
        assert decode(Observation, subject.observation(KNEE)).command == expected


def test_the_commands_that_remain_after_a_run_keep_their_ticks():
    push = Push(HIP, 1.0, 1)
    lockstep = plant(ticks=1, events=[(0, push), (0, push), (4, Ready(HIP)), (7, Plug(KNEE))])
    assert remaining_commands(remaining_facts(lockstep.plant)) is None
    run_tick(lockstep)
    assert remaining_commands(remaining_facts(lockstep.plant)) == [
        ScenarioEvent(1, push),
        ScenarioEvent(7, Plug(KNEE)),
    ]
    assert lockstep.plant.command_queue.next_tick == 0


def test_a_link_fault_reaches_only_its_cable_of_a_broadcast():
    subject = plant().plant
    subject.broadcast, models = Mock(), {link: Mock() for link in subject.roster.links}
    subject.broadcast.cables.models = models
    subject.apply_command(LinkChange(((KNEE, HIP),), {"cut": 1.0}))
    models.pop((KNEE, HIP)).change.assert_called_once_with(PERFECT._replace(cut=1.0))
    assert not any(model.change.called for model in models.values())


@pytest.mark.parametrize("broadcasts", [False, True])
def test_step_boards_get_orders_after_tick_0_or_with_broadcast_from_the_start(broadcasts):
    lockstep, order = plant(warm_up_ticks=1), BusOrder((7,), b"")
    subject = lockstep.plant
    subject.bus = Mock(UserBus, arrivals=[], delivered_to=lambda _: (1,))
    subject.broadcast = Mock() if broadcasts else None
    (subject.broadcast or subject.bus).order.return_value = order
    for tick in (-1, 0, 1):
        expected = encode_board_command(order) if broadcasts or tick == 1 else b""
        assert open_tick(lockstep)[KNEE].command == expected
        finish_tick(lockstep)
        if broadcasts:
            subject.broadcast.open.assert_called_with(tick, [1, 1, 1])
            subject.broadcast.close.assert_called_with(
                tick, subject.latest, None if tick == -1 else []
            )
    assert [call.args[0] for call in subject.bus.step.call_args_list] == [0, 1]


def test_tipping_is_recorded_when_it_starts_and_when_it_ends():
    lockstep = plant(foot=FootSpec(ahead_m=0.1, behind_m=0.1), initial_angles_rad=(0.0,) * 3)
    records = [run_tick(lockstep, ankle_nm, 0.0, 0.0) for ankle_nm in (0.0, 50.0, 50.0, 0.0)]
    assert [events_of(record, "tipping") for record in records] == [[], [[True]], [], [[False]]]


def test_a_command_gets_only_the_space_beside_the_bus_masks():
    subject = plant().plant
    subject.bus = Mock(delivered_to=lambda _: (0, 0))
    subject.roster.command_for = Mock(return_value=b"")
    size = len(subject.observation(KNEE))
    subject.roster.command_for.assert_called_once_with(KNEE, FRAME_BYTES_MAX - size)


def test_friction_in_one_joint_holds_only_that_joint():
    lockstep = plant(friction_nm=(0.0, 100.0, 0.0))
    run_tick(lockstep)
    assert [abs(rate) < 1e-9 for rate in lockstep.plant.body.rates_rad_s] == [False, True, False]


def test_an_admission_restarts_the_sensors_of_its_joint():
    subject = plant().plant
    subject.sensors.restart = Mock()
    subject.admit(KNEE, 2)
    subject.sensors.restart.assert_called_once_with(KNEE)


def test_the_last_tick_checks_for_divergence_also_in_the_native_loop():
    subject = plant(ticks=5).plant
    subject.body.check_motion = Mock()
    progress, joints = subject.export_state()
    for tick, checks in [(4, 0), (5, 1)]:
        state = (
            progress._replace(tick=tick, tipping=True),
            [joint._replace(completed_tick=tick - 1) for joint in joints],
        )
        subject.import_state(*state)
        assert subject.export_state() == state
        assert (subject.next_command_tick, subject.body.check_motion.call_count) == (tick, checks)


@needs_mujoco
def test_a_holder_needs_neither_bus_orders_nor_the_failsafe_of_a_leg():
    holder = 6
    subject = Plant(plant_config(load("biped"))._replace(failsafe=OPERATIONAL), run_id=RUN)
    assert (subject.check_features(holder, HOLDER_FAILSAFE_BIT), subject.events) == (True, [])
    assert not subject.check_features(5, HOLDER_FAILSAFE_BIT)
    subject.admit(holder, 1)
    subject.bus, subject.tick = Mock(UserBus, delivered_to=lambda _: ()), 1
    assert decode(Observation, subject.observation(holder)).command == b""
