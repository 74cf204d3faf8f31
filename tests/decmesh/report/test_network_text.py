"""The report names the network, and gives the latency where it differs from the rounds."""

import pytest

from decmesh.metrics.network.election_latency import agreement_text
from decmesh.recording.reading import read_recording
from decmesh.report.opening import opening
from decmesh.report.runs import analyse_recording
from tests.decmesh.spools import native_spool
from tests.recorded import write_mcap


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "parts", "agreement"),
    [
        (["paper"], ["3 boards; max-consensus, every 100 ms, R = 2"], "after 2 rounds"),
        (
            ["paper", "run.tick_ms=0.5"],
            ["3 boards; max-consensus, every 100 ms, R = 2"],
            "after 2 rounds (1 ms)",
        ),
        (["deploy/examples/real.toml"], ["R = 10", "can-fd", "gossip", "ankle-hip"], "rounds"),
    ],
)
def test_the_network_and_its_latency(settings, parts, agreement, tmp_path):
    write_mcap(native_spool(*settings, "run.duration_s=0.3", "event=[]"), tmp_path / "run.mcap")
    recording = read_recording(tmp_path / "run.mcap")
    network = opening(analyse_recording(recording, "run"), several=False).network
    assert [part for part in parts if part not in network] == []
    assert agreement_text(recording.trajectory, recording.epochs, 1).endswith(agreement)
