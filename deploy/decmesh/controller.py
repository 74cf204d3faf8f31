"""The interface of custom servos and election rules. It imports only the packages of a board."""

from module_agent.custom.signals import record
from module_agent.firmware.config import BoardConfig
from module_agent.firmware.controller import (
    Candidate,
    Controller,
    ElectionRule,
    Message,
    Round,
    ServoInput,
    Vote,
)
from protocol.robot.scenario import Controls
from protocol.robot.states import State

__all__ = [
    "BoardConfig",
    "Candidate",
    "Controller",
    "Controls",
    "ElectionRule",
    "Message",
    "Round",
    "ServoInput",
    "State",
    "Vote",
    "record",
]
