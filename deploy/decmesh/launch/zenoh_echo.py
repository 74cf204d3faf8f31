"""`python -m decmesh.launch.zenoh_echo HOST PORT`: a loopback test between two Zenoh sessions.

`decmesh doctor` runs it as a separate process, which can be killed if Zenoh hangs.
"""

import json
import sys
import time
from queue import Empty, SimpleQueue

import zenoh

from module_agent.process.network import is_up, publisher
from protocol.process.exit_codes import ExitCode
from protocol.wire import keys
from protocol.wire.wiring import Rig, board_session, plant_session, set_runtime_threads

JOINT = "echo"
TIMEOUT_S = 5.0


def main(host: str, port: int) -> int:
    """Send one frame from a plant session to a board session and print its latency in ms."""
    set_runtime_threads()
    rig = Rig("doctor", host, port, 1)
    configs = [
        zenoh.Config.from_json5(json.dumps(c))
        for c in (plant_session(rig), board_session(rig, 0, ()))
    ]
    received: SimpleQueue[zenoh.Sample] = SimpleQueue()
    deadline = time.monotonic() + TIMEOUT_S
    with zenoh.open(configs[0]) as plant, zenoh.open(configs[1]) as board:
        key = keys.observation(rig.name, JOINT)
        _subscriber = board.declare_subscriber(
            key, zenoh.handlers.Callback(received.put, indirect=False)
        )
        sender = publisher(plant, key)
        while not is_up(sender):
            if time.monotonic() > deadline:
                print(f"two local sessions did not connect within {TIMEOUT_S:g} s")
                return ExitCode.NO_NETWORK
            time.sleep(0.001)
        sent_ns = time.monotonic_ns()
        sender.put(b"are you there?")
        try:
            received.get(timeout=TIMEOUT_S)
        except Empty:
            print(f"a message did not arrive within {TIMEOUT_S:g} s")
            return ExitCode.NO_NETWORK
        print(f"{(time.monotonic_ns() - sent_ns) / 1e6:.2f}")
    return ExitCode.OK


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], int(sys.argv[2])))
