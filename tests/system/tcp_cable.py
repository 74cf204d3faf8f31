"""A TCP relay between two boards, which can delay their bytes or reject their connections."""

import socket
import time
from collections.abc import Callable
from contextlib import suppress
from queue import SimpleQueue
from threading import Thread
from typing import Self

FRONT, HIDDEN = "127.0.0.2", "127.0.0.1"
"""The hosts that the neighbours dial, and on which the board listens. `FRONT` needs Linux."""
READ_BYTES = 65536
InTransit = SimpleQueue[tuple[float, bytes] | None]
"""Bytes with the time of their delivery, and None at the end."""


class TcpCable:
    """Forwards a port of `FRONT` to `HIDDEN` until its context ends."""

    def __init__(self, port: int, *, is_up: bool = True) -> None:
        self.delay_s, self.is_up = 0.0, is_up
        self._port = port
        self._server = socket.create_server((FRONT, port))
        self._sockets: list[socket.socket] = []
        self._threads: list[Thread] = []
        self._acceptor = Thread(target=self._accept)

    def __enter__(self) -> Self:
        self._acceptor.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._server.shutdown(socket.SHUT_RDWR)
        self._acceptor.join()
        for end in self._sockets:
            with suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
        for thread in self._threads:
            thread.join()
        for end in (self._server, *self._sockets):
            end.close()

    def _accept(self) -> None:
        with suppress(OSError):  # The server is shut down.
            while True:
                near, _ = self._server.accept()
                if not (self.is_up and self._connect(near)):
                    near.close()

    def _connect(self, near: socket.socket) -> bool:
        try:
            far = socket.create_connection((HIDDEN, self._port))
        except OSError:
            return False
        self._sockets += near, far
        for source, sink in (near, far), (far, near):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            in_transit: InTransit = SimpleQueue()
            self._start(self._read, source, in_transit)
            self._start(self._write, sink, in_transit)
        return True

    def _start(self, function: Callable[..., None], *arguments: object) -> None:
        self._threads.append(Thread(target=function, args=arguments))
        self._threads[-1].start()

    def _read(self, source: socket.socket, in_transit: InTransit) -> None:
        with suppress(OSError):
            while data := source.recv(READ_BYTES):
                in_transit.put((time.monotonic() + self.delay_s, data))
        in_transit.put(None)

    def _write(self, sink: socket.socket, in_transit: InTransit) -> None:
        with suppress(OSError):
            while (item := in_transit.get()) is not None:
                due_s, data = item
                time.sleep(max(due_s - time.monotonic(), 0.0))
                sink.sendall(data)
            sink.shutdown(socket.SHUT_RDWR)
