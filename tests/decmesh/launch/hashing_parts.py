"""A servo and an election rule whose results depend on every bit and type of their inputs."""

from time import sleep
from zlib import crc32

from module_agent.firmware.controller import Candidate, Vote


class _Hashing:
    def __init__(self, config, fail_after=10**9, failure="raise", board=-1):
        self.config, self.failure, self.digest = config, failure, 0
        self.calls_left = fail_after if board in (-1, config.index) else 10**9
        if self.calls_left < 0:
            raise ValueError("cannot be built")

    def fails(self, given):
        """Hash an input; raise, or return whether the result must be invalid."""
        self.digest = crc32(repr(given).encode(), self.digest)
        self.calls_left -= 1
        if self.calls_left >= 0:
            return False
        while self.failure == "hang":
            sleep(0.01)
        if self.failure == "invalid":
            return True
        raise {"raise": ValueError, "exit": SystemExit, "interrupt": KeyboardInterrupt}[
            self.failure
        ](self.digest)


class HashingServo(_Hashing):
    def torque_nm(self, seen):
        if self.fails(seen):
            return float("nan")
        gravity_nm = 9.81 * seen.body.supported.mass_kg * seen.body.supported.x_m
        return self.digest * 1e-10 - gravity_nm - 150.0 * seen.error_rad - 4.0 * seen.rate_rad_s


class HashingRule(_Hashing):
    def vote(self, now):
        if self.fails(now):
            return Vote(Candidate(-1.0, 0), enabled=True)
        digest = self.digest
        best = Candidate(digest * 1e-9, digest % self.config.boards)
        payload = tuple(-digest / 7**i for i in range(digest % 5))
        estimate = None if digest & 64 else digest / 3
        return Vote(best, bool(digest & 128), digest % 3 > 0, payload, estimate, (digest & 1) / 2)
