"""Machine-wide reservations of ports, which hold whether or not a process listens (S3).

Zenoh opens its own sockets, so a launcher cannot hold a port by binding it. It holds a lock with
the port's name instead. Every launcher sees that lock, whatever its user, runtime folder and
`TMPDIR`, and the kernel releases it when its holder exits, even after `kill -9`.

On Linux, the lock is a name in the abstract socket namespace. Like a port, it belongs to the
network namespace, so it also covers containers that share the host's network. Other systems lack
these names and lock an empty file in `/tmp`.

Programs other than decmesh ignore a reservation, so the caller must still check that the port is
free.
"""

import errno
import fcntl
import os
import socket
import sys
from collections.abc import Iterable
from contextlib import ExitStack, suppress
from pathlib import Path

HAS_ABSTRACT_SOCKETS = sys.platform == "linux"
LOCK_FOLDER = Path("/tmp")  # noqa: S108 - `TMPDIR` differs between users and between CI jobs
WILDCARDS = {"0.0.0.0": ("127.0.0.1",), "::": ("127.0.0.1", "::1")}  # noqa: S104 - not bound here
"""A listener on all interfaces also reserves the loopback addresses, which most robots use."""

SocketAddress = tuple[str, int]
"""A numeric IP address and a port."""


class PortTakenError(OSError):
    """A port is reserved or in use."""

    def __init__(self, ip: str, port: int) -> None:
        super().__init__(errno.EADDRINUSE, f"port {port} of {ip} is in use")
        self.port = port


def reserve(ports: Iterable[SocketAddress]) -> ExitStack:
    """Reserve all of the ports or none, until the returned context exits.

    Raises `PortTakenError`, or another `OSError` if the process has too many open files.
    """
    # Sorted, so that of two launchers with the same ports one gets them all.
    names = sorted({(each, port) for ip, port in ports for each in (ip, *WILDCARDS.get(ip, ()))})
    lock = _bind_name if HAS_ABSTRACT_SOCKETS else _lock_file
    with ExitStack() as stack:
        for ip, port in names:
            try:
                lock(f"decmesh-port-{ip}-{port}", stack)
            except OSError as error:
                if error.errno in (errno.EADDRINUSE, errno.EWOULDBLOCK):
                    raise PortTakenError(ip, port) from error
                if error.errno in (errno.EMFILE, errno.ENFILE):
                    raise
                # A sandbox that forbids the lock must not prevent the run. Rig files still apply.
        return stack.pop_all()


def _bind_name(name: str, stack: ExitStack) -> None:
    """Bind a socket that never listens, so it accepts no connection and no data."""
    stack.enter_context(socket.socket(socket.AF_UNIX)).bind(f"\0{name}")


def _lock_file(name: str, stack: ExitStack) -> None:
    """Lock a file. It is never deleted, because two launchers could then lock different files."""
    path, flags = LOCK_FOLDER / name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK
    with suppress(FileExistsError):
        created = os.open(path, flags | os.O_CREAT | os.O_EXCL, 0o444)
        try:
            os.fchmod(created, 0o444)  # Other users need to open it, whatever the umask.
        finally:
            os.close(created)
    descriptor = os.open(path, flags)
    stack.callback(os.close, descriptor)
    fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
