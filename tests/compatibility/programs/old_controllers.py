"""A servo and an election rule that use the interface of release 02fa7b8."""

from module_agent.config import BoardConfig, Controls
from module_agent.controller import Candidate, Round, Seen, Vote


class Spring:
    def __init__(self, config: BoardConfig):
        assert config.top
        assert config.controls is Controls.LINK_ORIENTATION

    def torque_nm(self, seen: Seen):
        return -200.0 * seen.observation.imu_rad - 5.0 * seen.observation.joint_rad_s


class RoundRobin:
    def __init__(self, config: BoardConfig):
        self.config = config

    def vote(self, now: Round):
        winner = now.tick // self.config.election.period_ticks % self.config.boards
        return Vote(Candidate(0.0, winner), enabled=winner == self.config.index)
