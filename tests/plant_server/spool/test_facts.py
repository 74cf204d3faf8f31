"""The metadata of a run is plain JSON with its start time, host and versions."""

import json
import os
import platform
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from decmesh.scenario.load import load
from plant_server.spool import facts
from protocol.process.fingerprint import fingerprint
from protocol.process.machine import clock_id


def test_facts_contain_start_time_versions_and_clock() -> None:
    before = datetime.now(UTC)
    metadata = facts.facts("twin", load("paper"))
    assert json.loads(json.dumps(metadata)) == metadata
    assert metadata["mode"] == "twin"
    started = datetime.fromisoformat(metadata["started"])
    assert abs(started - before) < timedelta(seconds=30)
    assert started.utcoffset() == timedelta(0)
    assert metadata["versions"]["python"] == platform.python_version()
    assert None not in metadata["versions"].values()
    assert (metadata["clock"], metadata["fingerprint"]) == (clock_id(), fingerprint())


def test_host_facts_describe_the_machine_without_its_name() -> None:
    host = facts.host()
    assert host["cores"] == os.cpu_count()
    assert host["machine"] == platform.machine()
    assert platform.node() not in host.values()


def test_unavailable_facts_are_null(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(facts, "CPU_INFO", tmp_path / "none")
    assert facts.host()["cpu"] is None
    (tmp_path / "cpuinfo").write_text("processor\t: 0\nmodel name\t: Abacus 2\n")
    monkeypatch.setattr(facts, "CPU_INFO", tmp_path / "cpuinfo")
    assert facts.host()["cpu"] == "Abacus 2"
    monkeypatch.setitem(facts.DISTRIBUTIONS, "nothing", "no-such-distribution")
    assert facts.versions()["nothing"] is None
