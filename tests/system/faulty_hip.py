"""The starter board with an error in its frames: `python faulty_hip.py BOARD.json ERROR[@TICK]`.

By default, errors begin in `FIRST_TICK`, by which the native loops are running.
"""

import os
import sys
import time

from deploy.boards import hip_board
from deploy.boards.hip_board import LinkFrame, TorqueFrame

FIRST_TICK = 30
SLOW_S = 4.5
"""Longer than the plant takes to confirm a rejection."""
CHANGES = {
    "bool": (TorqueFrame, {"enabled": True}),
    "size": (TorqueFrame, {"links": [[0.0] * 50]}),
    "run": (TorqueFrame, {"run_id": 7}),
    "sign": (LinkFrame, {"urgency": -0.5}),
    "incarnation": (LinkFrame, {"incarnation": 7}),
}


def main():
    error, _, tick = sys.argv.pop().partition("@")
    first_tick = int(tick or FIRST_TICK)
    encode, step = hip_board.encode, hip_board.Node.step_if_ready
    kind, changes = CHANGES.get(error, (None, {}))

    def faulty_encode(frame):
        is_faulty = type(frame) is kind and frame.tick >= first_tick
        return encode(frame._replace(**changes) if is_faulty else frame)

    def slow_step(node):
        is_first_tick = node.pending is not None and node.pending.tick == first_tick
        if is_first_tick and error == "exit":
            os._exit(1)
        if is_first_tick and is_due:
            is_due.clear()
            node.to_plant.put(b"stray bytes")
            node.to_knee.put(b"stray bytes")
            time.sleep(SLOW_S)
        step(node)

    is_due = [True] if error == "stray" else []
    hip_board.encode, hip_board.Node.step_if_ready = faulty_encode, slow_step
    hip_board.main()


if __name__ == "__main__":
    main()
