"""The requests of control clients: status, commands, and the reasons for rejections."""

import json
import random
from typing import Any
from zlib import decompress

import msgpack
import pytest

from plant_server.session.control import CACHED_REPLIES_MAX, Control
from plant_server.session.lockstep import Lockstep
from plant_server.session.pace import Pace
from plant_server.session.plugs import Plugs
from plant_server.session.status import ONE_WAY_AFTER_TICKS
from plant_server.session.watch import PlantWatch
from protocol.robot.body_changes import Load, Swap
from protocol.robot.events import (
    Command,
    LinkChange,
    LinkParameters,
    LinkRepair,
    Plug,
    Push,
    ReferenceChange,
    SensorFault,
    SidewaysPush,
    Tilt,
    Translation,
    Unplug,
    Wrench,
    values_of,
)
from protocol.robot.states import Counters, State
from protocol.robot.stimuli import Prts, RaisedCosine
from protocol.wire.control_requests import (
    EVENTS,
    RESUME,
    STATUS,
    AllBoardsOrder,
    LeaderOrder,
    PaceOrder,
    encode_control_request,
)
from protocol.wire.frames import VERSION, LinkUse, TorqueFrame, encode, seal
from tests.plant_server.plant import (
    ANKLE,
    HIP,
    JOINTS,
    KNEE,
    events_of,
    finish_tick,
    open_tick,
    plant,
    reply,
    run_tick,
    torque_frame,
)


def ask(
    lockstep: Lockstep,
    request: object,
    version: object = VERSION,
    watch: PlantWatch | None = None,
) -> dict[str, Any]:
    """Send a request as the command line does; commands are encoded as JSON."""
    content = request if request in (STATUS, EVENTS) else json.dumps(request, default=values_of)
    control = Control(lockstep, watch or PlantWatch(list(JOINTS)))
    return ask_raw(control, seal(msgpack.packb((version, content, 1))))


def ask_raw(control: Control, payload: bytes) -> dict[str, Any]:
    response = json.loads(decompress(control.answer(payload)))
    assert isinstance(response, dict)
    return response


COMMANDS: list[Command] = [
    LinkChange(((0, 1), (1, 0)), {"cut": 1.0}),
    LinkChange((), {"loss": 0.2, "delay_ticks": 5}),
    LinkRepair(()),
    ReferenceChange(2, 0.1),
    Push(2, 40.0, 100),
    Wrench(2, 0.3, 10.0, 0.0, 0.0, RaisedCosine(0.5, None)),
    Tilt(0.01, Prts(80, 0.25, 3, 0.01, 0)),
    Translation(0.02, RaisedCosine(0.5, 0.5)),
    Load(2, 3.0, 0.3, 0.0),
    Swap(2, 12.0, 0.6, 0.3, 0.4),
    Unplug(1),
]


@pytest.mark.parametrize("command", COMMANDS, ids=str)
def test_a_command_takes_effect_in_the_tick_of_its_reply(command: Command) -> None:
    """It takes effect in no other tick, and never in the open one (S15)."""
    lockstep = plant()
    run_tick(lockstep)
    open_tick(lockstep)
    assert ask(lockstep, command) == {"tick": 2}
    assert finish_tick(lockstep).events == ()
    assert command in run_tick(lockstep).events
    assert command not in run_tick(lockstep).events


def test_simultaneous_commands_get_consecutive_ticks() -> None:
    lockstep = plant(events=[(1, Push(HIP, 1.0, 1))])
    open_tick(lockstep)
    ticks = [ask(lockstep, Push(HIP, force, 1))["tick"] for force in (2.0, 3.0, 4.0)]
    assert ticks == [2, 3, 4]
    finish_tick(lockstep)
    begun = {}
    for tick in range(1, 6):
        for _, force_n, _ in events_of(run_tick(lockstep), "push"):
            begun[force_n] = tick
    assert begun == {1.0: 1, 2.0: 2, 3.0: 3, 4.0: 4}


REJECTED: list[tuple[object, str]] = [
    (Plug(1), "knee is plugged in already"),
    (Unplug(2), "hip is not plugged in"),
    (ReferenceChange(2, 0.1), "hip is not plugged in"),
    (Unplug(3), "unknown board 3; the body has ankle, knee, hip"),
    (Load(3, 5.0, 0.3, 0.0), "unknown board 3; the body has ankle, knee, hip"),
    (Load(2, -10.0, 0.25, 0.0), "trunk: cannot remove 10 kg"),
    (Swap(2, 1e-3, 1e-4, 1e-4, 0.0), "trunk: run.tick_ms: gravity moves the trunk within 3.19 ms"),
    (Push(-1, 40.0, 100), "push: link: -1 is too small; use at least 0"),
    (Push(2, 40.0, 0), "push: ticks: 0 is too small; use at least 1"),
    (Push(2, 1e9, 10), "push: force_n: 1000000000.0 is too large; use at most 10000"),
    (Push(2, float("nan"), 10), "push: force_n: nan is not a finite number"),
    (ReferenceChange(1, 9.0), "reference: reference_rad: 9.0 is too large; use at most 3.2"),
    (ReferenceChange(1, float("nan")), "reference: reference_rad: nan is not a finite number"),
    (LinkChange(((0, 2),), {"cut": 1.0}), "ankle and hip have no link"),
    (["link", [[0, 1]], {"cuts": 1.0}], "link: unknown link parameter 'cuts'"),
    (["link", [[0, 1]], {"loss": 1.5}], "link: loss: 1.5 is too large; use at most 1"),
    (["link", [[0, 1]], {"loss": float("nan")}], "link: loss: nan is not a finite number"),
    (["link", [[0, 1]], {"delay_ticks": 1.5}], "link: delay_ticks: 1.5 is not a whole number"),
    (["link", [[0, 1]], {"loss": "much"}], "link: changes: 'much' is not a number"),
    (["link", [[0, 1]], {}], "link: changes: {} has the wrong length"),
    (["link", [[0]], {"cut": 1.0}], "link: pairs: [0] has the wrong length; use a length of 2"),
    (["sensor", 1, "encoder", "drunk", 0.0, 0], "sensor: fault: 'drunk' is not a valid choice"),
    (["ready", 1], "unknown kind 'ready'; expected one of link, heal"),
    (["dance"], "unknown kind 'dance'; expected one of link, heal"),
    ([], "invalid event []"),
    (7, "invalid event 7"),
    ({"do": "cut"}, "invalid event {'do': 'cut'}"),
]


@pytest.mark.parametrize(("command", "reason"), REJECTED, ids=str)
def test_an_invalid_command_is_rejected_with_a_reason(command: object, reason: str) -> None:
    """The robot has no hip board. A rejected command is not queued."""
    lockstep = plant(present=(ANKLE, KNEE))
    run_tick(lockstep)
    response = ask(lockstep, command)
    assert set(response) == {"refused"}
    assert response["refused"].startswith(reason)
    assert all(run_tick(lockstep).events == () for _ in range(3))


def test_a_command_after_the_last_tick_is_rejected() -> None:
    lockstep = plant(ticks=3)
    open_tick(lockstep)
    assert ask(lockstep, Push(HIP, 1.0, 1)) == {"tick": 1}
    assert ask(lockstep, Push(HIP, 1.0, 1)) == {"tick": 2}
    assert ask(lockstep, Push(HIP, 1.0, 1)) == {"refused": "the run is over at tick 3"}


@pytest.mark.parametrize("request_", [STATUS, LinkRepair(())], ids=str)
@pytest.mark.parametrize("version", [VERSION + 1, 0, "1", None], ids=str)
def test_any_request_of_another_version_is_rejected(version: object, request_: object) -> None:
    lockstep = plant()
    response = ask(lockstep, request_, version)
    reason = f"version: this plant uses protocol version {VERSION}, not {version}"
    assert response == {"refused": reason}
    assert not events_of(run_tick(lockstep), "heal")


def garbage() -> list[bytes]:
    rng = random.Random(5)
    sealed: list[object] = [
        (),
        (VERSION,),
        (VERSION, STATUS),
        (VERSION, STATUS, -1),
        (VERSION, STATUS, 2**63),
        (VERSION, STATUS, 1.0),
        (VERSION, STATUS, 1, 1),
        (VERSION, None, 1),
        (VERSION, 3.5, 1),
        (VERSION, ["status"], 1),
        (VERSION, {"a": 1}, 1),
        (VERSION, b"\xff\xfe", 1),
        (VERSION, "Status", 1),
        (VERSION, "{", 1),
        (VERSION, "[" * 200, 1),
        (VERSION, '["push", 0, 1e999, 1]', 1),
        (VERSION, f'["push", 0, 1.0, {"9" * 200}]', 1),
        (VERSION, '["reference", 0, null]', 1),
        (VERSION, '["link", [[0, 1]], {"loss": null}]', 1),
        (VERSION, '["link", null, {"loss": 0.1}]', 1),
        "status",
    ]
    return [
        b"",
        bytes(300),
        *(seal(msgpack.packb(content)) for content in sealed),
        *(rng.randbytes(rng.randint(1, 256)) for _ in range(300)),
        *(seal(rng.randbytes(rng.randint(1, 200))) for _ in range(300)),
    ]


def test_garbage_is_rejected_without_effect() -> None:
    lockstep = plant()
    run_tick(lockstep)
    for payload in garbage():
        open_tick(lockstep)
        response = ask_raw(Control(lockstep, PlantWatch(list(JOINTS))), payload)
        assert set(response) == {"refused"}
        assert response["refused"]
        assert finish_tick(lockstep).events == ()


def test_the_status_reports_pending_and_failed_plugs() -> None:
    """A new attempt clears the previous failure."""
    lockstep = plant(present=(ANKLE, HIP))
    run_tick(lockstep)
    watch = PlantWatch(list(JOINTS))

    def knee() -> list[Any]:
        status = ask(lockstep, STATUS, watch=watch)
        entry = status["boards"][KNEE]
        return [status["waits_for"], entry["plugging"], entry["plug_failure"]]

    assert knee() == [[], False, None]
    watch.plugs.begin(KNEE, "plug", 0.0)
    line = "knee could not be plugged in: its process ended with code 2; continuing without it"
    assert watch.plugs.fail(KNEE, "its process ended with code 2") == line
    assert knee() == [[], False, "its process ended with code 2"]
    assert ask(lockstep, Plug(KNEE), watch=watch) == {"tick": 2}
    assert knee() == [[], True, None]
    watch.plugs.begin(KNEE, "plug", 0.0)
    assert knee() == [["knee"], True, None]
    assert ask(lockstep, Plug(KNEE), watch=watch) == {"refused": "knee is already starting"}


def test_a_retransmitted_command_is_executed_once_and_gets_the_same_reply() -> None:
    """A retransmission has the same number; a new request has another number or content."""
    lockstep = plant(present=(ANKLE, KNEE))
    control = Control(lockstep, PlantWatch(list(JOINTS)))

    def push(number: int, board: int = KNEE) -> dict[str, Any]:
        request = json.dumps(values_of(Push(board, 5.0, 1)))
        return ask_raw(control, encode_control_request(request, number))

    open_tick(lockstep)
    assert push(7) == {"tick": 1}
    finish_tick(lockstep)
    events = list(run_tick(lockstep).events)
    assert push(7) == {"tick": 1}, "also after it was executed"
    assert push(8) == {"tick": 3}
    assert push(8, board=ANKLE) == {"tick": 4}, "a number may be used for another command"
    for _ in range(4):
        events.extend(run_tick(lockstep).events)
    assert events == [Push(KNEE, 5.0, 1), Push(KNEE, 5.0, 1), Push(ANKLE, 5.0, 1)]


def test_a_rejected_command_stays_rejected_when_retransmitted() -> None:
    lockstep = plant(present=(ANKLE, KNEE))
    control = Control(lockstep, PlantWatch(list(JOINTS)))
    request = encode_control_request(json.dumps(values_of(Unplug(HIP))), 3)
    assert ask_raw(control, request) == {"refused": "hip is not plugged in"}
    lockstep.plant.admit(HIP, 1)
    assert ask_raw(control, request) == {"refused": "hip is not plugged in"}


def test_the_reply_cache_is_bounded() -> None:
    lockstep = plant()
    control = Control(lockstep, PlantWatch(list(JOINTS)))
    request = json.dumps(values_of(Push(KNEE, 5.0, 1)))
    ask_raw(control, encode_control_request(request, 0))
    for number in range(1, CACHED_REPLIES_MAX + 1):
        assert ask_raw(control, encode_control_request(request, number)) == {"tick": number + 1}
    assert ask_raw(control, encode_control_request(request, 1)) == {"tick": 2}
    assert ask_raw(control, encode_control_request(request, 0)) == {"tick": CACHED_REPLIES_MAX + 2}


def manual_watch(within_s: float = 60.0) -> PlantWatch:
    joints = list(JOINTS)
    return PlantWatch(joints, Plugs(joints, "python -m module_agent {}".format, within_s))


def test_the_reply_has_an_instruction_for_manually_started_boards() -> None:
    lockstep, watch = plant(present=(ANKLE, HIP)), manual_watch()
    run_tick(lockstep)
    instruction = "start knee within 60 s: python -m module_agent knee"
    assert ask(lockstep, Plug(KNEE), watch=watch) == {"tick": 2, "to_do": instruction}
    assert ask(lockstep, STATUS, watch=watch)["to_do"] == [], "its tick is not due yet"
    watch.plugs.begin(KNEE, "plug", 0.0)
    assert ask(lockstep, STATUS, watch=watch)["to_do"] == [instruction]
    instruction = "end the process of hip within 60 s"
    assert ask(lockstep, Unplug(HIP), watch=watch) == {"tick": 3, "to_do": instruction}


def test_the_reply_names_the_late_boards_of_the_open_tick() -> None:
    """The exception is an unplug of the late board, which ends the wait."""
    lockstep, watch = plant(), PlantWatch(list(JOINTS))
    open_tick(lockstep)
    watch.late = [KNEE]
    waits = {"open_tick": 0, "waits_for": ["knee"]}
    assert ask(lockstep, Push(HIP, 1.0, 1), watch=watch) == {"tick": 1, **waits}
    assert ask(lockstep, Unplug(HIP), watch=watch) == {"tick": 2, **waits}
    rejection = {"refused": "knee is plugged in already, but is not responding; unplug it first"}
    assert ask(lockstep, Plug(KNEE), watch=watch) == rejection
    assert ask(lockstep, Unplug(KNEE), watch=watch) == {"tick": 3}
    assert watch.plugs.unplug_queued == {HIP, KNEE}
    assert ask(lockstep, STATUS, watch=watch)["late"] == ["knee"]


def test_the_status_reports_board_states_and_awaited_boards() -> None:
    lockstep = plant()
    assert [board["state"] for board in ask(lockstep, STATUS)["boards"]] == ["enrolling"] * 3
    run_tick(lockstep, 7.0, 8.0, 9.0)
    lockstep.remove(HIP, "died")
    run_tick(lockstep, 7.0, 8.0)
    lockstep.remove(KNEE, "died")
    lockstep.plant.admit(KNEE, 2)
    open_tick(lockstep)
    reply(lockstep, KNEE, 0.0, State.SYNCING)
    status = ask(lockstep, STATUS)
    assert (status["tick"], status["tick_s"]) == (2, 1e-3)
    assert status["waits_for"] == ["ankle"]
    assert status["sides"] == [["ankle", "knee"]]
    answered: dict[str, Any] = {"enabled": True, "controlled_rad": 0.0}
    running = {"state": "running", **answered, "torque_nm": 7.0, "answered_tick": 1}
    syncing = {"state": "syncing", **answered, "torque_nm": 0.0, "answered_tick": 2}
    syncing["enabled"] = False  # Its only frame belongs to the open tick.
    plugged = {"plugging": False, "plug_failure": None, "unplug_failure": None}
    healthy: dict[str, Any] = {
        "fault": None,
        "stuck": 0,
        **plugged,
        "counters": Counters()._asdict(),
    }
    healthy |= {"reference_rad": 0.0, "election": None}
    sensors = [tuple(board.pop("sensors")) for board in status["boards"]]
    assert sensors == list(lockstep.plant.config.sensors)
    assert status["boards"] == [
        {"joint": "ankle", "incarnation": 1, **healthy, **running},
        {"joint": "knee", "incarnation": 2, **healthy, **syncing},
        {"joint": "hip", "incarnation": 0, **healthy, "state": "absent", "enabled": False},
    ]
    assert status["storms"] == []


def test_the_status_reports_link_faults() -> None:
    """Both initial faults and commands are listed; a perfect link has none."""
    lockstep = plant(link_faults={(KNEE, HIP): LinkParameters(loss=0.2)})
    ask(lockstep, LinkChange(((0, 1), (1, 0)), {"cut": 1.0}))
    run_tick(lockstep)
    run_tick(lockstep)
    status = ask(lockstep, STATUS)
    assert status["sides"] == [["ankle"], ["knee", "hip"]]
    faults = {(link["from"], link["to"]): link["faults"] for link in status["links"]}
    assert faults == {
        ("ankle", "knee"): {"cut": 1.0},
        ("knee", "ankle"): {"cut": 1.0},
        ("knee", "hip"): {"loss": 0.2},
        ("hip", "knee"): {},
    }


def one_way_links(lockstep: Lockstep) -> list[tuple[str, str]]:
    links = ask(lockstep, STATUS)["links"]
    return [(link["from"], link["to"]) for link in links if link["one_way"]]


@pytest.mark.parametrize(
    ("age_ticks", "detected"),
    [(0, False), (ONE_WAY_AFTER_TICKS, False), (ONE_WAY_AFTER_TICKS + 1, True)],
)
def test_a_one_way_link_is_detected_from_the_receipts_of_its_sender(
    age_ticks: int, *, detected: bool
) -> None:
    """The knee's frames show the hip that its own frames have not arrived for a long time."""
    lockstep = plant()
    open_tick(lockstep)
    frame: TorqueFrame = torque_frame(0, board=HIP)
    frame = frame._replace(links=(LinkUse(1, 0, age_ticks),))
    lockstep.receive_torque(HIP, encode(frame))
    assert one_way_links(lockstep) == []  # The knee has not replied yet.
    finish_tick(lockstep)
    assert one_way_links(lockstep) == ([("hip", "knee")] if detected else [])
    lockstep.remove(KNEE, "died")
    assert one_way_links(lockstep) == []


def test_the_status_is_always_available() -> None:
    """This includes a run that has not begun and one with non-finite torques."""
    lockstep = plant(present=())
    assert ask(lockstep, STATUS)["sides"] == []
    lockstep = plant()
    run_tick(lockstep, float("nan"), 1e300, 0.0)
    assert ask(lockstep, STATUS)["boards"][0]["state"] == "running"


def test_the_status_reports_a_support_that_has_moved() -> None:
    lockstep = plant(events=[(0, Tilt(0.01, RaisedCosine(0.005, None)))])
    assert "support" not in ask(lockstep, STATUS)
    for _ in range(7):
        run_tick(lockstep)
    assert ask(lockstep, STATUS)["support"] == {"tilt_rad": 0.01, "translation_m": 0.0}


def test_the_status_reports_the_best_candidate_of_each_round() -> None:
    """It covers the current epoch; round 0 holds the board's own urgency."""
    lockstep = plant()
    last = (5, 2, 0.3, HIP)
    votes = [(4, 2, 0.9, HIP), (5, 0, 0.1, ANKLE), (5, 1, 0.2, KNEE), last, last]
    for tick, (epoch, round_, urgency, candidate) in enumerate(votes):
        open_tick(lockstep)
        fields: dict[str, Any] = {
            "epoch": epoch,
            "round": round_,
            "urgency": urgency,
            "candidate": candidate,
        }
        lockstep.receive_torque(ANKLE, encode(torque_frame(tick)._replace(**fields)))
        finish_tick(lockstep)
    ankle, knee, _ = ask(lockstep, STATUS)["boards"]
    rounds = [[0, 0.1, "ankle"], [1, 0.2, "knee"], [2, 0.3, "hip"]]
    assert ankle["election"] == {"epoch": 5, "rounds": rounds}
    assert knee["election"] is None


def test_the_status_counts_the_consumed_frames_of_each_link() -> None:
    lockstep = plant()
    for tick, mask in enumerate([0b1, 0b0, 0b11, 0b1]):
        open_tick(lockstep)
        receipts = LinkUse(mask, 0, 0), LinkUse(0b1, 0, 0)
        lockstep.receive_torque(
            KNEE, encode(torque_frame(tick, board=KNEE)._replace(links=receipts))
        )
        finish_tick(lockstep)
    links = ask(lockstep, STATUS)["links"]
    consumed = {(link["from"], link["to"]): link["heard"] for link in links}
    assert (consumed["ankle", "knee"], consumed["hip", "knee"]) == (4, 4)


def test_the_events_reply_has_the_latest_events_and_the_total() -> None:
    lockstep = plant()
    run_tick(lockstep)
    admitted = ask(lockstep, STATUS)["events"]
    ask(lockstep, Push(HIP, 40.0, 5))
    for _ in range(3):
        run_tick(lockstep)
    response = ask(lockstep, EVENTS)
    assert response["recorded"] == ask(lockstep, STATUS)["events"] == admitted + 1
    assert response["newest"][-1] == [2, ["push", HIP, 40.0, 5]]


def test_a_paused_run_steps_by_the_requested_ticks() -> None:
    """An open tick is completed first. Pace and pause are independent."""
    lockstep, watch = plant(), PlantWatch(list(JOINTS))
    pace = watch.pace = Pace(tick_s=1e-3, pace=None)
    run_tick(lockstep)
    assert ask(lockstep, PaceOrder(None, 0), watch=watch) == {"tick": 1, "held_at_tick": 1}
    assert ask(lockstep, STATUS, watch=watch)["held"]
    assert ask(lockstep, PaceOrder(None, 2), watch=watch)["held_at_tick"] == 3
    assert [pace.holds(tick) for tick in (1, 2, 3)] == [False, False, True]
    assert ask(lockstep, PaceOrder(None, 100), watch=watch)["held_at_tick"] == 103, "steps add up"
    open_tick(lockstep)
    assert ask(lockstep, PaceOrder(None, 0), watch=watch)["held_at_tick"] == 2
    assert ask(lockstep, PaceOrder(0.5), watch=watch)["held_at_tick"] == 2
    assert ask(lockstep, PaceOrder(None, RESUME), watch=watch)["held_at_tick"] is None
    assert pace.pace == 0.5
    assert "refused" in ask(lockstep, ["pace", 0.0], watch=watch)
    assert "realtime" in ask(lockstep, PaceOrder(1.0))["refused"]


@pytest.mark.parametrize("sensor", ["imu", "all"])
def test_a_sensor_fault_needs_a_board_with_that_sensor(sensor: str) -> None:
    lockstep, fault = plant(), SensorFault(HIP, sensor, "stuck", 0.0, 0)
    assert "imu" in ask(lockstep, SensorFault(KNEE, "imu", "stuck", 0.0, 0))["refused"]
    assert ask(lockstep, fault) == {"tick": 1}
    assert lockstep.plant.command_queue.due_by(9) == [fault]


def test_a_planar_body_rejects_a_sideways_push() -> None:
    lockstep = plant()
    assert "sideways" in ask(lockstep, SidewaysPush(HIP, 1.0, 1, 1.0))["refused"]
    assert lockstep.plant.command_queue.next_tick is None


def test_a_load_is_checked_against_all_later_body_changes() -> None:
    unload = Load(HIP, -6.0, 0.25, 0.0)
    lockstep = plant(events=[(5, Push(HIP, 1.0, 1)), (9, unload)])
    assert "trunk" in ask(lockstep, unload)["refused"]
    assert ask(lockstep, Load(HIP, -1.0, 0.25, 0.0)) == {"tick": 1}


def test_a_group_reply_has_all_instructions_and_the_late_boards_that_remain() -> None:
    watch = PlantWatch(list(JOINTS), Plugs(list(JOINTS), "start {}".format))
    watch.late = [KNEE]
    response = ask(plant(present=(KNEE,)), AllBoardsOrder("plug", None), watch=watch)
    assert (response["open_tick"], response["waits_for"]) == (0, ["knee"])
    assert response["to_do"].split("; ") == [
        watch.plugs.instruction(board, "plug") for board in (ANKLE, HIP)
    ]
    assert "waits_for" not in ask(plant(), AllBoardsOrder("unplug", None), watch=watch)


def test_an_order_in_an_open_tick_addresses_the_leader_of_the_last_closed_one() -> None:
    lockstep = plant()
    lockstep.plant.latest[KNEE] = torque_frame(-1, board=KNEE)
    open_tick(lockstep)
    reply(lockstep, HIP)

    def order(command: Command) -> dict[str, Any]:
        return ask(lockstep, LeaderOrder(leg=0, command=values_of(command), ticks=None))

    assert "push" in order(Push(0, 1.0, 1))["refused"]
    assert order(Unplug(0)) == {"tick": 1, "joint": "knee"}
    assert order(Plug(0)) == {"tick": 2, "joint": "knee"}
