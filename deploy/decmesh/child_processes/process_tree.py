"""The processes of a program that starts others, as `npm start` or a shell script does.

A process belongs to the tree if its parent does, or if it shares a session with a member. The
launcher's own session does not count; there, the root's process group takes its place. A daemon
that has left both its parent and its session has detached on purpose, and does not belong.

The system reuses process IDs. An ID therefore counts only while a known member holds it, and
`psutil` checks the start time of a process before it sends a signal.
"""

import os
import signal
import time
from collections.abc import Iterable, Iterator
from contextlib import suppress

import psutil

POLL_S = 0.005


class ProcessTree:
    """A child that leads a session or a process group, and the processes that it has started."""

    def __init__(self, pid: int) -> None:
        self._root = psutil.Process(pid)
        self._members = {self._root}
        self._holds_pid = True
        """Whether the root's ID is still reserved, which ends when its exit code is collected."""

    def note_exit(self) -> None:
        """Remember the remaining processes. Call it as soon as the root's exit is collected."""
        if self._holds_pid:
            self.update()
            self._holds_pid = False

    def update(self) -> None:
        """Find the current members."""
        by_leader = _processes_by_leader()
        pending = [process for process in self._members if process.is_running()]
        if self._holds_pid and (self._root.is_running() or not psutil.pid_exists(self._root.pid)):
            pending += _processes(by_leader.pop(self._root.pid, ()))
        members: set[psutil.Process] = set()
        while pending:
            if (process := pending.pop(0)) in members:
                continue
            family = [process]
            with suppress(psutil.Error):
                family += process.children(recursive=True)
            members.update(family)
            for member in family:
                pending += _processes(by_leader.pop(self._leader_to_follow(member.pid), ()))
        self._members = members

    def _leader_to_follow(self, pid: int) -> int | None:
        """Return the leader of a member, unless it has joined another group of the launcher's."""
        with suppress(OSError):
            leader = _leader(pid)
            if leader in (pid, self._root.pid) or os.getsid(pid) != os.getsid(0):
                return leader
        return None

    def kill(self) -> None:
        """Kill all members. They are stopped first, so that none can start another unseen."""
        stopped: set[psutil.Process] = set()
        try:
            self.update()
            while running := self._members - stopped:
                stopped |= running
                if not _send(signal.SIGSTOP, running):
                    break  # The processes of another user could start new ones for ever.
                self.update()
        finally:
            _send(signal.SIGKILL, stopped)

    def terminate(self) -> None:
        """Ask all members to exit."""
        self.update()
        _send(signal.SIGTERM, self._members)

    def wait(self, deadline_s: float) -> bool:
        """Wait for the known members until a monotonic deadline; return whether all exited."""
        while any(map(_is_alive, self._members)):
            if time.monotonic() >= deadline_s:
                return False
            time.sleep(POLL_S)
        return True


def _leader(pid: int) -> int:
    """Return the ID of a process's session, or of its group if that session is the launcher's."""
    session = os.getsid(pid)
    return os.getpgid(pid) if session == os.getsid(0) else session


def _processes_by_leader() -> dict[int | None, list[int]]:
    found: dict[int | None, list[int]] = {}
    for pid in psutil.pids():
        with suppress(OSError):
            found.setdefault(_leader(pid), []).append(pid)
    return found


def _processes(pids: Iterable[int]) -> Iterator[psutil.Process]:
    for pid in pids:
        with suppress(psutil.Error):
            yield psutil.Process(pid)


def _send(number: signal.Signals, processes: Iterable[psutil.Process]) -> bool:
    """Signal processes; return False if that was not permitted for all of them."""
    is_permitted = True
    for process in processes:
        try:
            process.send_signal(number)
        except psutil.NoSuchProcess:
            continue
        except psutil.AccessDenied:
            is_permitted = False
    return is_permitted


def _is_alive(process: psutil.Process) -> bool:
    """A zombie has closed its sockets and pipes only when its other threads have exited too."""
    try:
        is_zombie = process.status() == psutil.STATUS_ZOMBIE and process.num_threads() <= 1
        return process.is_running() and not is_zombie
    except psutil.Error:
        return False
