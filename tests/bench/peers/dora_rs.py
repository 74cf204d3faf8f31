"""dora-rs: every role is a node of a dataflow, started and connected by `dora run`."""

from collections import deque

import dora
import pyarrow as pa

from tests.bench.job import JobSetup, partners


class Dora:
    """A single-threaded node that reads events until the requested frame has arrived."""

    def __init__(self, setup: JobSetup, role: int) -> None:
        self._node = dora.Node()
        self._received: dict[str, deque[bytes]] = {
            f"from_{other}": deque() for other in partners(role, setup.boards)
        }

    def put(self, receiver: int, frame: bytes) -> None:
        """Send an output."""
        self._node.send_output(f"to_{receiver}", pa.array(memoryview(frame), pa.uint8()))

    def get(self, sender: int) -> bytes:
        """Wait for an input."""
        received = self._received[f"from_{sender}"]
        while not received:
            event = self._node.next()
            if event is None:
                raise EOFError("the dataflow is over")
            if event["type"] == "INPUT":
                self._received[event["id"]].append(event["value"].to_numpy().tobytes())
        return received.popleft()

    def close(self) -> None:
        """Do nothing; process exit closes the node."""


open_endpoint = Dora
