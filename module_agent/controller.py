"""Import path of release 02fa7b8. New controllers import these types from `decmesh`."""

from module_agent.firmware.controller import Candidate, Controller, ElectionRule, Round, Vote
from module_agent.firmware.controller import ServoInput as Seen

__all__ = ["Candidate", "Controller", "ElectionRule", "Round", "Seen", "Vote"]
