"""What a terminal can ask of a running robot, and what it is refused, with the reason."""

import json
import random
from typing import Any
from zlib import decompress

import msgpack
import pytest

from plant_server.session.control import ANSWERS_MAX, Control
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
    Tilt,
    Translation,
    Unplug,
    Wrench,
    values_of,
)
from protocol.robot.states import Counters, State
from protocol.robot.stimuli import Prts, RaisedCosine
from protocol.wire.control_requests import EVENTS, GO_ON, STATUS, PaceOrder, encode_terminal_request
from protocol.wire.frames import VERSION, LinkUse, TorqueFrame, encode, seal
from tests.plant_server.plant import (
    ANKLE,
    HIP,
    JOINTS,
    KNEE,
    finish,
    happened,
    opened,
    plant,
    play,
    reply,
    torque_frame,
)


def ask(
    lockstep: Lockstep,
    request: object,
    version: object = VERSION,
    watch: PlantWatch | None = None,
) -> dict[str, Any]:
    """Ask as the command line does; anything but the status is a command in JSON."""
    content = request if request in (STATUS, EVENTS) else json.dumps(request, default=values_of)
    control = Control(lockstep, watch or PlantWatch(list(JOINTS)))
    return asked(control, seal(msgpack.packb((version, content, 1))))


def asked(control: Control, payload: bytes) -> dict[str, Any]:
    said = json.loads(decompress(control.answer(payload)))
    assert isinstance(said, dict)
    return said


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
def test_a_command_takes_effect_in_the_tick_that_is_named(command: Command) -> None:
    """And in no other, in the open tick least of all (S15)."""
    lockstep = plant()
    play(lockstep)
    opened(lockstep)
    assert ask(lockstep, command) == {"tick": 2}
    assert finish(lockstep).events == ()
    assert command in play(lockstep).events
    assert command not in play(lockstep).events


def test_commands_given_at_once_are_told_each_its_own_tick() -> None:
    lockstep = plant(events=[(1, Push(HIP, 1.0, 1))])
    opened(lockstep)
    told = [ask(lockstep, Push(HIP, force, 1))["tick"] for force in (2.0, 3.0, 4.0)]
    assert told == [2, 3, 4]
    finish(lockstep)
    begun = {}
    for tick in range(1, 6):
        for _, force_n, _ in happened(play(lockstep), "push"):
            begun[force_n] = tick
    assert begun == {1.0: 1, 2.0: 2, 3.0: 3, 4.0: 4}


REFUSED: list[tuple[object, str]] = [
    (Plug(1), "knee is plugged in already"),
    (Unplug(2), "hip is not plugged in"),
    (ReferenceChange(2, 0.1), "hip is not plugged in"),
    (Unplug(3), "unknown board 3; the body has ankle, knee, hip"),
    (Load(3, 5.0, 0.3, 0.0), "unknown board 3; the body has ankle, knee, hip"),
    (Load(2, -10.0, 0.25, 0.0), "trunk: cannot remove 10 kg"),
    (Swap(2, 1e-3, 1e-4, 1e-4, 0.0), "trunk: run.tick_ms: gravity moves the trunk within 3.19 ms"),
    (Push(-1, 40.0, 100), "push: link: expected int >= 0"),
    (Push(2, 40.0, 0), "push: ticks: expected int >= 1"),
    (Push(2, 1e9, 10), "push: force_n: expected float <= 10000.0"),
    (Push(2, float("nan"), 10), "push: force_n: expected float"),
    (ReferenceChange(1, 9.0), "reference: reference_rad: expected float <= 3.2"),
    (ReferenceChange(1, float("nan")), "reference: reference_rad: expected float"),
    (LinkChange(((0, 2),), {"cut": 1.0}), "ankle and hip have no link"),
    (["link", [[0, 1]], {"cuts": 1.0}], "link: unknown link parameter 'cuts'"),
    (["link", [[0, 1]], {"loss": 1.5}], "link: loss: expected float <= 1.0"),
    (["link", [[0, 1]], {"loss": float("nan")}], "link: loss: expected float"),
    (["link", [[0, 1]], {"delay_ticks": 1.5}], "link: delay_ticks: expected float that's a multi"),
    (["link", [[0, 1]], {"loss": "much"}], "link: changes: expected float, got str"),
    (["link", [[0, 1]], {}], "link: changes: expected object of length >= 1"),
    (["link", [[0]], {"cut": 1.0}], "link: pairs: expected array of length 2, got 1"),
    (["sensor", 1, "encoder", "drunk", 0.0, 0], "sensor: fault: invalid enum value 'drunk'"),
    (["ready", 1], "unknown kind 'ready'; expected one of link, heal"),
    (["dance"], "unknown kind 'dance'; expected one of link, heal"),
    ([], "invalid event []"),
    (7, "invalid event 7"),
    ({"do": "cut"}, "invalid event {'do': 'cut'}"),
]


@pytest.mark.parametrize(("command", "reason"), REFUSED, ids=str)
def test_a_command_that_cannot_take_effect_is_refused_with_its_reason(
    command: object, reason: str
) -> None:
    """There is no hip, and nothing is on the agenda after it."""
    lockstep = plant(here=(ANKLE, KNEE))
    play(lockstep)
    said = ask(lockstep, command)
    assert set(said) == {"refused"}
    assert said["refused"].startswith(reason)
    assert all(play(lockstep).events == () for _ in range(3))


def test_a_command_for_after_the_end_is_refused() -> None:
    lockstep = plant(ticks=3)
    opened(lockstep)
    assert ask(lockstep, Push(HIP, 1.0, 1)) == {"tick": 1}
    assert ask(lockstep, Push(HIP, 1.0, 1)) == {"tick": 2}
    assert ask(lockstep, Push(HIP, 1.0, 1)) == {"refused": "the run is over at tick 3"}


@pytest.mark.parametrize("request_", [STATUS, LinkRepair(())], ids=str)
@pytest.mark.parametrize("version", [VERSION + 1, 0, "1", None], ids=str)
def test_another_version_is_refused_whatever_it_asks(version: object, request_: object) -> None:
    lockstep = plant()
    said = ask(lockstep, request_, version)
    refused = f"version: this plant uses protocol version {VERSION}, not {version}"
    assert said == {"refused": refused}
    assert not happened(play(lockstep), "heal")


def garbage() -> list[bytes]:
    chance = random.Random(5)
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
        *(chance.randbytes(chance.randint(1, 256)) for _ in range(300)),
        *(seal(chance.randbytes(chance.randint(1, 200))) for _ in range(300)),
    ]


def test_garbage_is_refused_and_harms_nobody() -> None:
    lockstep = plant()
    play(lockstep)
    for payload in garbage():
        opened(lockstep)
        said = asked(Control(lockstep, PlantWatch(list(JOINTS))), payload)
        assert set(said) == {"refused"}
        assert said["refused"]
        assert finish(lockstep).events == ()


def test_the_status_tells_of_boards_that_are_being_plugged_in_or_could_not_be() -> None:
    """A new attempt forgets how the last one ended."""
    lockstep = plant(here=(ANKLE, HIP))
    play(lockstep)
    watch = PlantWatch(list(JOINTS))

    def knee() -> list[Any]:
        status = ask(lockstep, STATUS, watch=watch)
        about = status["boards"][KNEE]
        return [status["waits_for"], about["plugging"], about["plug_failure"]]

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


def test_who_repeats_a_command_is_answered_as_at_first_and_it_is_carried_out_once() -> None:
    """The answer was slow, so the terminal has sent the same again; another terminal has not."""
    lockstep = plant(here=(ANKLE, KNEE))
    control = Control(lockstep, PlantWatch(list(JOINTS)))

    def push(number: int, board: int = KNEE) -> dict[str, Any]:
        request = json.dumps(values_of(Push(board, 5.0, 1)))
        return asked(control, encode_terminal_request(request, number))

    opened(lockstep)
    assert push(7) == {"tick": 1}
    finish(lockstep)
    events = list(play(lockstep).events)
    assert push(7) == {"tick": 1}, "also when it is over"
    assert push(8) == {"tick": 3}
    assert push(8, board=ANKLE) == {"tick": 4}, "a number may be used for another command"
    for _ in range(4):
        events.extend(play(lockstep).events)
    assert events == [Push(KNEE, 5.0, 1), Push(KNEE, 5.0, 1), Push(ANKLE, 5.0, 1)]


def test_what_was_refused_stays_refused_when_it_is_repeated() -> None:
    lockstep = plant(here=(ANKLE, KNEE))
    control = Control(lockstep, PlantWatch(list(JOINTS)))
    request = encode_terminal_request(json.dumps(values_of(Unplug(HIP))), 3)
    assert asked(control, request) == {"refused": "hip is not plugged in"}
    lockstep.plant.admit(HIP, 1)
    assert asked(control, request) == {"refused": "hip is not plugged in"}


def test_no_more_answers_are_kept_than_terminals_can_wait_for() -> None:
    lockstep = plant()
    control = Control(lockstep, PlantWatch(list(JOINTS)))
    request = json.dumps(values_of(Push(KNEE, 5.0, 1)))
    asked(control, encode_terminal_request(request, 0))
    for number in range(1, ANSWERS_MAX + 1):
        assert asked(control, encode_terminal_request(request, number)) == {"tick": number + 1}
    assert asked(control, encode_terminal_request(request, 1)) == {"tick": 2}
    assert asked(control, encode_terminal_request(request, 0)) == {"tick": ANSWERS_MAX + 2}


def by_hand(within_s: float = 60.0) -> PlantWatch:
    joints = list(JOINTS)
    return PlantWatch(joints, Plugs(joints, "python -m module_agent {}".format, within_s))


def test_where_people_start_boards_the_answer_says_which_and_within_what_time() -> None:
    lockstep, watch = plant(here=(ANKLE, HIP)), by_hand()
    play(lockstep)
    to_do = "start knee within 60 s: python -m module_agent knee"
    assert ask(lockstep, Plug(KNEE), watch=watch) == {"tick": 2, "to_do": to_do}
    assert ask(lockstep, STATUS, watch=watch)["to_do"] == [], "the tick has not come"
    watch.plugs.begin(KNEE, "plug", 0.0)
    assert ask(lockstep, STATUS, watch=watch)["to_do"] == [to_do]
    to_do = "end the process of hip within 60 s"
    assert ask(lockstep, Unplug(HIP), watch=watch) == {"tick": 3, "to_do": to_do}


def test_what_comes_after_a_tick_that_waits_for_a_board_is_promised_with_that() -> None:
    """But for the unplugging of that board: then nobody waits for it any more."""
    lockstep, watch = plant(), PlantWatch(list(JOINTS))
    opened(lockstep)
    watch.late = [KNEE]
    waits = {"open_tick": 0, "waits_for": ["knee"]}
    assert ask(lockstep, Push(HIP, 1.0, 1), watch=watch) == {"tick": 1, **waits}
    assert ask(lockstep, Unplug(HIP), watch=watch) == {"tick": 2, **waits}
    refused = {"refused": "knee is plugged in already, but is not responding; unplug it first"}
    assert ask(lockstep, Plug(KNEE), watch=watch) == refused
    assert ask(lockstep, Unplug(KNEE), watch=watch) == {"tick": 3}
    assert watch.plugs.pulled == {HIP, KNEE}
    assert ask(lockstep, STATUS, watch=watch)["late"] == ["knee"]


def test_the_status_tells_of_boards_and_of_whom_the_plant_waits_for() -> None:
    lockstep = plant()
    assert [board["state"] for board in ask(lockstep, STATUS)["boards"]] == ["enrolling"] * 3
    play(lockstep, 7.0, 8.0, 9.0)
    lockstep.remove(HIP, "died")
    play(lockstep, 7.0, 8.0)
    lockstep.remove(KNEE, "died")
    lockstep.plant.admit(KNEE, 2)
    opened(lockstep)
    reply(lockstep, KNEE, 0.0, State.SYNCING)
    status = ask(lockstep, STATUS)
    assert (status["tick"], status["tick_s"]) == (2, 1e-3)
    assert status["waits_for"] == ["ankle"]
    assert status["sides"] == [["ankle", "knee"]]
    answered: dict[str, Any] = {"enabled": True, "controlled_rad": 0.0}
    running = {"state": "running", **answered, "torque_nm": 7.0, "answered_tick": 1}
    syncing = {"state": "syncing", **answered, "torque_nm": 0.0, "answered_tick": 2}
    plugged = {"plugging": False, "plug_failure": None, "unplug_failure": None}
    healthy: dict[str, Any] = {
        "fault": None,
        "stuck": 0,
        **plugged,
        "counters": Counters()._asdict(),
    }
    healthy |= {"reference_rad": 0.0, "election": None}
    assert status["boards"] == [
        {"joint": "ankle", "incarnation": 1, **healthy, **running},
        {"joint": "knee", "incarnation": 2, **healthy, **syncing},
        {"joint": "hip", "incarnation": 0, **healthy, "state": "absent", "enabled": False},
    ]
    assert status["storms"] == []


def test_the_status_tells_what_links_suffer_from() -> None:
    """Standing faults and commands; a link without has none."""
    lockstep = plant(standing={(KNEE, HIP): LinkParameters(loss=0.2)})
    ask(lockstep, LinkChange(((0, 1), (1, 0)), {"cut": 1.0}))
    play(lockstep)
    play(lockstep)
    status = ask(lockstep, STATUS)
    assert status["sides"] == [["ankle"], ["knee", "hip"]]
    faults = {(link["from"], link["to"]): link["faults"] for link in status["links"]}
    assert faults == {
        ("ankle", "knee"): {"cut": 1.0},
        ("knee", "ankle"): {"cut": 1.0},
        ("knee", "hip"): {"loss": 0.2},
        ("hip", "knee"): {},
    }


def one_way(lockstep: Lockstep) -> list[tuple[str, str]]:
    links = ask(lockstep, STATUS)["links"]
    return [(link["from"], link["to"]) for link in links if link["one_way"]]


@pytest.mark.parametrize(
    ("unheard_ticks", "noticed"),
    [(0, False), (ONE_WAY_AFTER_TICKS, False), (ONE_WAY_AFTER_TICKS + 1, True)],
)
def test_a_one_way_link_is_noticed_by_whoever_is_not_heard(
    unheard_ticks: int, *, noticed: bool
) -> None:
    """The hip hears from the knee that the knee has not heard it for long."""
    lockstep = plant()
    opened(lockstep)
    unheard: TorqueFrame = torque_frame(0, board=HIP)
    unheard = unheard._replace(links=(LinkUse(1, 0, unheard_ticks),))
    lockstep.answer(HIP, encode(unheard))
    assert one_way(lockstep) == []  # Nothing is known of the knee yet.
    finish(lockstep)
    assert one_way(lockstep) == ([("hip", "knee")] if noticed else [])
    lockstep.remove(KNEE, "died")
    assert one_way(lockstep) == []


def test_a_status_can_always_be_told() -> None:
    """Of a body that has flown apart, and of a run that has not begun."""
    lockstep = plant(here=())
    assert ask(lockstep, STATUS)["sides"] == []
    lockstep = plant()
    play(lockstep, float("nan"), 1e300, 0.0)
    assert ask(lockstep, STATUS)["boards"][0]["state"] == "running"


def test_the_status_tells_of_a_support_that_has_moved() -> None:
    lockstep = plant(events=[(0, Tilt(0.01, RaisedCosine(0.005, None)))])
    assert "support" not in ask(lockstep, STATUS)
    for _ in range(7):
        play(lockstep)
    assert ask(lockstep, STATUS)["support"] == {"tilt_rad": 0.01, "translation_m": 0.0}


def test_the_status_tells_what_each_board_knew_round_by_round() -> None:
    """Of the election that it is in; the first is its own urgency."""
    lockstep = plant()
    last = (5, 2, 0.3, HIP)
    told = [(4, 2, 0.9, HIP), (5, 0, 0.1, ANKLE), (5, 1, 0.2, KNEE), last, last]
    for tick, (epoch, round_, urgency, candidate) in enumerate(told):
        opened(lockstep)
        said: dict[str, Any] = {
            "epoch": epoch,
            "round": round_,
            "urgency": urgency,
            "candidate": candidate,
        }
        lockstep.answer(ANKLE, encode(torque_frame(tick)._replace(**said)))
        finish(lockstep)
    ankle, knee, _ = ask(lockstep, STATUS)["boards"]
    rounds = [[0, 0.1, "ankle"], [1, 0.2, "knee"], [2, 0.3, "hip"]]
    assert ankle["election"] == {"epoch": 5, "rounds": rounds}
    assert knee["election"] is None


def test_the_status_tells_how_many_frames_came_over_each_link() -> None:
    lockstep = plant()
    for tick, mask in enumerate([0b1, 0b0, 0b11, 0b1]):
        opened(lockstep)
        receipts = LinkUse(mask, 0, 0), LinkUse(0b1, 0, 0)
        lockstep.answer(KNEE, encode(torque_frame(tick, board=KNEE)._replace(links=receipts)))
        finish(lockstep)
    links = ask(lockstep, STATUS)["links"]
    heard = {(link["from"], link["to"]): link["heard"] for link in links}
    assert (heard["ankle", "knee"], heard["hip", "knee"]) == (4, 4)


def test_the_newest_events_are_told_with_their_ticks_and_how_many_there_were() -> None:
    lockstep = plant()
    play(lockstep)
    admitted = ask(lockstep, STATUS)["events"]
    ask(lockstep, Push(HIP, 40.0, 5))
    for _ in range(3):
        play(lockstep)
    told = ask(lockstep, EVENTS)
    assert told["recorded"] == ask(lockstep, STATUS)["events"] == admitted + 1
    assert told["newest"][-1] == [2, ["push", HIP, 40.0, 5]]


def test_a_held_body_plays_the_ticks_that_it_is_told_to() -> None:
    """The open tick ends first; and the pace is one thing, to be held another."""
    lockstep, watch = plant(), PlantWatch(list(JOINTS))
    pace = watch.pace = Pace(tick_s=1e-3, pace=None)
    play(lockstep)
    assert ask(lockstep, PaceOrder(None, 0), watch=watch) == {"tick": 1, "held_at_tick": 1}
    assert ask(lockstep, STATUS, watch=watch)["held"]
    assert ask(lockstep, PaceOrder(None, 2), watch=watch)["held_at_tick"] == 3
    assert [pace.holds(tick) for tick in (1, 2, 3)] == [False, False, True]
    opened(lockstep)
    assert ask(lockstep, PaceOrder(None, 0), watch=watch)["held_at_tick"] == 2
    assert ask(lockstep, PaceOrder(0.5), watch=watch)["held_at_tick"] == 2
    assert ask(lockstep, PaceOrder(None, GO_ON), watch=watch)["held_at_tick"] is None
    assert pace.pace == 0.5
    assert "refused" in ask(lockstep, ["pace", 0.0], watch=watch)
    assert "realtime" in ask(lockstep, PaceOrder(1.0))["refused"]
