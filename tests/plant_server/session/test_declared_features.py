"""The features that each board must declare in combinations of features."""

import pytest

from decmesh.scenario.load import load
from plant_server.session.enrolment import Enrolment
from protocol.wire.enrolment import EnrolmentRequest
from protocol.wire.frames import VERSION
from protocol.wire.wire_features import COMPACT_COPIES, OWN_TIMER, required_features


@pytest.mark.parametrize(
    ("joint", "lacking", "is_rejected"),
    [("knee", OWN_TIMER, True), ("hip", OWN_TIMER, False), ("hip", COMPACT_COPIES, True)],
)
def test_only_a_holder_may_lack_the_timer(joint, lacking, is_rejected):
    scenario = load("ring", ["run.link_frame=compact", "election.timer=gossip"])
    required, digest = required_features(scenario), scenario.digest
    enrolment = Enrolment(
        rig="robot",
        joints=scenario.joints,
        adjacency=scenario.adjacency,
        digest=digest,
        features=required,
        holders=["hip"],
    )
    head, segment = (VERSION, "robot", joint, 0, digest, 1, 0, 0), (10.0, 0.5, 0.25, 0.2)
    reply = enrolment.decide(EnrolmentRequest(*head, *segment, required & ~lacking.bit))
    assert (lacking.name in reply.reason) == (joint in enrolment.absent) == is_rejected
