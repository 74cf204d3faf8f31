"""A trace takes one row among the faults, and each requested fault keeps its own."""

import pytest

import decmesh
from decmesh.metrics.injected.fault_log import listed_faults

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::UserWarning")]

TIMED = {"at_s": 0.255, "duration_s": 0.3}


def traced_run(folder, settings):
    lines = (
        f"[{1_700_000_000 + i / 100:.6f}] 64 bytes from a: icmp_seq={i + 1}"
        f" ttl=64 time={2 + i % 3 * 2} ms\n"
        for i in range(120)
        if i % 20 != 10
    )
    (folder / "ping.log").write_text("".join(lines))
    trace = {"link.trace": str(folder / "ping.log"), "run.duration_s": 1, "election.rounds": 6}
    return decmesh.run("paper", set=trace | settings)


@pytest.mark.parametrize(
    ("settings", "own"),
    [
        ({}, []),
        ({"link.corrupt": 0.01}, [("corrupt", 0, 1000)]),
        ({"event": [TIMED | {"do": "cut", "link": "knee-hip"}]}, [("cut", 255, 555)]),
        ({"event": [TIMED | {"do": "loss", "loss": 1.0}]}, [("loss", 255, 555)]),
        ({"event": [TIMED | {"do": "loss", "loss": 0.2}]}, [("loss", 255, 555)]),
        ({"event": [TIMED | {"do": "delay", "delay_ms": 9}]}, [("delay", 255, 555)]),
    ],
)
def test_the_rows_beside_a_trace(settings, own, tmp_path):
    trace, *others = sorted(
        listed_faults(traced_run(tmp_path, settings).ticks), key=lambda f: bool(f.pairs)
    )
    assert trace.name.startswith("all links: trace with")
    assert [(fault.effect_text.split()[0], *fault[:2]) for fault in others] == own


def test_a_warning_attributes_a_lost_ping_to_the_trace(tmp_path):
    (warning,) = traced_run(tmp_path, {}).summary["verdicts"]
    assert "the trace's outages" in warning["message"]
    assert "100 %" not in warning["message"]
