"""Unix sockets, one per pair of roles: the minimum cost of passing frames through the kernel."""

import socket
import time

from tests.bench.job import FRAME_BYTES, POLL_INTERVAL_S, JobSetup, partners


class UnixSockets:
    """`SOCK_SEQPACKET` sockets, which preserve frame boundaries."""

    def __init__(self, setup: JobSetup, role: int) -> None:
        listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        listener.bind(str(setup.folder / f"socket-{role}"))
        listener.listen()
        self._links: dict[int, socket.socket] = {}
        others = partners(role, setup.boards)
        for other in (other for other in others if other < role):
            self._links[other] = _dial(setup, other)
            self._links[other].send(bytes([role]))
        for _ in (other for other in others if other > role):
            link, _address = listener.accept()
            self._links[link.recv(1)[0]] = link
        listener.close()

    def put(self, receiver: int, frame: bytes) -> None:
        """Send a frame."""
        self._links[receiver].send(frame)

    def get(self, sender: int) -> bytes:
        """Wait for a frame."""
        return self._links[sender].recv(FRAME_BYTES)

    def close(self) -> None:
        """Close every link."""
        for link in self._links.values():
            link.close()


def _dial(setup: JobSetup, other: int) -> socket.socket:
    link = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    while True:
        try:
            link.connect(str(setup.folder / f"socket-{other}"))
        except FileNotFoundError, ConnectionRefusedError:
            time.sleep(POLL_INTERVAL_S)
        else:
            return link


open_endpoint = UnixSockets
