"""Enrolment accepts one board per joint and gives a reason for each rejection (S2)."""

from itertools import product
from typing import Any

import pytest

from decmesh.scenario.load import load
from plant_server.session.enrolment import Enrolment
from protocol.robot.scenario import run_id
from protocol.robot.structure import in_line
from protocol.wire.enrolment import (
    EnrolmentReply,
    EnrolmentRequest,
    EnrolmentVerdict,
    decode_reply,
    encode_enrolment,
)
from protocol.wire.frames import VERSION
from protocol.wire.wire_features import FAILSAFE_BITS, HOLDER_FAILSAFE_BIT, ROLL, required_features

DIGEST, OTHER = b"\x11" * 32, b"\x22" * 32
RUN = run_id(DIGEST)
JOINTS = ["ankle", "knee", "hip"]
ANKLE, KNEE, HIP = range(3)
BOOTS = (0xA, 0xB, 0xC)
BELOW, ABOVE = 1, 2
"""The `links_up` bits of the middle board."""


def request(
    board: int, boot: int | None = None, links_up: int = 0, former_run: int = 0
) -> EnrolmentRequest:
    return EnrolmentRequest(
        version=VERSION,
        rig="robot",
        joint=JOINTS[board],
        incarnation=0,
        scenario_digest=DIGEST,
        boot=BOOTS[board] if boot is None else boot,
        links_up=links_up,
        former_run=former_run,
        mass_kg=10.0,
        length_m=0.5,
        com_m=0.25,
        inertia_kg_m2=0.2,
    )


def enrolment() -> Enrolment:
    return Enrolment(rig="robot", joints=JOINTS, adjacency=in_line(3).adjacency, digest=DIGEST)


def accepted(incarnation: int) -> EnrolmentReply:
    return EnrolmentReply(VERSION, EnrolmentVerdict.ACCEPTED, "", RUN, incarnation)


REJECTIONS: list[tuple[dict[str, Any], EnrolmentVerdict, tuple[str, str]]] = [
    ({"version": 99}, EnrolmentVerdict.WRONG_VERSION, ("99", str(VERSION))),
    ({"rig": "other"}, EnrolmentVerdict.WRONG_RIG, ("'other'", "'robot'")),
    ({"joint": "elbow"}, EnrolmentVerdict.UNKNOWN_JOINT, ("'elbow'", "ankle, knee, hip")),
    (
        {"scenario_digest": OTHER},
        EnrolmentVerdict.OTHER_SCENARIO,
        (OTHER.hex()[:12], DIGEST.hex()[:12]),
    ),
    ({"boot": 0xF}, EnrolmentVerdict.JOINT_TAKEN, (f"{0xF:016x}", f"{BOOTS[KNEE]:016x}")),
]


@pytest.mark.parametrize(("wrong", "verdict", "sides"), REJECTIONS, ids=lambda x: str(x)[:24])
def test_a_rejection_has_a_verdict_and_the_values_of_both_sides(
    wrong: dict[str, Any], verdict: EnrolmentVerdict, sides: tuple[str, str]
) -> None:
    """A rejection changes no state, so the holder keeps its joint."""
    registry = enrolment()
    registry.decide(request(KNEE, links_up=BELOW))
    before = [repr(seat) for seat in registry.seats]
    reply = registry.decide(request(KNEE, links_up=ABOVE)._replace(**wrong))
    assert (reply.version, reply.verdict, reply.incarnation) == (VERSION, verdict, 0)
    assert all(side in reply.reason for side in sides)
    assert [repr(seat) for seat in registry.seats] == before
    assert registry.decide(request(KNEE, links_up=BELOW)) == accepted(1)


def test_another_digest_can_also_mean_another_release():
    """Two releases with different defaults resolve the same file to different scenarios."""
    reply = enrolment().decide(request(KNEE, links_up=BELOW)._replace(scenario_digest=OTHER))
    assert reply.reason.endswith("give both the same file, settings and release of decmesh")


def test_the_first_mismatch_determines_the_verdict() -> None:
    """Another version may define the fields differently, and another rig has other joints."""
    wrong: dict[str, Any] = {}
    for change, verdict, _ in reversed(REJECTIONS):
        wrong |= change
        registry = enrolment()
        registry.decide(request(KNEE))
        invalid = request(KNEE)._replace(**wrong)
        assert registry.decide(invalid).verdict == verdict


def test_the_cases_cover_every_ordinary_verdict() -> None:
    seen = {verdict for _, verdict, _ in REJECTIONS} | {EnrolmentVerdict.ACCEPTED}
    assert seen == set(EnrolmentVerdict) - {
        EnrolmentVerdict.RUN_OVER,
        EnrolmentVerdict.UNSUITABLE_MODULE,
    }


def test_a_repeated_request_is_harmless() -> None:
    """A repeated request updates `links_up` and gets the same reply."""
    registry = enrolment()
    for links_up in (0, BELOW, BELOW | ABOVE, BELOW):
        assert registry.decide(request(KNEE, links_up=links_up)) == accepted(1)
        assert registry.seats[KNEE].links_up == links_up


def test_incarnations_are_counted_for_each_joint() -> None:
    """They do not depend on the order of enrolment and are never reused."""
    registry = enrolment()
    assert [registry.decide(request(board)) for board in (HIP, ANKLE, KNEE)] == [accepted(1)] * 3
    for incarnation, boot in enumerate((0x20, 0x21, BOOTS[HIP]), start=2):
        holder = registry.seats[HIP].boot
        assert holder is not None
        assert registry.release(HIP, holder)
        assert registry.decide(request(HIP, boot)) == accepted(incarnation)
    assert registry.decide(request(ANKLE)) == accepted(1)


def test_only_the_exit_of_the_holder_frees_a_joint() -> None:
    """The exit of a rejected or evicted process, or a duplicate notice, changes nothing."""
    registry = enrolment()
    registry.decide(request(KNEE, links_up=BELOW))
    assert not registry.release(KNEE, 0xF)
    assert registry.decide(request(KNEE, 0xF)).verdict == EnrolmentVerdict.JOINT_TAKEN
    assert registry.release(KNEE, BOOTS[KNEE])
    assert not registry.release(KNEE, BOOTS[KNEE])
    assert (registry.seats[KNEE].boot, registry.seats[KNEE].links_up) == (None, 0)


def test_an_evicted_board_may_enrol_again_as_a_new_incarnation() -> None:
    """The boot number is the same, as for a process that was suspended and has resumed."""
    registry = enrolment()
    registry.decide(request(KNEE, links_up=BELOW | ABOVE))
    registry.evict(KNEE)
    assert not registry.linked(KNEE)
    assert not registry.release(KNEE, BOOTS[KNEE])  # It no longer held the joint.
    assert registry.decide(request(KNEE)) == accepted(2)
    assert registry.decide(request(KNEE)) == accepted(2)


def test_an_evicted_board_is_rejected_once_its_joint_is_taken() -> None:
    registry = enrolment()
    registry.decide(request(KNEE))
    registry.evict(KNEE)
    assert registry.decide(request(KNEE, 0x20)) == accepted(2)
    assert registry.decide(request(KNEE)).verdict == EnrolmentVerdict.JOINT_TAKEN


@pytest.mark.parametrize("up", list(product((0, 1), repeat=4)), ids=str)
def test_a_board_is_linked_when_its_links_are_up_both_ways(up: tuple[int, ...]) -> None:
    """Only a board's own links count, and each must be up in both directions."""
    ankle_up, below_up, above_up, hip_up = up
    registry = enrolment()
    registry.decide(request(ANKLE, links_up=ankle_up))
    registry.decide(request(KNEE, links_up=below_up * BELOW | above_up * ABOVE))
    registry.decide(request(HIP, links_up=hip_up))
    assert registry.linked(ANKLE) == (ankle_up and below_up)
    assert registry.linked(HIP) == (above_up and hip_up)
    assert registry.linked(KNEE) == all(up)


def test_links_to_absent_neighbours_are_not_required() -> None:
    """A board without enrolled neighbours needs no links, but must be enrolled itself."""
    registry = enrolment()
    assert not registry.linked(KNEE)
    registry.decide(request(KNEE))
    assert registry.linked(KNEE)
    registry.decide(request(HIP, links_up=1))
    assert not registry.linked(KNEE)
    registry.decide(request(KNEE, links_up=ABOVE))
    assert registry.linked(KNEE)
    assert registry.release(HIP, BOOTS[HIP])
    registry.decide(request(KNEE, links_up=0))
    assert registry.linked(KNEE)


def test_a_robot_of_one_joint_has_no_links() -> None:
    registry = Enrolment(rig="robot", joints=["ankle"], adjacency=((),), digest=DIGEST)
    registry.decide(request(ANKLE))
    assert registry.linked(ANKLE)


def test_the_run_id_differs_from_the_former_run_of_its_boards() -> None:
    """Two boards have outlived the previous plant, and none of its frames may be valid."""
    plant = enrolment()
    assert plant.decide(request(KNEE)).run_id == RUN
    assert plant.decide(request(HIP, former_run=RUN)).run_id == RUN + 1
    assert plant.decide(request(ANKLE, former_run=RUN)).run_id == RUN + 1
    assert not plant.linked(KNEE), "its last reply had the previous run ID"
    assert plant.decide(request(KNEE)).run_id == RUN + 1


def test_a_run_that_has_begun_keeps_its_id() -> None:
    """An evicted board that enrols again reports the current run as its former one."""
    plant = enrolment()
    plant.decide(request(KNEE))
    plant.begun = True
    plant.evict(KNEE)
    assert plant.decide(request(KNEE, former_run=RUN)).run_id == RUN


@pytest.mark.parametrize(
    ("name", "settings", "mask", "features"),
    [
        ("paper", ["run.link_frame=compact"], 1, ["compact-frame"]),
        ("paper", ["bus.kind=uart"], 2, ["bus"]),
        ("paper", ["election=quorum"], 4, ["quorum"]),
        ("paper", ["election=event-triggered"], 8, ["custom-rule"]),
        ("can-fd", ["election=quorum"], 7, ["compact-frame", "bus", "quorum"]),
    ],
)
def test_a_board_must_declare_the_features_that_change_the_frames(name, settings, mask, features):
    assert required_features(load(name, settings)) == mask
    registry = Enrolment(
        rig="robot", joints=JOINTS, adjacency=in_line(3).adjacency, digest=DIGEST, features=mask
    )
    reply = registry.decide(request(KNEE)._replace(features=15 - mask))
    assert reply.verdict == EnrolmentVerdict.WRONG_VERSION
    sent = decode_reply(encode_enrolment(reply)).reason
    assert all(f"{feature} (" in sent for feature in features)
    assert registry.decide(request(KNEE)._replace(features=15)) == accepted(1)


def decide_features(declared: int, **settings: Any) -> EnrolmentReply:
    """Return the reply to the knee as the board decodes it."""
    adjacency = in_line(3).adjacency
    plant = Enrolment(rig="robot", joints=JOINTS, adjacency=adjacency, digest=DIGEST, **settings)
    reply = plant.decide(request(KNEE)._replace(features=declared))
    assert (KNEE in plant.enrolled) == (reply.verdict == EnrolmentVerdict.ACCEPTED)
    return decode_reply(encode_enrolment(reply))


@pytest.mark.parametrize("features", [16, 16 | 32, 16 | 32 | 512, 16 | 512 | 1024, 512, 1024])
def test_a_board_with_earlier_rules_is_rejected_with_the_remedy(features):
    reply = decide_features(features, fail_operational=True)
    assert reply.verdict == EnrolmentVerdict.WRONG_VERSION
    for remedy in ("decmesh firmware", "program", "upgrade decmesh", "failsafe.mode=basic"):
        assert remedy in reply.reason
    assert decide_features(features) == accepted(1), "basic mode ignores these bits"


@pytest.mark.parametrize("features", [0, FAILSAFE_BITS])
def test_a_board_may_declare_all_of_the_mode_or_nothing(features):
    assert decide_features(features, fail_operational=True) == accepted(1)


def test_a_holder_needs_only_one_bit_of_the_mode():
    settings = {"fail_operational": True, "holders": ["knee"]}
    assert decide_features(HOLDER_FAILSAFE_BIT, **settings) == accepted(1)
    assert decide_features(16 | 32, **settings).verdict == EnrolmentVerdict.WRONG_VERSION


def test_a_board_without_the_roll_is_rejected_with_the_remedy():
    reply = decide_features(FAILSAFE_BITS, features=ROLL.bit, fail_operational=True)
    assert reply.verdict == EnrolmentVerdict.WRONG_VERSION
    assert "lacks features: roll (" in reply.reason
    assert "upgrade decmesh" in reply.reason


@pytest.mark.parametrize("name", ["paper", "hysteresis", "hardware"])
def test_released_scenarios_require_no_declaration(name):
    assert required_features(load(name)) == 0


@pytest.mark.parametrize(
    ("robot_digest", "reason"), [("aa", None), ("bb", "deploy again"), ("", "the same file")]
)
def test_a_deployed_board_needs_only_the_robot_digest(robot_digest, reason):
    adjacency = enrolment().adjacency
    plant = Enrolment(
        rig="robot", joints=JOINTS, adjacency=adjacency, digest=OTHER, robot_digest="aa"
    )
    reply = decode_reply(encode_enrolment(plant.decide(request(KNEE), robot_digest=robot_digest)))
    assert (reply.verdict == EnrolmentVerdict.ACCEPTED) == (reason is None)
    assert (reason or "") in reply.reason


def test_an_unsuitable_module_is_the_last_check_and_takes_no_joint() -> None:
    subject, objection = enrolment(), {KNEE: "too heavy"}.get
    assert subject.decide(request(KNEE), objection) == EnrolmentReply(
        VERSION, EnrolmentVerdict.UNSUITABLE_MODULE, "too heavy", RUN, 0
    )
    stranger = request(KNEE)._replace(rig="other")
    assert subject.decide(stranger, objection).verdict == EnrolmentVerdict.WRONG_RIG
    assert subject.decide(request(HIP, boot=0), objection) == accepted(1)
    assert (subject.enrolled, subject.absent) == ({HIP}, ["ankle", "knee"])
    subject.evict(HIP)
    assert (subject.enrolled, subject.absent) == (set(), JOINTS)


def test_a_board_is_not_linked_until_it_knows_the_new_run_id() -> None:
    subject = enrolment()
    subject.decide(request(ANKLE))
    subject.decide(request(HIP, former_run=RUN))
    assert (subject.linked(ANKLE), subject.linked(HIP)) == (False, True)
    subject.decide(request(ANKLE))
    assert subject.linked(ANKLE)
