"""Custom code whose signals follow from a script, so that a test can predict them."""

from array import array
from random import Random

import decmesh

NAMES = [f"{'s' * 30}{number:02}" for number in range(32)]


def calls(seed, tick):
    """Return the names and values of a tick. Some names are rare, and some ticks have none."""
    random = Random(f"{seed} {tick}")
    return [
        (name, random.gauss(0, 1))
        for i, name in enumerate(NAMES)
        if random.random() < 0.5 / (1 + i)
    ]


class Law:
    def __init__(self, _config, seed=None, script=""):
        self.seed, self.script = seed, script

    def torque_nm(self, seen):
        for name, value in () if self.seed is None else calls(self.seed, seen.tick):
            decmesh.record(name, value)
        for line in self.script.split(";") if self.script else ():
            tick, name, value = line.split(",")
            if int(tick) == seen.tick:
                decmesh.record(name, float(value))
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + 60 * seen.error_rad + 20 * seen.rate_rad_s)


class ArrayLaw(Law):
    def torque_nm(self, seen):
        decmesh.record("tick", array("i", [seen.tick]))
        return array("d", [super().torque_nm(seen)])


class Rule:
    def __init__(self, config):
        self.board = config.index
        decmesh.record("board", config.index)

    def vote(self, now):
        if now.number == 0:
            self.best = decmesh.Candidate(now.urgency, self.board)
        self.best = max([self.best, *now.heard])
        decmesh.record("epoch", now.epoch)
        return decmesh.Vote(self.best, self.best.board == self.board)
