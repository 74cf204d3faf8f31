"""`decmesh live --keep-running` shows one plant after another at one URL."""

import os
import shlex
import signal
import subprocess
from contextlib import contextmanager
from types import SimpleNamespace

import pytest

from decmesh.launch import rigs
from decmesh.launch.folders import CLAIM
from decmesh.launch.processes import SPOOL
from decmesh.live.lifecycle import WRITING, _show_result
from decmesh.recording.files import MCAP
from decmesh.scenario.load import load
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.decmesh.live.pages import NEEDS_BROWSER, Page
from tests.ports import in_rig_folder_only
from tests.system.background import start_decmesh
from tests.system.rig import eventually, has_ticks

UNUSED_PID = 2**31 - 1


def notice(folder, pid, next_robots=()):
    server, robots = SimpleNamespace(), SimpleNamespace(unseen=lambda: next_robots)
    (folder / CLAIM).touch()
    _show_result(server, {"run": str(folder), "pid": pid}, robots)
    return server.page_source.message


def test_the_recording_of_a_killed_plant_is_not_awaited(tmp_path):
    (tmp_path / SPOOL).touch()
    assert notice(tmp_path, UNUSED_PID).endswith("No recording was written.")


def test_the_next_plant_ends_the_wait_for_a_recording(tmp_path):
    assert notice(tmp_path, os.getpid(), [{}]) == WRITING


def test_an_unreadable_recording_is_reported_in_the_page(tmp_path):
    (tmp_path / MCAP).write_bytes(b"damaged")
    assert MCAP in notice(tmp_path, os.getpid())


@pytest.mark.slow
@pytest.mark.parametrize("other", ["--foxglove", "before"])
def test_conflicting_arguments_are_named(other):
    result = decmesh("live", "--keep-running", other)
    assert result.returncode == ExitCode.BAD_INPUT
    assert other in result.stderr


@contextmanager
def started(*arguments):
    with start_decmesh(*arguments, stdout=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()


@pytest.mark.slow
def test_the_offered_command_recovers_a_killed_run(tmp_path):
    folder = tmp_path / "killed run"
    with started("run", "paper", "--pace=0.1", "--out", folder):
        eventually(lambda: has_ticks(folder / SPOOL, 10))
    arguments = shlex.split(notice(folder, UNUSED_PID).partition("run: decmesh ")[2])
    assert decmesh(*arguments).returncode == ExitCode.OK
    assert (folder / MCAP).exists()


@pytest.fixture
def free_port(tmp_path, monkeypatch):
    """Unlike `run`, `plant` does not move to other ports if another test has the default ones."""
    claim = rigs.claim(load("chain", ["rig.base_port=18340"]), tmp_path)
    with in_rig_folder_only(claim) as placed, monkeypatch.context() as patch:
        patch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
        yield placed.rig.base_port


@pytest.mark.slow
@NEEDS_BROWSER
def test_an_open_page_shows_another_body_after_a_killed_plant(
    browser, free_port, tmp_path, monkeypatch
):
    monkeypatch.setenv("BROWSER", "true")
    name, page = f"kept{os.getpid()}", Page(browser)
    rig = f"--set=rig.name={name}", f"--set=rig.base_port={free_port}"
    with started("live", "--keep-running", "--rig", name) as server:
        browser.open(server.stdout.readline().strip(), 1280, 800)
        try:
            page.wait_for("#notice", name)
            for scenario, joint in (("paper", "knee"), ("chain", "j3")):
                with started("plant", scenario, *rig, "--out", tmp_path / joint):
                    page.wait_for(".boards", joint)
                page.wait_for("#notice", "No recording")
        finally:
            browser.open("about:blank", 1280)
        server.send_signal(signal.SIGINT)
        assert server.wait(120.0) == 128 + signal.SIGINT
