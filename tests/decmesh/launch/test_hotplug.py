"""In-process tests of hot-plugging, link faults and pushes, tick by tick (S5 to S17)."""

from collections.abc import Iterator
from functools import cache
from typing import Any

import numpy as np
import pytest

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from plant_server.session.record import COMPLETE, FELL, Outcome, TickRecord
from protocol.robot.events import Admission, Departure, Plug, Sides, Unplug, tag_of
from protocol.robot.scenario import Scenario, ScenarioError
from protocol.robot.states import State
from protocol.wire.frames import NO_TICK, TorqueFrame, decode
from tests.decmesh.native_runs import run_natively
from tests.decmesh.reference_runs import run_twin
from tests.decmesh.spools import SHORT

ANKLE, KNEE, HIP = range(3)
JOINTS = ("ankle", "knee", "hip")
DELAY_TICKS = 10
PERIOD_TICKS = 100
UNPLUG_TICK, PLUG_TICK = 230, 470
"""Ticks in which a board is unplugged and plugged in again."""


def scenario(*settings: str, source: str = "paper") -> Scenario:
    return load(source, ["run.duration_s=0.8", *settings])


def swapped(board: int, behaviour: str, *settings: str) -> Scenario:
    """Return a scenario that unplugs a board at `UNPLUG_TICK` and plugs it at `PLUG_TICK`."""
    joint = JOINTS[board]
    events = (
        f"[{{at_s={UNPLUG_TICK / 1000}, do='unplug', joint='{joint}'}},"
        f" {{at_s={PLUG_TICK / 1000}, do='plug', joint='{joint}'}}]"
    )
    table = f"{{how='{behaviour}', stiffness_nm_rad=100.0, damping_nm_s_rad=5.0}}"
    return scenario(f"event={events}", f"unattended={table}", *settings)


Run = tuple[list[TickRecord], Outcome]


@cache
def swap(board: int, behaviour: str) -> Run:
    return run_twin(swapped(board, behaviour))


def at(records: list[TickRecord], tick: int) -> TickRecord:
    (record,) = (record for record in records if record.tick == tick)
    return record


def torque_frames(
    records: list[TickRecord], board: int
) -> Iterator[tuple[int, TorqueFrame | None]]:
    for record in records:
        answer = record.answers[board]
        yield record.tick, decode(TorqueFrame, answer) if answer else None


def events(records: list[TickRecord], *kinds: str) -> list[tuple[int, Any]]:
    return [(r.tick, event) for r in records for event in r.events if tag_of(event) in kinds]


BOARDS = pytest.mark.parametrize("board", [ANKLE, KNEE, HIP], ids=JOINTS)
UNDRIVEN_BEHAVIOURS = pytest.mark.parametrize("behaviour", ["limp", "braked", "passive"])


@pytest.mark.slow
@BOARDS
@UNDRIVEN_BEHAVIOURS
def test_s16_replugged_board_returns_on_schedule_as_a_new_incarnation(
    board: int, behaviour: str
) -> None:
    records, _ = swap(board, behaviour)
    for tick, frame in torque_frames(records, board):
        assert (frame is None) == (UNPLUG_TICK <= tick < PLUG_TICK)
        if frame is not None:
            assert frame.incarnation == (1 if tick < UNPLUG_TICK else 2)
    others = [other for other in range(3) if other != board]
    assert all(
        f is not None and f.incarnation == 1 for o in others for _, f in torque_frames(records, o)
    )
    assert events(records, "unplug", "gone", "plug", "admitted")[3:] == [
        (UNPLUG_TICK, Unplug(board)),
        (UNPLUG_TICK, Departure(board, "unplugged")),
        (PLUG_TICK, Plug(board)),
        (PLUG_TICK, Admission(board, 2)),
    ]


@pytest.mark.slow
@BOARDS
@UNDRIVEN_BEHAVIOURS
def test_s17_joint_is_undriven_until_the_new_board_has_synced(board: int, behaviour: str) -> None:
    """The board is present from `PLUG_TICK` on, and is syncing until its delay line is full."""
    records, _ = swap(board, behaviour)
    first_driven = PLUG_TICK + DELAY_TICKS
    undriven = [record for record in records if UNPLUG_TICK <= record.tick < first_driven]
    assert {record.torques_nm[board] for record in undriven} == {0.0}
    angles = {record.angles_rad[board] for record in [*undriven, at(records, first_driven)]}
    assert (len(angles) == 1) == (behaviour == "braked")
    if behaviour == "braked":
        assert {record.rates_rad_s[board] for record in undriven} == {0.0}
    frames = dict(torque_frames(records, board))
    for tick in range(PLUG_TICK, first_driven):
        frame = frames[tick]
        assert frame is not None
        assert (frame.state, frame.torque_nm) == (State.SYNCING, 0.0)
    assert at(records, first_driven).torques_nm[board] != 0.0
    assert at(records, first_driven + 2).rates_rad_s[board] != 0.0


@pytest.mark.slow
def test_s17_energy_lost_to_braking_is_recorded() -> None:
    """An unbraked joint dissipates no energy."""
    for behaviour in ("limp", "braked", "passive"):
        lost = events(swap(HIP, behaviour)[0], "energy_lost_j")
        if behaviour != "braked":
            assert lost == []
            continue
        ((tick, loss),) = lost
        assert (tick, loss.board) == (UNPLUG_TICK, HIP)
        assert loss.energy_j > 0.0


@pytest.mark.slow
@BOARDS
def test_s11_a_new_board_is_disabled_until_an_election_enables_it(board: int) -> None:
    """A board admitted after tick 0 starts with y = 0 and takes part from the next epoch."""
    records, _ = swap(board, "braked")
    first_epoch = (PLUG_TICK + DELAY_TICKS) // PERIOD_TICKS + 1
    latch = first_epoch * PERIOD_TICKS + 2
    frames = dict(torque_frames(records, board))
    for tick in range(PLUG_TICK, latch):
        frame = frames[tick]
        assert frame is not None
        assert frame.enabled == 0
    for tick in range(latch, latch + 50):
        y = []
        for other in range(3):
            frame = dict(torque_frames([at(records, tick)], other))[tick]
            assert frame is not None
            assert frame.epoch == first_epoch
            y.append(frame.enabled)
        assert sum(y) == 1


def test_s11_new_board_takes_part_in_the_next_election() -> None:
    """Its error is by far the largest, so it is the only winner."""
    settings = (
        "event=[{at_s=0.230, do='unplug', joint='hip'},"
        " {at_s=0.46, do='reference', joint='hip', reference_deg=-40.0},"
        " {at_s=0.470, do='plug', joint='hip'}]"
    )
    records, _ = run_twin(scenario(settings, "unattended={how='braked'}"))
    for tick in (502, 550, 602):
        enabled = [dict(torque_frames([at(records, tick)], board))[tick] for board in range(3)]
        assert [frame.enabled for frame in enabled if frame is not None] == [0, 0, 1]


def test_new_board_gets_the_current_link_faults_and_reference() -> None:
    """Changes made before and during its absence arrive as commands in its observations."""
    twin = Twin(
        scenario(
            "event=[{at_s=0.1, do='faults', link='knee-hip', loss=0.25},"
            " {at_s=0.230, do='unplug', joint='hip'},"
            " {at_s=0.3, do='reference', joint='hip', reference_deg=5.0},"
            " {at_s=0.4, do='faults', link='knee-hip', delay_ms=2.0},"
            " {at_s=0.470, do='plug', joint='hip'}]",
            "unattended={how='braked'}",
        )
    )
    for record in twin.run():
        hip = twin.boards[HIP]
        if record.tick == PLUG_TICK + DELAY_TICKS - 1:
            assert hip is not None
            assert hip.incarnation == 2
            (link,) = (receiver.link for receiver in hip.receivers)
            assert (link.parameters.loss, link.parameters.delay_ticks) == (0.25, 2.0)
            assert hip.reference_rad == np.radians(5.0)
            break


@pytest.mark.slow
def test_s5_roster_shows_no_board_and_then_the_new_incarnation() -> None:
    """The roster changes in the ticks of removal and admission; frames follow a tick later."""
    twin = Twin(swapped(HIP, "braked"))
    knee = twin.boards[KNEE]
    assert knee is not None
    rosters, read = {}, knee.decode_next

    def recording_read(payload: bytes) -> Any:
        observation = read(payload)
        rosters[observation.tick] = observation.neighbours[1][:2]
        return observation

    knee.decode_next = recording_read  # type: ignore[method-assign]
    list(twin.run())
    assert rosters[UNPLUG_TICK - 1] == (1, UNPLUG_TICK - 2)
    assert all(rosters[tick][0] == 0 for tick in range(UNPLUG_TICK, PLUG_TICK))
    assert rosters[PLUG_TICK] == (2, NO_TICK)
    assert rosters[PLUG_TICK + 1] == (2, PLUG_TICK)


@pytest.mark.slow
def test_unplugging_the_middle_board_partitions_the_robot_until_it_returns() -> None:
    records, _ = swap(KNEE, "braked")
    assert events(records, "sides") == [
        (UNPLUG_TICK, Sides(((ANKLE,), (HIP,)))),
        (PLUG_TICK, Sides(((ANKLE, KNEE, HIP),))),
    ]
    # Each side elects separately, so both are enabled after the first election without the knee.
    for tick in (302, 402):
        y = [dict(torque_frames([at(records, tick)], board))[tick] for board in (ANKLE, HIP)]
        assert [frame.enabled for frame in y if frame is not None] == [1, 1]


def test_only_a_two_way_cut_partitions_the_robot() -> None:
    cut = "{at_s=0.15, do='cut', link='knee-hip', duration_s=0.3}"
    records, _ = run_twin(scenario(f"event=[{cut}]"))
    assert events(records, "sides") == [
        (150, Sides(((ANKLE, KNEE), (HIP,)))),
        (450, Sides(((ANKLE, KNEE, HIP),))),
    ]
    one_way = cut.replace("duration_s", "one_way=true, duration_s")
    assert events(run_twin(scenario(f"event=[{one_way}]"))[0], "sides") == []


def test_s15_command_is_applied_in_the_tick_that_carries_it() -> None:
    """With a cut at tick 150, the frame sent in tick 149 is the first that is not consumed."""
    records, _ = run_twin(scenario("event=[{at_s=0.15, do='cut', link='all', duration_s=0.2}]"))
    for board in range(3):
        for tick, frame in torque_frames(records, board):
            assert frame is not None
            if tick > 0:
                consumed = {use.heard_mask & 1 for use in frame.links}
                assert consumed == {0 if 150 <= tick < 350 else 1}, (board, tick)


@pytest.mark.slow
def test_a_push_acts_in_its_ticks_and_in_no_others() -> None:
    """The motion first differs at the start of the tick after the push begins."""
    push = "event=[{at_s=0.3, do='push', segment='trunk', force_n=40.0, duration_s=0.05}]"
    twin, forces = Twin(scenario(push)), {}
    pushed = []
    for record in twin.run():
        forces[record.tick] = tuple(twin.lockstep.plant.body.loads.forces_n)
        pushed.append(record)
    still, acting = (0.0, 0.0, 0.0), (0.0, 0.0, 40.0)
    assert all(force == (acting if 300 <= t < 350 else still) for t, force in forces.items())
    unpushed, _ = run_twin(scenario())
    differ = [p.tick for p, r in zip(pushed, unpushed, strict=True) if p.angles_rad != r.angles_rad]
    assert differ[0] == 301


@pytest.mark.slow
@pytest.mark.parametrize("name", [*SHORT, "lossy", "one-way"])
def test_the_same_seed_gives_the_same_bytes(name: str) -> None:
    """Every torque frame of every board is identical, including under faults and crashes."""
    loaded = load(name, list(SHORT.get(name, ["run.duration_s=0.7"])))
    (records, outcome), (again, other) = run_twin(loaded), run_twin(loaded)
    assert again == records
    assert other._replace(wall_s=0.0) == outcome._replace(wall_s=0.0)


@pytest.mark.parametrize("name", ["lossy", "bursty", "storm"])
def test_seed_changes_a_run_with_random_faults(name: str) -> None:
    first, second = (
        run_natively(load(name, ["run.duration_s=0.7", "event=[]", f"run.seed={seed}"]))[0]
        for seed in (1, 2)
    )
    masks = [
        [
            [use.heard_mask for use in f.links]
            for _, f in torque_frames(records, KNEE)
            if f is not None
        ]
        for records in (first, second)
    ]
    assert masks[0] != masks[1]
    assert [r.angles_rad for r in first] != [r.angles_rad for r in second]


def test_s21_same_motion_is_not_a_fall_with_a_lower_threshold() -> None:
    """`run.fallen_below` only defines the height that counts as a fall."""
    settings = ["run.duration_s=4.0", "event=[{at_s=3.0, do='unplug', joint='hip'}]"]
    _, fell = run_natively(load("hotplug-limp", settings))
    _, stood = run_natively(load("hotplug-limp", [*settings, "run.fallen_below=0.5"]))
    assert (fell.ending, stood.ending) == (FELL, COMPLETE)


@pytest.mark.parametrize(
    ("bound", "message"),
    [
        ("0", "run.fallen_below: 0 is too small; use more than 0"),
        ("1", "run.fallen_below: 1 is too large; use less than 1"),
        ("0.99", "below 0.99 of its upright height"),
    ],
)
def test_invalid_fall_threshold_is_rejected(bound: str, message: str) -> None:
    with pytest.raises(ScenarioError, match=message):
        load("paper", [f"run.fallen_below={bound}"])
