"""The packets of GDB's remote serial protocol on a TCP connection."""

import os
import re
import select
import socket
import sys
from contextlib import suppress
from pathlib import Path
from typing import Self

lazy import psutil

from module_agent.mcu.gdb_stub import PACKET_BYTES_MAX

GREETING_TIMEOUT_S = 2.0
INTERRUPT = b"\x03"
_PACKET = re.compile(rb"\$([^$#]*)#(..)", re.DOTALL)


class GdbConnection:
    """A connection to GDB. Its methods raise OSError once GDB is gone."""

    def __init__(self, peer: socket.socket) -> None:
        self._peer = peer
        self._received = b""

    @classmethod
    def accept(cls, listener: socket.socket) -> Self | None:
        """Wait for a connection. Close it and return None unless it begins as GDB's does.

        A port scan therefore releases no chip, and neither a web page nor another user can send
        commands.
        """
        peer, _ = listener.accept()
        with suppress(OSError):
            peer.settimeout(GREETING_TIMEOUT_S)
            if _is_own(peer) and peer.recv(1, socket.MSG_PEEK) in (b"+", b"$", INTERRUPT):
                peer.settimeout(None)
                peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                return cls(peer)
        peer.close()
        return None

    def receive(self) -> str:
        """Wait for the next valid packet and acknowledge it."""
        while True:
            while (packet := _PACKET.search(self._received)) is None:
                self._read()
            self._received = self._received[packet.end() :]
            if packet[2].lower() == _checksum(packet[1]):
                self._peer.sendall(b"+")
                return packet[1].decode("ascii", "replace")
            self._peer.sendall(b"-")

    def send(self, text: str) -> None:
        """Send a packet. TCP is reliable, so its acknowledgement is not awaited."""
        content = text.encode()
        self._peer.sendall(b"$%b#%b" % (content, _checksum(content)))

    def interrupted(self) -> bool:
        """Return, without waiting, whether the user has pressed Ctrl-C in GDB."""
        if is_readable(self._peer):
            self._read()
        received, self._received = self._received, b""
        return INTERRUPT in received

    def close(self) -> None:
        """Close the connection."""
        self._peer.close()

    def _read(self) -> None:
        content = self._peer.recv(PACKET_BYTES_MAX)
        if not content:
            raise ConnectionResetError
        self._received = self._received[-2 * PACKET_BYTES_MAX :] + content


def is_readable(endpoint: socket.socket) -> bool:
    """Return whether a socket has data or a connection waiting."""
    poller = select.poll()  # `select` fails on descriptors above 1023.
    poller.register(endpoint, select.POLLIN)
    return bool(poller.poll(0))


def _is_own(peer: socket.socket) -> bool:
    """Return whether the other end belongs to this user, or on Linux to root."""
    users = {str(os.geteuid()), os.environ.get("SUDO_UID")}
    if sys.platform != "linux":
        return _is_in_a_process_of(users, peer)
    ends = [
        f"{int.from_bytes(socket.inet_aton(host), sys.byteorder):08X}:{port:04X}"
        for host, port in (peer.getpeername(), peer.getsockname())
    ]
    for table in filter(Path.exists, map(Path, ("/proc/net/tcp", "/proc/net/tcp6"))):
        for row in map(str.split, table.read_text().splitlines()[1:]):
            # An IPv6 socket has the address at its end. A closed socket has no inode.
            if all(map(str.endswith, row[1:3], ends)) and row[9] != "0":
                return row[7] in {"0", *users}
    return False


def _is_in_a_process_of(users: set[str | None], peer: socket.socket) -> bool:
    """Search the sockets of some users' processes. On macOS, only root can list all sockets."""
    ends = peer.getpeername(), peer.getsockname()
    for process in psutil.process_iter():
        with suppress(psutil.Error):
            if str(process.uids().effective) in users and any(
                (each.laddr, each.raddr) == ends for each in process.net_connections("tcp4")
            ):
                return True
    return False


def _checksum(content: bytes) -> bytes:
    return b"%02x" % (sum(content) % 256)
