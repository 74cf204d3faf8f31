"""The port of `--gdb` serves only the user who started the run."""

import os
import socket
import sys
from types import SimpleNamespace

import pytest

from module_agent.process import gdb_connection
from module_agent.process.gdb_connection import GdbConnection

needs_linux = pytest.mark.skipif(sys.platform != "linux", reason="it names a socket's owner")
NOBODY = 65534


def is_served(client):
    with client, socket.create_server(("127.0.0.1", 0)) as listener:
        client.connect(listener.getsockname())
        client.sendall(b"+")
        connection = GdbConnection.accept(listener)
        if connection is not None:
            connection.close()
        return connection is not None


def socket_of_another_user(monkeypatch):
    """Root can create one. Any other user poses as a different owner of the server."""
    if (user := os.geteuid()) != 0:
        monkeypatch.setattr(os, "geteuid", lambda: user + 1)
        return socket.socket(), user
    os.seteuid(NOBODY)
    try:
        return socket.socket(), NOBODY
    finally:
        os.seteuid(0)


def test_the_same_user_is_served():
    assert is_served(socket.socket())


@needs_linux
def test_another_user_is_rejected(monkeypatch):
    monkeypatch.delenv("SUDO_UID", raising=False)
    assert not is_served(socket_of_another_user(monkeypatch)[0])


@needs_linux
def test_the_user_who_called_sudo_is_served(monkeypatch):
    client, user = socket_of_another_user(monkeypatch)
    monkeypatch.setenv("SUDO_UID", str(user))
    assert is_served(client)


@pytest.mark.slow
def test_other_systems_serve_only_the_processes_of_the_same_user(monkeypatch):
    user = os.geteuid()
    monkeypatch.setattr(gdb_connection, "sys", SimpleNamespace(platform="darwin"))
    monkeypatch.delenv("SUDO_UID", raising=False)
    own_process = [gdb_connection.psutil.Process()]
    monkeypatch.setattr(gdb_connection.psutil, "process_iter", lambda: own_process)
    assert is_served(socket.socket())
    monkeypatch.setattr(os, "geteuid", lambda: user + 1)
    assert not is_served(socket.socket())
    monkeypatch.setenv("SUDO_UID", str(user))
    assert is_served(socket.socket())
    own_process.clear()
    assert not is_served(socket.socket())
