"""Literal versions of the two passages of the paper from which decmesh departs."""

from decmesh import BoardConfig, Candidate, Round, ServoInput, Vote
from module_agent.firmware.control.servo import Servo


class AllEnabledFirst:
    """Max-consensus, except that every board is enabled throughout the first epoch."""

    def __init__(self, config: BoardConfig) -> None:
        self.board = config.index
        self.best = self.own = Candidate(0.0, self.board)

    def vote(self, now: Round) -> Vote:
        if now.number == 0:
            self.best = self.own = Candidate(now.urgency, self.board)
        self.best = max([self.best, *now.heard])
        return Vote(self.best, enabled=now.epoch == 0 or self.best == self.own)


class PdGravity:
    """The built-in servo, with a derivative term in its gravity compensation.

    The term has the servo's ratio K_d / K_p, as the paper specifies for all compensations.
    In `paper` the gravity gain is the gravity weight times K_p.
    """

    def __init__(self, config: BoardConfig) -> None:
        self.servo, gains = Servo(config), config.gains
        self.damping_nm_s_rad = gains.gravity_weight * gains.kd_nm_s_rad

    def torque_nm(self, seen: ServoInput) -> float:
        _mass_kg, x_m, y_m, x_m_s, y_m_s = seen.body.supported
        sway_rad_s = (y_m * x_m_s - x_m * y_m_s) / (x_m * x_m + y_m * y_m)
        return self.servo.torque_nm(seen) - self.damping_nm_s_rad * sway_rad_s
