"""The lines of JSON that a board exchanges with a JSON program.

They are a public format, which `deploy/docs/reference/custom-code.md` specifies. Each field is
therefore listed here, so that a change of the firmware's types cannot change it. Fields may be
added, but never renamed or removed. A float has its shortest form that round-trips, and a
non-finite one is `null`.
"""

from collections.abc import Mapping
from typing import Annotated, Any

from msgspec import Meta, Struct

from module_agent.custom.validation import PAYLOAD_MAX
from module_agent.firmware.config import BoardConfig
from module_agent.firmware.control.gains import effective_gains
from module_agent.firmware.controller import Candidate, Round, ServoInput, Vote
from module_agent.firmware.election.protocols import NodeConfig
from module_agent.firmware.sensing.body_view import AngleAndRate
from protocol.wire.frames import MAGNITUDE_MAX

Message = dict[str, Any]


class Reply(Struct, forbid_unknown_fields=True, kw_only=True):
    """The fields that any reply may have."""

    signals: dict[str, Any] | None = None
    """`record` checks the values, because its error names the signal."""


class StartReply(Reply):
    """The reply to `start`."""


class TickReply(Reply):
    """The reply to `tick`."""

    torque_nm: float


class Best(Struct, forbid_unknown_fields=True):
    """The candidate of a vote."""

    urgency: Annotated[float, Meta(ge=0.0, le=MAGNITUDE_MAX)]
    board: Annotated[float, Meta(ge=0, multiple_of=1)]
    """Some languages write every number with a decimal point."""


class RoundReply(Reply):
    """The reply to `round`."""

    best: Best
    enabled: bool
    silent: bool = False
    payload: Annotated[tuple[float, ...], Meta(max_length=PAYLOAD_MAX)] = ()
    estimate: float | None = None
    tolerance: Annotated[float, Meta(ge=0.0)] = 0.0

    @property
    def vote(self) -> Vote:
        """The vote that the reply stands for."""
        best = Candidate(self.best.urgency, int(self.best.board))
        return Vote(
            best, self.enabled, not self.silent, self.payload, self.estimate, self.tolerance
        )


EXAMPLES: dict[type, str] = {
    StartReply: "{}",
    TickReply: '{"torque_nm": 1.5}',
    RoundReply: '{"best": {"urgency": 0.1, "board": 0}, "enabled": false}',
}
"""A valid reply of each kind, for error messages."""


def start_message(
    config: BoardConfig | NodeConfig, role: str, params: Mapping[str, Any]
) -> Message:
    """Return the first message. A graph without a body has no joints, ticks or motors."""
    board = config if isinstance(config, BoardConfig) else None
    return {
        "type": "start",
        "role": role,
        "board": config.index,
        "boards": config.boards,
        "socket_count": config.socket_count,
        "neighbours": config.neighbours,
        "seed": config.seed,
        "joint": board and board.joint,
        "tick_s": board and board.tick_s,
        "torque_limit_nm": board and board.gains.torque_limit_nm,
        "params": params,
    }


def tick_message(config: BoardConfig, seen: ServoInput) -> Message:
    """Return the request for a torque."""
    load, readings = seen.body.supported, seen.observation.readings
    gains = effective_gains(config, load)
    return {
        "type": "tick",
        "tick": seen.tick,
        "enabled": bool(seen.enabled),
        "state": seen.state.name.lower(),
        "reference_rad": seen.reference_rad,
        "error_rad": seen.error_rad,
        "rate_rad_s": seen.rate_rad_s,
        "controlled": _angle(seen.controlled),
        "joint": _angle(seen.body.joint),
        "segment": _angle(seen.body.link),
        "supported": {
            "mass_kg": load.mass_kg,
            "x_m": load.x_m,
            "y_m": load.y_m,
            "x_m_s": load.x_m_s,
            "y_m_s": load.y_m_s,
        },
        "gains": {
            "kp_nm_rad": gains.kp_nm_rad,
            "kd_nm_s_rad": gains.kd_nm_s_rad,
            "ki_nm_rad_s": gains.ki_nm_rad_s,
            "gravity_nm_rad": gains.gravity_nm_rad,
        },
        "readings": {
            "joint_rad": readings.joint_rad,
            "joint_rad_s": readings.joint_rad_s,
            "joint_torque_nm": readings.joint_torque_nm,
            "imu_rad": readings.imu_rad,
            "imu_rad_s": readings.imu_rad_s,
            "imu_across_m_s2": readings.imu_across_m_s2,
            "imu_along_m_s2": readings.imu_along_m_s2,
            "imu_roll_rad": seen.observation.imu_roll_rad,
            "imu_roll_rad_s": seen.observation.imu_roll_rad_s,
            "foot_force_n": readings.foot_force_n,
            "foot_cop_m": readings.foot_cop_m,
        },
    }


def round_message(now: Round) -> Message:
    """Return the request for a vote."""
    return {
        "type": "round",
        "tick": now.tick,
        "epoch": now.epoch,
        "round": now.number,
        "last": bool(now.last),
        "urgency": now.urgency,
        "enabled": bool(now.enabled),
        "complete": bool(now.complete),
        "votes": [
            {
                "sender": sender,
                "best": {"urgency": best.urgency, "board": best.board},
                "payload": payload,
            }
            for sender, best, payload in now.messages
        ],
    }


def _angle(angle: AngleAndRate) -> Message:
    return {"rad": angle.rad, "rad_s": angle.rad_s}
