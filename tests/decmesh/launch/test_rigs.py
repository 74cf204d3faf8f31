"""Tests that ports belong to one robot at a time and are freed when its launcher exits (S3)."""

import json
import os
import signal
import socket
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import pytest
from msgspec.structs import replace

from decmesh.failure import FailedError
from decmesh.launch import rigs
from decmesh.scenario.load import load
from protocol.process.addresses import address_problem
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import Scenario

HOLDER = """
import sys, time
from pathlib import Path
from decmesh.launch import rigs
from decmesh.scenario.load import load
with rigs.claim(load("paper", [f"rig.base_port={sys.argv[1]}"]), Path()) as placed:
    print(placed.rig.base_port, flush=True)
    time.sleep(60)
"""


@pytest.fixture(autouse=True)
def runtime_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Use a private runtime folder, and return the rig folder in it."""
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    return tmp_path / "decmesh"


@pytest.fixture
def scenario() -> Scenario:
    """Return the `paper` scenario with a base port that is free on this machine."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]
    return load("paper", [f"rig.base_port={min(port, 60_000)}"])


def ports(placed: Scenario) -> set[int]:
    base = placed.rig.base_port
    return set(range(base, base + 1 + len(placed.joints)))


def test_s3_two_claims_never_share_ports(scenario: Scenario, tmp_path: Path) -> None:
    """This holds before any port is opened, because the lock reserves them."""
    with ExitStack() as stack:
        claimed = [ports(stack.enter_context(rigs.claim(scenario, tmp_path))) for _ in range(5)]
    assert len(set.union(*claimed)) == 5 * 4


@pytest.mark.parametrize("by_hand", [False, True])
@pytest.mark.parametrize("offset", [0, 3])
def test_s3_unopened_ports_are_reserved_across_runtime_folders(
    scenario: Scenario, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, offset: int, by_hand: bool
) -> None:
    """The last port is also that of an unplugged board."""
    with rigs.claim(scenario, tmp_path, by_hand=by_hand) as first:
        monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path / "other"))
        shifted = load("paper", [f"rig.base_port={first.rig.base_port + offset}"])
        with rigs.claim(shifted, tmp_path) as second:
            assert ports(first).isdisjoint(ports(second))


def test_the_taken_port_of_one_board_is_named(scenario: Scenario, tmp_path: Path) -> None:
    with rigs.claim(scenario, tmp_path) as first:
        port = first.rig.base_port
        fixed = load("paper", [f"board.knee.port={port}"])
        with pytest.raises(rigs.NoPortsError, match=f"port {port} "), rigs.claim(fixed, tmp_path):
            pass


def test_a_board_started_before_the_plant_does_not_move_its_ports(
    scenario: Scenario, tmp_path: Path
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as board:
        base_port = board.getsockname()[1] - 1
        scenario = replace(scenario, rig=replace(scenario.rig, base_port=base_port))
        try:
            socket.create_server(("127.0.0.1", base_port)).close()
        except OSError:
            pytest.skip("another program uses the plant's port")
        with rigs.claim(scenario, tmp_path, by_hand=True) as placed:
            assert placed.rig.base_port == base_port
        with rigs.claim(scenario, tmp_path) as placed:
            assert placed.rig.base_port != base_port


def test_claim_changes_only_the_rig_and_not_the_digest(scenario: Scenario, tmp_path: Path) -> None:
    with rigs.claim(scenario, tmp_path), rigs.claim(scenario, tmp_path) as second:
        assert second.rig != scenario.rig
        assert replace(second, rig=scenario.rig) == scenario
        assert second.digest == scenario.digest


def test_rig_file_describes_the_robot_and_is_removed_at_exit(
    scenario: Scenario, runtime_folder: Path, tmp_path: Path
) -> None:
    with rigs.claim(scenario, tmp_path / "run") as placed:
        (file,) = runtime_folder.glob("*.json")
        entry = json.loads(file.read_text())
        rig = placed.rig
        assert (entry["name"], entry["host"], entry["base_port"]) == (
            rig.name,
            rig.host,
            rig.base_port,
        )
        assert (entry["scenario"], entry["run"]) == ("paper", str(tmp_path / "run"))
    assert not list(runtime_folder.iterdir())


def test_rig_file_is_removed_when_a_run_fails(
    scenario: Scenario, runtime_folder: Path, tmp_path: Path
) -> None:
    with pytest.raises(KeyboardInterrupt), rigs.claim(scenario, tmp_path):
        raise KeyboardInterrupt
    assert not list(runtime_folder.iterdir())


@pytest.mark.slow
def test_rig_file_of_a_killed_launcher_is_ignored(
    scenario: Scenario, runtime_folder: Path, tmp_path: Path
) -> None:
    base_port = str(scenario.rig.base_port)
    command = [sys.executable, "-c", HOLDER, base_port]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as holder:
        assert holder.stdout is not None
        held = int(holder.stdout.readline())
        with rigs.claim(scenario, tmp_path) as other:
            assert held not in ports(other)
        holder.send_signal(signal.SIGKILL)
    stale = runtime_folder / f"{held}.json"
    assert stale.exists()
    again = load("paper", [f"rig.base_port={held}"])
    with rigs.claim(again, tmp_path) as placed:
        assert placed.rig.base_port == held
    assert not stale.exists()


@pytest.mark.parametrize("content", ["", "{", "{}"])
def test_ports_of_an_incomplete_rig_file_are_skipped(
    scenario: Scenario, runtime_folder: Path, tmp_path: Path, content: str
) -> None:
    with rigs.claim(scenario, tmp_path) as first:
        (file,) = runtime_folder.glob("*.json")
        file.write_text(content)
        with rigs.claim(scenario, tmp_path) as second:
            assert ports(first).isdisjoint(ports(second))


def test_ports_in_use_by_other_programs_are_skipped(scenario: Scenario, tmp_path: Path) -> None:
    with rigs.claim(scenario, tmp_path) as placed:
        taken = max(ports(placed))
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", taken))
        listener.listen()
        with rigs.claim(scenario, tmp_path) as placed:
            assert taken not in ports(placed)


def test_lack_of_free_ports_is_reported_in_one_line(tmp_path: Path) -> None:
    """The highest four ports are already claimed."""
    last = load("paper", [f"rig.base_port={rigs.PORT_MAX - 3}"])
    with (
        rigs.claim(last, tmp_path),
        pytest.raises(rigs.NoPortsError, match=r"4 .*ports on 127\.0\.0\.1"),
        rigs.claim(last, tmp_path),
    ):
        pass


@pytest.mark.parametrize(
    ("host", "line"),
    [
        (
            "192.0.2.1",
            "192.0.2.1 is not an address of this machine; set rig.host to a local address",
        ),
        ("nohost.invalid", "nohost.invalid: "),
    ],
)
def test_unusable_address_is_reported_as_such(host: str, line: str, tmp_path: Path) -> None:
    """The error must not suggest stopping other runs, which would not help."""
    with (
        pytest.raises(rigs.NoPortsError) as rejected,
        rigs.claim(load("paper", ["rig.security=open", f"rig.host={host}"]), tmp_path),
    ):
        pass
    assert str(rejected.value).startswith(line)


@pytest.mark.skipif(address_problem("::1") is not None, reason="there is no IPv6 here")
@pytest.mark.parametrize("host", ["::1", "[::1]"])
def test_ipv6_host_is_accepted(host: str, tmp_path: Path) -> None:
    with rigs.claim(load("paper", [f'rig.host="{host}"']), tmp_path) as placed:
        assert placed.rig.host == host


@pytest.mark.parametrize("runtime_dir", ["file", "file/deeper", "/proc/none"])
def test_unusable_rig_folder_is_reported_in_one_line(
    runtime_dir: str, tmp_path: Path, scenario: Scenario, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "file").touch()
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path / runtime_dir))
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "file"))  # The fallback fails too.
    for use in (rigs.running, rigs.claim(scenario, tmp_path).__enter__):
        with pytest.raises(FailedError, match="; set XDG_RUNTIME_DIR to a folder") as failed:
            use()
        assert failed.value.code == ExitCode.UNFIT


@pytest.mark.parametrize("offset", range(-3, 4))
def test_claims_with_nearby_base_ports_do_not_overlap(
    scenario: Scenario, tmp_path: Path, offset: int
) -> None:
    base = scenario.rig.base_port
    shifted = load("paper", [f"rig.base_port={base + offset}"])
    with rigs.claim(scenario, tmp_path) as first, rigs.claim(shifted, tmp_path) as second:
        assert ports(first).isdisjoint(ports(second))


@pytest.mark.slow
def test_concurrent_launchers_never_share_ports(scenario: Scenario, tmp_path: Path) -> None:
    """Eight launchers claim and release ports repeatedly; no port may be held twice at once."""
    held: set[int] = set()
    guard = threading.Lock()

    def claim_repeatedly(_launcher: int) -> None:
        for _ in range(20):
            with rigs.claim(scenario, tmp_path) as placed:
                with guard:
                    assert held.isdisjoint(ports(placed))
                    held.update(ports(placed))
                with guard:
                    held.difference_update(ports(placed))

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(claim_repeatedly, range(8)))
    assert not held


def test_rig_folder_and_file_are_private(
    scenario: Scenario, runtime_folder: Path, tmp_path: Path
) -> None:
    """This holds even if the folder already existed with open permissions."""
    runtime_folder.mkdir(mode=0o777)
    runtime_folder.chmod(0o777)
    with rigs.claim(scenario, tmp_path):
        (file,) = runtime_folder.glob("*.json")
        assert runtime_folder.stat().st_mode & 0o777 == 0o700
        assert file.stat().st_mode & 0o777 == 0o600


def test_symlinked_rig_folder_is_rejected(
    scenario: Scenario, runtime_folder: Path, tmp_path: Path
) -> None:
    (tmp_path / "theirs").mkdir()
    runtime_folder.symlink_to(tmp_path / "theirs")
    line = rf"^cannot use {runtime_folder}: .*symbolic link; set XDG_RUNTIME_DIR"
    for use in (rigs.running, rigs.claim(scenario, tmp_path).__enter__):
        with pytest.raises(FailedError, match=line):
            use()
    assert not list((tmp_path / "theirs").iterdir())


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a folder away")
def test_rig_folder_of_another_user_is_rejected(
    scenario: Scenario, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Any user could create such a folder in the shared temporary folder."""
    monkeypatch.delenv("XDG_RUNTIME_DIR")
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    other_folder = tmp_path / f"decmesh-{os.geteuid()}"
    other_folder.mkdir()
    os.chown(other_folder, 12_345, 12_345)
    line = f"^cannot use {other_folder}: .*12345.*; set XDG_RUNTIME_DIR"
    for use in (rigs.running, rigs.claim(scenario, tmp_path).__enter__):
        with pytest.raises(FailedError, match=line) as failed:
            use()
        assert failed.value.code == ExitCode.UNFIT
    assert not list(other_folder.iterdir())


def test_symlinks_and_pipes_among_rig_files_are_not_opened(
    scenario: Scenario, runtime_folder: Path, tmp_path: Path
) -> None:
    """A symlink with the new rig file's name is replaced, and its target is untouched."""
    target = tmp_path / "precious"
    target.write_text("mine")
    runtime_folder.mkdir()
    (runtime_folder / f"{scenario.rig.base_port}.json").symlink_to(target)
    os.mkfifo(runtime_folder / "20000.json")
    with rigs.claim(scenario, tmp_path) as placed:
        assert [rig["base_port"] for rig in rigs.running()] == [placed.rig.base_port]
    assert target.read_text() == "mine"
