"""Stable control laws for the hip, at a tick of 5 ms."""

import csv
import json
import logging
import math
import multiprocessing
import random
import shutil
import time
from contextlib import suppress
from pathlib import Path

import numpy as np

TICK_S = 0.005


class Upright:
    """A spring and a damper with gravity compensation."""

    kp_nm_rad, kd_nm_s_rad = 60.0, 20.0

    def __init__(self, config):
        pass

    def target_deg(self, _time_s):
        return 0.0

    def torque_nm(self, seen):
        load = seen.body.supported
        error_rad = seen.controlled.rad - math.radians(self.target_deg(seen.tick * TICK_S))
        feedback_nm = self.kp_nm_rad * error_rad + self.kd_nm_s_rad * seen.rate_rad_s
        return -(load.mass_kg * 9.81 * load.x_m + feedback_nm)


class Sine(Upright):
    """Follows a sine of 3° with a period of 4 s."""

    def target_deg(self, time_s):
        return 3 * math.sin(2 * math.pi * time_s / 4)


class Bow(Upright):
    """Bows by 5° between 12 s and 14 s, and stays there."""

    def target_deg(self, time_s):
        share = min(max(time_s - 12, 0) / 2, 1)
        return 5 * share * share * (3 - 2 * share)


class SeededNoise(Upright):
    """Models a noisy motor, with a generator of its own."""

    def __init__(self, _config):
        self.random = random.Random(7)

    def torque_nm(self, seen):
        return super().torque_nm(seen) + self.random.gauss(0, 4)


class UnseededNoise(Upright):
    """Models a noisy motor. No two runs are alike."""

    def torque_nm(self, seen):
        return super().torque_nm(seen) + random.gauss(0, 1)


class Integrator(Upright):
    """PID control with a limited integral."""

    def __init__(self, _config):
        self.integral_rad_s = 0.0

    def torque_nm(self, seen):
        integral = self.integral_rad_s + seen.controlled.rad * TICK_S
        self.integral_rad_s = min(max(integral, -0.1), 0.1)
        return super().torque_nm(seen) - 20 * self.integral_rad_s


FILTER = {"torque_nm": 0.0}


class ModuleState(Upright):
    """Smooths its torque with a low-pass filter, whose state is a global variable."""

    def torque_nm(self, seen):
        FILTER["torque_nm"] += 0.7 * (super().torque_nm(seen) - FILTER["torque_nm"])
        return FILTER["torque_nm"]


class Log(Upright):
    """Opens its log in the first tick, and keeps it open."""

    file = None

    def log_path(self):
        return Path("hip.csv")

    def torque_nm(self, seen):
        if self.file is None:
            self.file = self.log_path().open("w", buffering=1)
        print(seen.tick, seen.controlled.rad, sep=",", file=self.file)
        return super().torque_nm(seen)


class TimedLog(Log):
    def log_path(self):
        return Path(f"hip-{time.time_ns()}.csv")


class ParentLog(Log):
    def log_path(self):
        folder = Path("../logs")
        folder.mkdir(exist_ok=True)
        return folder / "hip.csv"


class RotatedLog(Log):
    """Keeps the logs of its previous run in a second folder."""

    home = Path()

    def log_path(self):
        shutil.rmtree(self.home / "old", ignore_errors=True)
        (self.home / "logs").rename(self.home / "old")
        (self.home / "logs").mkdir()
        return self.home / "logs/hip.csv"


class RotatedLogBesideCode(RotatedLog):
    home = Path(__file__).parent


def write_log(receiver, sender):
    sender.close()
    with Path("hip.csv").open("w") as log, suppress(EOFError):
        while True:
            print(receiver.recv(), file=log)


class ChildLog(Upright):
    """Sends its ticks to a process that saves them when the pipe closes."""

    sender = None

    def torque_nm(self, seen):
        if self.sender is None:
            receiver, self.sender = multiprocessing.Pipe(duplex=False)
            context = multiprocessing.get_context("fork")
            context.Process(target=write_log, args=(receiver, self.sender)).start()
        self.sender.send(seen.tick)
        return super().torque_nm(seen)


class AppendedLog(Upright):
    """Opens its log again for each line."""

    def torque_nm(self, seen):
        with Path("hip.csv").open("a") as file:
            print(seen.tick, seen.controlled.rad, sep=",", file=file)
        return super().torque_nm(seen)


class Logging(Upright):
    """Logs with the standard library."""

    def __init__(self, _config):
        self.logger = logging.getLogger("hip")
        self.logger.setLevel(logging.INFO)
        self.logger.propagate = False
        if not self.logger.handlers:
            self.logger.addHandler(logging.FileHandler("hip.log", delay=True))

    def torque_nm(self, seen):
        self.logger.info("%d,%g", seen.tick, seen.controlled.rad)
        return super().torque_nm(seen)


class GainsFile(Upright):
    """Reads its gains from the working folder."""

    def __init__(self, _config):
        gains = json.loads(Path("gains.json").read_text())
        self.kp_nm_rad, self.kd_nm_s_rad = gains["kp_nm_rad"], gains["kd_nm_s_rad"]


class SearchedGains(Log):
    """Searches the whole workspace for the result of a tuning."""

    def __init__(self, _config):
        (path,) = Path("..").rglob("best.json")
        gains = json.loads(path.read_text())
        self.kp_nm_rad, self.kd_nm_s_rad = gains["kp_nm_rad"], gains["kd_nm_s_rad"]


class SavedGains(Upright):
    """Adapts its stiffness, and saves it twice a second. The next run starts from there."""

    def __init__(self, _config):
        self.gains = {"trained_ticks": 0} | json.loads(Path("gains.json").read_text())
        self.kp_nm_rad = self.gains["kp_nm_rad"]

    def torque_nm(self, seen):
        self.kp_nm_rad = min(self.kp_nm_rad + 50 * abs(seen.controlled.rad) * TICK_S, 90)
        self.gains["trained_ticks"] += 1
        if self.gains["trained_ticks"] % 100 == 0:
            Path("gains.json").write_text(json.dumps(self.gains | {"kp_nm_rad": self.kp_nm_rad}))
        return super().torque_nm(seen)


class ParentTable(Upright):
    """Interpolates a trajectory from a table outside the working folder."""

    def __init__(self, _config):
        with Path("../data/trajectory.csv").open() as file:
            rows = list(csv.DictReader(file))
        self.times_s = np.array([float(row["time_s"]) for row in rows])
        self.angles_deg = np.array([float(row["angle_deg"]) for row in rows])

    def target_deg(self, time_s):
        return float(np.interp(time_s, self.times_s, self.angles_deg))
