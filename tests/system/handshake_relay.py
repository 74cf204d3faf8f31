"""A UDP relay that loses exactly the packets that would free Zenoh's QUIC listener."""

import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from selectors import EVENT_READ, DefaultSelector
from threading import Event, Thread

from module_agent.process.dialler import PROBE

Address = tuple[str, int]
DATAGRAM_BYTES_MAX = 65536


class HandshakeRelay:
    """Forwards each client's first packet, and its later ones only once the server has replied.

    The server therefore never learns that a client has abandoned a queued attempt. Its replies to
    the very first attempt are lost, which leaves one handshake half-open.
    """

    def __init__(self, front: Address, server: Address, stack: ExitStack) -> None:
        self._server, self._stack = server, stack
        self._selector = stack.enter_context(DefaultSelector())
        self._front = self._open_socket(None)
        self._front.bind(front)
        self._upstream: dict[Address, socket.socket] = {}
        self._answered: set[Address] = set()
        self._half_open: Address | None = None

    def forward(self, stop: Event) -> None:
        while not stop.is_set():
            for key, _ in self._selector.select(0.1):
                with suppress(ConnectionError):
                    if key.data is None:
                        self._from_client(*self._front.recvfrom(DATAGRAM_BYTES_MAX))
                    else:
                        self._to_client(self._upstream[key.data].recv(DATAGRAM_BYTES_MAX), key.data)

    def _from_client(self, packet: bytes, client: Address) -> None:
        is_first = client not in self._upstream
        if is_first:
            self._upstream[client] = self._open_socket(client)
        if self._half_open is None and packet != PROBE:
            self._half_open = client
        if is_first or packet == PROBE or client in self._answered:
            self._upstream[client].sendto(packet, self._server)

    def _to_client(self, packet: bytes, client: Address) -> None:
        if client != self._half_open:
            self._answered.add(client)
            self._front.sendto(packet, client)

    def _open_socket(self, client: Address | None) -> socket.socket:
        udp = self._stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        self._selector.register(udp, EVENT_READ, client)
        return udp


@contextmanager
def relayed(front: Address, server: Address) -> Iterator[None]:
    """Run the relay on a thread."""
    stop = Event()
    with ExitStack() as stack:
        thread = Thread(target=HandshakeRelay(front, server, stack).forward, args=[stop])
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()
