"""This Python has the private names of `multiprocessing`, and their absence is harmless."""

from multiprocessing import Process, current_process, forkserver, spawn, util

from protocol.process.multiprocessing_internals import (
    forget_fork_server,
    inherited_settings,
    interpreter_flags,
)


def test_a_new_process_inherits_the_settings(monkeypatch):
    monkeypatch.setitem(inherited_settings(), "added", 7)
    assert Process()._config["added"] == 7


def test_flags_are_added_only_in_the_context():
    with interpreter_flags("-Xadded"):
        assert "-Xadded" in spawn.get_command_line()
    assert "-Xadded" not in spawn.get_command_line()


def test_the_fork_server_is_forgotten(monkeypatch):
    monkeypatch.setattr(forkserver._forkserver, "_forkserver_pid", 12345)
    forget_fork_server()
    assert forkserver._forkserver._forkserver_pid is None


def test_absent_names_are_skipped(monkeypatch):
    with monkeypatch.context() as patch:
        patch.delattr(current_process(), "_config")
        patch.delattr(util, "_args_from_interpreter_flags")
        patch.delattr(forkserver, "_forkserver")
        forget_fork_server()
        assert inherited_settings() == {}
        with interpreter_flags("-Xadded"):
            assert not hasattr(util, "_args_from_interpreter_flags")
