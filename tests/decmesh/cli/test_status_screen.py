"""`status` prints the reply that it has, whatever has happened to the spool."""

import re

import pytest
from msgspec.structs import replace

from decmesh.cli import status_screen
from decmesh.cli.status_screen import NO_RECORDING, print_status
from decmesh.live import latest_totals, live_timeline
from plant_server.spool import spool as spool_module
from plant_server.spool.chunks import append_chunk
from plant_server.spool.spool import SpoolWriter
from protocol.robot.states import FaultCode
from protocol.wire.status import BoardFaultStatus
from tests.decmesh.spools import native_spool
from tests.decmesh.statuses import robot_status

SOURCE = "paper", "run.duration_s=0.5", "election.period_s=0.05"
DAMAGES = {
    "removed": lambda path: path.unlink(),
    "emptied": lambda path: path.write_bytes(b""),
    "truncated": lambda path: path.write_bytes(path.read_bytes()[:50_000]),
    "a folder": lambda path: (path.unlink(), path.mkdir()),
    "a loop of links": lambda path: (path.unlink(), path.symlink_to(path)),
    "invalid syntax": lambda path: append_chunk(path, b"\xc1"),
    "invalid tick": lambda path: append_chunk(path, b"\x91\x01"),
}


@pytest.fixture
def spool(tmp_path, monkeypatch):
    """The spool of a robot that does not answer a second query."""

    def no_client(_rig):
        raise FileNotFoundError("the secret has been deleted")

    path, source = tmp_path / "run.spool", native_spool(*SOURCE)
    monkeypatch.setattr(spool_module, "CHUNK_BYTES", 3000)
    with SpoolWriter(path, source.scenario) as writer:
        for record in source.ticks:
            writer.append(record, None)
    monkeypatch.setattr(status_screen, "local_spool", lambda _rig: path)
    monkeypatch.setattr(status_screen, "ControlClient", no_client)
    monkeypatch.setattr(live_timeline, "CHUNKS_PER_REQUEST", 8)
    monkeypatch.setattr(latest_totals, "LATEST_BYTES", path.stat().st_size // 2)
    return path


@pytest.fixture
def printed(capsys, monkeypatch):
    def text(budget_s, **changes):
        monkeypatch.setattr(status_screen, "READ_FOR_S", budget_s)
        print_status(None, robot_status(tick=500, **changes), verbose=False)
        return " ".join(capsys.readouterr().out.split())

    return text


@pytest.mark.usefixtures("spool")
def test_a_short_run_is_counted_completely(printed):
    text = printed(1e9)
    assert "Consensus 10 of 10 elections succeeded" in text
    assert "Counted" not in text


@pytest.mark.usefixtures("spool")
def test_a_long_run_gives_the_figures_of_a_stated_span(printed):
    text = printed(-1)
    first_s = float(re.search(r"Counted only the latest part, (\S+) s to 0.5 s", text)[1])
    elections = round((0.5 - first_s) / 0.05)
    assert f"Consensus {elections} of {elections} elections succeeded" in text
    assert f"Leaders exactly one at all times from {first_s} s on" in text


@pytest.mark.usefixtures("spool")
def test_the_span_uses_the_faults_in_the_status(printed):
    *others, hip = robot_status().boards
    fault = BoardFaultStatus(code=FaultCode.ELECTION_RAISED, name="election raised", text="broken")
    assert "Consensus 0 of " in printed(-1, boards=[*others, replace(hip, fault=fault)])


@pytest.mark.parametrize("budget_s", [-1, 1e9])
@pytest.mark.parametrize("damage", DAMAGES)
def test_a_damaged_spool_does_not_prevent_the_status(spool, printed, damage, budget_s):
    DAMAGES[damage](spool)
    text = printed(budget_s)
    assert all(word in text for word in ("Consensus", "ankle", "knee", "hip"))
    assert (NO_RECORDING in text) == (damage in {"removed", "a loop of links"})
