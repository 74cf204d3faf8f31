"""Tests of mutual TLS: the motion is unchanged, and certificate problems fail promptly."""

import json
import shutil
from collections.abc import Callable
from pathlib import Path

from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.recorded import read_run
from tests.system.rig import TIMEOUT_S, Rig, output_of, twin_digest

SHORT = ("--set", "run.duration_s=0.3")


def secured(folder: Path) -> tuple[str, ...]:
    return "--set", "rig.security=mtls", "--set", f"rig.keys={folder}"


def test_the_motion_is_the_same_with_certificates(tmp_path: Path) -> None:
    assert decmesh("keys", "paper", "--to", str(tmp_path / "keys")).returncode == 0
    out = tmp_path / "run"
    result = decmesh("run", "paper", "--out", str(out), *SHORT, *secured(tmp_path / "keys"))
    assert result.returncode == 0, result.stderr
    run = read_run(out)
    assert run is not None
    assert run.state_sha256 == twin_digest("run.duration_s=0.3")


def test_run_does_not_start_if_a_certificate_is_missing(tmp_path: Path) -> None:
    decmesh("keys", "paper", "--to", str(tmp_path / "keys"))
    (tmp_path / "keys" / "knee.pem").unlink()
    result = decmesh("run", "paper", "--out", str(tmp_path / "run"), *secured(tmp_path / "keys"))
    assert result.returncode == ExitCode.BAD_INPUT
    (line,) = result.stderr.splitlines()
    assert line.startswith(f"{tmp_path}/keys/knee.pem: no such file; copy it")


def test_board_with_another_robots_certificates_reports_the_failure(
    make_rig: Callable[..., Rig], tmp_path: Path
) -> None:
    for folder in ("keys", "others"):
        decmesh("keys", "paper", "--to", str(tmp_path / folder))
    rig = make_rig("rig.security=mtls", f"rig.keys={tmp_path / 'keys'}")
    rig.plant()
    scenario = json.loads(rig.file.read_bytes())
    scenario["rig"]["keys"] = str(tmp_path / "others")
    file = tmp_path / "others.json"
    file.write_text(json.dumps(scenario))
    knee = rig.start("module_agent", "knee", "--scenario", str(file))
    assert knee.wait(TIMEOUT_S) == ExitCode.NO_NETWORK
    assert "failed verification" in output_of(knee)
    assert f"127.0.0.1:{rig.scenario.rig.base_port}" in output_of(knee)


def test_read_only_client_cannot_send_commands(
    make_rig: Callable[..., Rig], tmp_path: Path
) -> None:
    keys, read_only = tmp_path / "keys", tmp_path / "onlooker"
    rig = make_rig("rig.security=mtls", f"rig.keys={keys}")
    port_option = "--set", f"rig.base_port={rig.scenario.rig.base_port}"
    decmesh("keys", "paper", "--to", str(keys), *port_option)
    read_only.mkdir()
    for file in ("ca.pem", "onlooker.pem", "rig.json"):
        shutil.copy(keys / file, read_only)
    rig.plant()
    assert decmesh("status", "--rig", str(read_only)).returncode == ExitCode.OK
    rejected = decmesh("heal", "--rig", str(read_only))
    assert rejected.returncode == ExitCode.REJECTED
    assert "operator.pem" in rejected.stderr
    assert decmesh("heal", "--rig", str(keys)).returncode == ExitCode.OK
