"""Control laws that move the trunk, on purpose or not. Their times hold for any tick."""

import itertools
import math
import os
import random


class Upright:
    def __init__(self, config, size=3.0, period_s=4.0):
        self.tick_s, self.size, self.period_s = config.tick_s, size, period_s
        self.random, self.state = random.Random(config.seed), 0.0

    def torque_nm(self, seen):
        load = seen.body.supported
        feedback_nm = 60 * seen.controlled.rad + 20 * seen.rate_rad_s
        extra_nm = self.extra_nm(seen, seen.tick * self.tick_s)
        return extra_nm - load.mass_kg * 9.81 * load.x_m - feedback_nm

    def extra_nm(self, _seen, time_s):
        return 60 * math.radians(self.size) * self.shape(time_s)


class Sine(Upright):
    def shape(self, time_s):
        return math.sin(2 * math.pi * time_s / self.period_s)


class LateSquare(Sine):
    def shape(self, time_s):
        return math.copysign(1.0, super().shape(time_s)) * (time_s > 10)


class Bow(Upright):
    def shape(self, time_s):
        return min(max(time_s - 12, 0) / self.period_s, 1)


class Creep(Upright):
    """Leans by 0.02° per second, for ever."""

    def extra_nm(self, _seen, time_s):
        return 60 * math.radians(0.02) * time_s


class SeededNoise(Upright):
    def extra_nm(self, _seen, _time_s):
        self.state += (self.random.gauss(0, 40) - self.state) * self.tick_s
        return self.state


class OtherOffset(Upright):
    """Its repeats agree with each other, but not with a run that had another `OFFSET_NM`."""

    def extra_nm(self, _seen, _time_s):
        return float(os.environ["OFFSET_NM"])


class WrongIntegrator(OtherOffset):
    def extra_nm(self, seen, time_s):
        self.state += seen.controlled.rad * self.tick_s
        return 10 * self.state + super().extra_nm(seen, time_s)


class NoisyWrongIntegrator(Upright):
    """Each start has other noise, as with an unseeded generator."""

    seeds = itertools.count()

    def __init__(self, config):
        super().__init__(config)
        self.random.seed(next(self.seeds))

    def extra_nm(self, seen, _time_s):
        self.state += seen.controlled.rad * self.tick_s
        return 10 * self.state + self.random.gauss(0.0, 5.0)


class LimitCycle(Upright):
    """Compensates a friction that does not exist."""

    def extra_nm(self, seen, _time_s):
        return self.size * math.tanh(seen.rate_rad_s / 0.02)


class CycleBesideSine(Sine):
    def extra_nm(self, seen, time_s):
        return 0.5 * super().extra_nm(seen, time_s) + 3 * math.tanh(seen.rate_rad_s / 0.02)


class Stairs(Sine):
    """Each step is a swing of the torque, as in a cycle, but it follows the clock."""

    def shape(self, time_s):
        return round(2 * super().shape(time_s)) / 2


class RelayOnSine(Sine):
    """A late relay. Its cycle locks to the sine, and pauses while the trunk moves fast."""

    def __init__(self, config):
        super().__init__(config, size=10.0, period_s=4.8)
        self.errors_rad = [0.0] * round(0.12 / self.tick_s)

    def extra_nm(self, seen, time_s):
        self.errors_rad.append(seen.controlled.rad - math.radians(self.size) * self.shape(time_s))
        return super().extra_nm(seen, time_s) - math.copysign(4.0, self.errors_rad.pop(0))


class LockedCycle(Upright):
    """Reverses a torque after every tenth election, so it forgets its initial state."""

    def __init__(self, config):
        super().__init__(config)
        self.epoch_ticks = config.election.period_rounds

    def extra_nm(self, seen, _time_s):
        return 3.0 if seen.tick // self.epoch_ticks % 20 < 10 else -3.0


class SampledCycle(Upright):
    """An outer loop with too much gain, whose cycle locks to its own sampling every 2 s."""

    def extra_nm(self, seen, _time_s):
        if seen.tick % round(2 / self.tick_s) == 0:
            self.state = min(max(-3 * seen.controlled.rad, -0.07), 0.07)
        return 60 * self.state


class RunawayBesideSine(Sine):
    def extra_nm(self, seen, time_s):
        self.state += 0.01 * seen.controlled.rad * self.tick_s
        return 60 * self.state + super().extra_nm(seen, time_s)
