"""The suggestion of `--twin` during a long run."""

import pytest

from decmesh.cli.twin_hint import HINT, TwinHint
from decmesh.scenario.load import load
from tests.decmesh.emulation import needs_extensions


def hints(name, *settings, ticks_per_s=100, pause_s=0.0):
    lines = []
    hint = TwinHint(load(name, ["run.duration_s=10", *settings]), lines.append)
    for tick in range(0, 10_000, 10):
        hint.observe(tick, 500.0 + tick / ticks_per_s + pause_s * (tick > 300))
    return lines


@needs_extensions
def test_it_appears_once_if_over_a_minute_remains():
    assert hints("paper", ticks_per_s=150) == [HINT]
    assert not hints("paper", ticks_per_s=170)
    assert not hints("paper", ticks_per_s=170, pause_s=100.0)


@pytest.mark.parametrize(
    "scenario",
    [
        ("paper", "run.mode=realtime"),
        ("paper", "run.pace=0.1"),
        ("paper", 'board.hip.command=["cat"]'),
        ("paper", 'require=["wall_latency_p50_ms < 5"]'),
        ("computed-torque",),
        ("cortex-m",),
    ],
)
def test_it_is_omitted_where_it_may_be_untrue(scenario):
    assert not hints(*scenario)
