"""Import path of release 02fa7b8. New controllers import `BoardConfig` from `decmesh`."""

from module_agent.firmware.config import BoardConfig, ElectionConfig, Source
from protocol.robot.hardware import ServoGains
from protocol.robot.scenario import Controls

__all__ = ["BoardConfig", "Controls", "ElectionConfig", "ServoGains", "Source"]
