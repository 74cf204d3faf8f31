"""LCM: UDP multicast on this machine, a channel for each directed pair of roles."""

from collections import deque

import lcm

from tests.bench.job import JobSetup, partners


class Lcm:
    """A single-threaded endpoint that handles messages until the requested frame has arrived."""

    def __init__(self, setup: JobSetup, role: int) -> None:
        self._lcm = lcm.LCM(f"udpm://239.255.76.67:{setup.port}?ttl=0")
        self._received: dict[int, deque[bytes]] = {}
        others = partners(role, setup.boards)
        self._channels = {other: f"{role}-{other}" for other in others}
        for other in others:
            received = self._received[other] = deque()
            self._lcm.subscribe(
                f"{other}-{role}", lambda _, frame, queue=received: queue.append(frame)
            )

    def put(self, receiver: int, frame: bytes) -> None:
        """Send a frame."""
        self._lcm.publish(self._channels[receiver], frame)

    def get(self, sender: int) -> bytes:
        """Wait for a frame."""
        received = self._received[sender]
        while not received:
            self._lcm.handle()
        return received.popleft()

    def close(self) -> None:
        """Do nothing; process exit closes the socket."""


open_endpoint = Lcm
