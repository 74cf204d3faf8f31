"""A port has one holder on the machine, with either kind of lock (S3)."""

import errno
import os
import socket
import subprocess
import sys

import pytest

from decmesh.launch import reservations
from decmesh.launch.reservations import PortTakenError, reserve

IP = f"127.86.{os.getpid() // 256 % 256}.{os.getpid() % 256}"
"""Only a name here, so that other test processes never ask for the same ports."""
HOLDER = """
import pathlib, sys
from decmesh.launch import reservations
reservations.HAS_ABSTRACT_SOCKETS = sys.argv[1] == "True"
reservations.LOCK_FOLDER = pathlib.Path(sys.argv[2])
with reservations.reserve([(sys.argv[3], 2000)]):
    print(flush=True)
    input()
"""


@pytest.fixture(autouse=True, params=["sockets", "files"])
def _each_lock(request, tmp_path, monkeypatch):
    if request.param == "files":
        monkeypatch.setattr(reservations, "HAS_ABSTRACT_SOCKETS", False)
    monkeypatch.setattr(reservations, "LOCK_FOLDER", tmp_path)


def is_taken(ip, port):
    try:
        reserve([(ip, port)]).close()
    except PortTakenError:
        return True
    return False


def test_a_port_is_held_on_its_address_until_the_exit():
    with reserve([(IP, 2000), (IP, 2000)]):
        assert is_taken(IP, 2000)
        assert not is_taken(IP, 2001)
        assert not is_taken(IP.replace("127.86", "127.87"), 2000)
    assert not is_taken(IP, 2000)


def test_a_failed_reservation_keeps_no_port():
    with reserve([(IP, 2001)]):
        with pytest.raises(PortTakenError) as taken:
            reserve([(IP, 2000), (IP, 2001)])
        assert taken.value.port == 2001
        assert not is_taken(IP, 2000)


def test_a_reserved_port_can_be_opened_and_a_wildcard_covers_loopback():
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
    with reserve([("0.0.0.0", port)]):  # noqa: S104 - not bound
        assert is_taken("127.0.0.1", port)
        socket.create_server(("127.0.0.1", port)).close()


def test_other_users_can_open_a_lock_file_whatever_the_umask(tmp_path):
    umask = os.umask(0o077)
    try:
        reserve([(IP, 2000)]).close()
    finally:
        os.umask(umask)
    modes = [file.stat().st_mode & 0o777 for file in tmp_path.iterdir()]
    assert modes == ([] if reservations.HAS_ABSTRACT_SOCKETS else [0o444])


def test_a_forbidden_lock_does_not_prevent_a_run(monkeypatch):
    def forbidden(*_):
        raise PermissionError(errno.EACCES, "Permission denied")

    monkeypatch.setattr(reservations, "_bind_name", forbidden)
    monkeypatch.setattr(reservations, "_lock_file", forbidden)
    assert not is_taken(IP, 2000)


@pytest.mark.slow
def test_a_killed_holder_frees_its_port(tmp_path):
    command = [sys.executable, "-c", HOLDER, str(reservations.HAS_ABSTRACT_SOCKETS), tmp_path, IP]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout.readline()
        assert is_taken(IP, 2000)
        holder.kill()
    assert not is_taken(IP, 2000)
