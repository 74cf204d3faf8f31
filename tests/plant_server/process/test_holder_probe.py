"""The plant's probe of a joint's holder, with simulated connections and time."""

import pytest

from plant_server.process.holder_probe import PROBE_S, UNDECIDED_S, Holders, Peer
from protocol.process.connections import Connection


def peer(session, silent_s, certificate=None, port=1):
    connection = Connection(
        3, 4, True, port, "10.0.0.2", silent_s, silent_s > 2.0, False, 0.001, 0.2
    )
    return Peer(session, certificate, connection)


def claim(peers, sessions, for_s=3.0):
    """Claim the knee every 100 ms. Return the time of rejection and the ports that were reset."""
    reset = set()
    holders = Holders(lambda: peers, lambda connection: reset.add(connection.peer_port))
    for joint, session in sessions.items():
        holders.enrolled(joint, session)
    times = (step / 10 for step in range(round(for_s * 10)))
    return next((now_s for now_s in times if holders.defends("knee", 7, now_s)), None), reset


def test_a_holder_whose_host_answers_keeps_its_joint():
    rejected_s, reset = claim([peer("k", 0.5), peer("h", 60.0)], {"knee": "k", "hip": "h"})
    assert 0.5 < rejected_s < 1.0
    assert not reset


def test_only_the_unreachable_holder_is_reset():
    peers = [peer("k", 60.0, port=1), peer("h", 60.0, port=2), peer("client", 60.0, port=3)]
    assert claim(peers, {"knee": "k", "hip": "h"}) == (None, {1})


def test_a_holder_gets_one_probe_after_the_claim():
    assert claim([peer("k", 60.0)], {"knee": "k"}, for_s=PROBE_S) == (None, set())


@pytest.mark.parametrize(
    ("hip", "sessions"),
    [(peer("h", 60.0, "hip", port=2), {}), (peer("h", 60.0, port=2), {"hip": "h"})],
    ids=["by certificate", "by elimination"],
)
def test_a_holder_without_a_session_id_is_identified(hip, sessions):
    sessions = {**sessions, "knee": None}
    assert claim([peer("k", 60.0), hip], sessions) == (None, {1})
    rejected_s, reset = claim([peer("k", 0.0), hip], sessions)
    assert rejected_s is not None
    assert not reset


def test_an_answer_to_an_earlier_claim_does_not_reject_the_next():
    peers = [peer("k", 0.0)]
    holders = Holders(lambda: peers)
    assert [holders.defends("knee", 7, now_s) for now_s in (0.0, 1.0)] == [False, True]
    for silent_s in (0.5, 1.0, 1.5):
        peers[:] = [peer("k", silent_s)]
        assert not holders.defends("knee", 8, 1.0 + silent_s)


def test_a_holder_that_cannot_be_probed_keeps_its_joint():
    assert claim([Peer("k", None, None)], {"knee": "k"}, UNDECIDED_S) == (PROBE_S, set())
