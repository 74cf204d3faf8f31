"""Uses the Python API as a Jupyter kernel does: beside a second thread, which writes files."""

import json
import sys
import threading
from pathlib import Path

from laws import Log

import decmesh

TICKS, WRITTEN, LOCK, DONE = [], [], threading.Lock(), threading.Event()


class Collecting(Log):
    def torque_nm(self, seen):
        TICKS.append(seen.tick)
        return super().torque_nm(seen)


class Locking(Log):
    def torque_nm(self, seen):
        with LOCK:
            return super().torque_nm(seen)


def write_files():
    while not DONE.wait(0.2):
        WRITTEN.append(f"sample-{len(WRITTEN)}.txt")
        Path(WRITTEN[-1]).touch()


thread = threading.Thread(target=write_files, daemon=True)
thread.start()
keys = {"require": ["fell == 0"], "event": [{"at_s": 0.9, "do": "loss", "loss": 0.1}]}
statuses = [
    decmesh.run("robot.toml", set=keys | {"board.hip.controller": globals().get(law, law)}).status
    for law in sys.argv[1:]
]
DONE.set()
thread.join()
json.dump({"statuses": statuses, "ticks": len(TICKS), "written": WRITTEN}, sys.stdout)
