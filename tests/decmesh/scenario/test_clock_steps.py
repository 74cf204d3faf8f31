"""A jump in a ping log is removed only if the summary's total time lacks it."""

from random import Random

import pytest

from decmesh.scenario.traces.files import read_trace

REQUESTS = 300


def trace_of(folder, *, at=100, step_s=0.0, pause_s=0.0, lost=(), has_summary=True):
    """Read a log of 10 ms whose clock is set by `step_s`, or whose program stops for `pause_s`."""
    lines = [
        f"[{1.7e9 + n / 100 + (step_s + pause_s) * (n >= at):.6f}] 64 bytes from a: icmp_seq={n}"
        " ttl=64 time=0.2 ms"
        for n in range(1, REQUESTS + 1)
        if n not in lost
    ]
    total_ms = round(10 * (REQUESTS - 1) + 1e3 * pause_s)
    summary = f"{REQUESTS} packets transmitted, {len(lines)} received, 0% packet loss"
    lines += ["", "--- a ping statistics ---", f"{summary}, time {total_ms}ms"] * has_summary
    path = folder / f"{len([*folder.iterdir()])}.log"
    path.write_text("\n".join(lines) + "\n")
    return read_trace(str(path))


def names_the_clock(trace):
    return any("clock" in line and "suspended" in line for line in (*trace.notes, *trace.advice))


@pytest.mark.parametrize("step_s", [2.0, -0.5, 3600.0])
def test_a_step_is_removed_with_a_note(step_s, tmp_path):
    stepped, plain = trace_of(tmp_path, step_s=step_s), trace_of(tmp_path)
    assert names_the_clock(stepped)
    assert len(stepped.samples) == len(plain.samples)
    assert stepped.duration_s == pytest.approx(plain.duration_s)


def test_a_step_stays_without_a_summary(tmp_path):
    assert trace_of(tmp_path, step_s=2.0, has_summary=False).duration_s == pytest.approx(
        5, abs=0.02
    )


@pytest.mark.parametrize("seed", range(20))
def test_a_true_outage_or_a_stopped_program_keeps_its_time(seed, tmp_path, monkeypatch):
    rng = Random(seed)
    at, pause_s = rng.randint(80, 200), rng.choice([0.0, 0.3, 2.0])
    lost = *range(at - rng.choice([0, 40]), at), *range(1, rng.choice([1, 30]))
    trace = trace_of(tmp_path, at=at, pause_s=pause_s, lost=lost)
    assert not names_the_clock(trace)
    assert trace.duration_s > 2.98 + pause_s
    monkeypatch.setattr("decmesh.scenario.traces.requests._without_clock_step", lambda log, _: log)
    assert trace == trace_of(tmp_path, at=at, pause_s=pause_s, lost=lost)
