"""The board's side of enrolment: requests, replies and timeouts.

1. Requests are idempotent, so a board sends one whenever its state changes.
2. If the plant does not reply, it is either absent or still holds a dead connection and therefore
   rejects this board's new ones. The board cannot distinguish the two, so after a timeout it must
   reopen its session; the plant accepts a new session.
3. If the plant's liveliness token is visible, the plant is only slow and there is no timeout. It
   may just have admitted this board, and would consider it dead if the session closed.
4. One plant answers all boards, often on the cores on which the last ones are still starting. The
   boards of a large robot therefore repeat their requests less often, and wait longer for a reply.

This module reads no clock. The caller supplies the time.
"""

from module_agent.firmware.config import BoardConfig
from protocol.process.exit_codes import rejection_code
from protocol.wire.enrolment import (
    EnrolmentReply,
    EnrolmentRequest,
    EnrolmentVerdict,
    decode_reply,
    encode_enrolment,
)
from protocol.wire.frames import VERSION

REPLY_TIMEOUT_S = 2.0
REPLY_TIMEOUT_S_MAX = 60.0
"""The reply timeout doubles up to this limit, because the plant may not have been started."""
HANDSHAKE_ROUND_TRIPS = 8
"""Added to the timeout: TCP, TLS, Zenoh's handshake and the first reply take six."""
PAUSE_S = 1.0
"""A longer gap between requests restarts the timeout: the process was busy or suspended."""
PROMPT_BOARDS_MAX = 12
"""Each further such number of boards adds `SPACING_S` and `REPLY_TIMEOUT_S` (rule 4)."""
SPACING_S, SPACING_S_MAX = 0.1, 0.7
"""The least time between repeated requests. It stays below `PAUSE_S`, so that they can time out."""


class FinishedError(Exception):
    """The board process must exit. Carries the exit code and a message for the user."""

    def __init__(self, code: int, message: str) -> None:
        super().__init__(message)
        self.code = code


class EnrolmentTimeoutError(Exception):
    """The plant has not replied in time. The caller must reopen the session."""


class EnrolmentClient:
    """The enrolment requests of one board, and their timeout."""

    def __init__(self, config: BoardConfig, *, rig: str, handshake_s: float = 0.0) -> None:
        """Extend the timeout by `handshake_s`, the time that the transport may take to connect."""
        self.config = config
        self.rig = rig
        self.former_run = 0
        """ID of the last run that this board took part in."""
        self.sees_plant = False
        """Whether the plant's liveliness token is visible in this session."""
        self.round_trip_s = 0.0
        """Round-trip time to the plant; 0 if unknown."""
        self._unanswered_since_s: float | None = None
        self._last_request_s = 0.0
        crowding = max(0.0, config.boards / PROMPT_BOARDS_MAX - 1.0)
        self._spacing_s = min(SPACING_S * crowding, SPACING_S_MAX)
        self._allowance_s = handshake_s + REPLY_TIMEOUT_S * crowding
        self._timeout_s = REPLY_TIMEOUT_S

    def may_repeat(self, now_s: float) -> bool:
        """Return whether a request may be sent although the board's state has not changed."""
        return now_s - self._last_request_s >= self._spacing_s

    def request(self, incarnation: int, *, boot: int, links_up: list[bool], now_s: float) -> bytes:
        """Return an encoded request. Raises `EnrolmentTimeoutError` after the reply timeout."""
        paused, self._last_request_s = now_s - self._last_request_s > PAUSE_S, now_s
        timeout_s = self._timeout_s + self._allowance_s + HANDSHAKE_ROUND_TRIPS * self.round_trip_s
        if self._unanswered_since_s is None or paused or self.sees_plant:
            self._unanswered_since_s = now_s
        elif now_s - self._unanswered_since_s > timeout_s:
            self._unanswered_since_s = None
            self._timeout_s = min(2.0 * self._timeout_s, REPLY_TIMEOUT_S_MAX)
            raise EnrolmentTimeoutError
        link = self.config.link
        request = EnrolmentRequest(
            version=VERSION,
            rig=self.rig,
            joint=self.config.joint,
            incarnation=incarnation,
            scenario_digest=self.config.scenario_digest,
            boot=boot,
            links_up=sum(up << n for n, up in enumerate(links_up)),
            former_run=self.former_run,
            mass_kg=link.mass_kg,
            length_m=link.length_m,
            com_m=link.com_m,
            inertia_kg_m2=link.inertia_kg_m2,
            features=self.config.wire_features,
        )
        return encode_enrolment(request)

    def handle_reply(self, payload: bytes) -> EnrolmentReply:
        """Decode a reply. Raises `ProtocolError`, or `FinishedError` if it is a rejection."""
        reply = decode_reply(payload)
        if reply.verdict != EnrolmentVerdict.ACCEPTED:
            raise FinishedError(rejection_code(reply.verdict), f"refused: {reply.reason}")
        self._unanswered_since_s, self._timeout_s = None, REPLY_TIMEOUT_S
        return reply
