"""The board's side of enrolment: the request, and the timeout that reopens the session."""

import pytest

from decmesh.scenario.load import load
from module_agent.firmware.config import board_config
from module_agent.firmware.enrolment import (
    REPLY_TIMEOUT_S,
    REPLY_TIMEOUT_S_MAX,
    EnrolmentClient,
    EnrolmentTimeoutError,
    FinishedError,
)
from protocol.process.exit_codes import rejection_code
from protocol.wire.enrolment import (
    EnrolmentReply,
    EnrolmentVerdict,
    decode_request,
    encode_enrolment,
)
from protocol.wire.frames import VERSION

EVERY_S = 0.125


def knee() -> EnrolmentClient:
    scenario = load("paper")
    return EnrolmentClient(board_config(scenario, "knee"), rig="robot")


def send_request(client: EnrolmentClient, now_s: float) -> bytes:
    return client.request(0, boot=7, links_up=[False, True], now_s=now_s)


def time_to_timeout_s(client: EnrolmentClient, since_s: float) -> float:
    """Return the time until unanswered requests time out."""
    requests = 0
    while True:
        try:
            send_request(client, since_s + requests * EVERY_S)
        except EnrolmentTimeoutError:
            return requests * EVERY_S
        requests += 1


def reply(verdict: EnrolmentVerdict, reason: str = "") -> bytes:
    return encode_enrolment(EnrolmentReply(VERSION, verdict, reason, 2**31, 3))


def test_request_identifies_the_board_and_its_links() -> None:
    request = decode_request(send_request(knee(), 5.0))
    assert (request.joint, request.rig, request.boot, request.links_up) == (
        "knee",
        "robot",
        7,
        0b10,
    )


def test_timeout_doubles_up_to_its_limit() -> None:
    """The plant may not be running yet, in which case a new session does not help."""
    client, now_s, waited = knee(), 100.0, []
    for _ in range(8):
        waited.append(time_to_timeout_s(client, now_s))
        now_s += waited[-1] + EVERY_S
    assert waited[:4] == [wait_s + EVERY_S for wait_s in (2.0, 4.0, 8.0, 16.0)]
    assert waited[-1] == waited[-2] == REPLY_TIMEOUT_S_MAX + EVERY_S


def test_reply_resets_the_timeout() -> None:
    client = knee()
    for n in range(10):
        send_request(client, n * 1.0)
        assert client.handle_reply(reply(EnrolmentVerdict.ACCEPTED)).incarnation == 3
    assert time_to_timeout_s(client, 10.0) == REPLY_TIMEOUT_S + EVERY_S


def test_no_timeout_while_the_plant_is_visible() -> None:
    """Otherwise the plant could admit a board that has just closed its session."""
    client = knee()
    client.sees_plant = True
    assert len({send_request(client, n * EVERY_S) for n in range(2000)}) == 1
    client.sees_plant = False
    assert time_to_timeout_s(client, 2000 * EVERY_S) == REPLY_TIMEOUT_S


def test_pause_between_requests_restarts_the_timeout() -> None:
    """Examples are a ticking board that reports a reconnected link, and a suspended one."""
    client = knee()
    requests = [send_request(client, n * 30.0) for n in range(100)]
    assert len(set(requests)) == 1
    assert time_to_timeout_s(client, 3000.0) == REPLY_TIMEOUT_S + EVERY_S


def test_rejection_ends_the_board_with_its_exit_code() -> None:
    with pytest.raises(FinishedError, match="refused: taken") as finished:
        knee().handle_reply(reply(EnrolmentVerdict.JOINT_TAKEN, "taken"))
    assert finished.value.code == rejection_code(EnrolmentVerdict.JOINT_TAKEN)


@pytest.mark.parametrize(("boards", "spacing_s", "timeout_s"), [(12, 0.0, 2.0), (30, 0.15, 5.0)])
def test_a_large_robot_repeats_requests_less_often_and_waits_longer(boards, spacing_s, timeout_s):
    scenario = load("chain", [f"body.modules={boards - 1}"])  # It also has a socket.
    client = EnrolmentClient(board_config(scenario, scenario.joints[1]), rig="robot")
    send_request(client, 10.0)
    assert not client.may_repeat(9.99 + spacing_s)
    assert client.may_repeat(10.01 + spacing_s)
    assert time_to_timeout_s(client, 10.0) == timeout_s + EVERY_S
