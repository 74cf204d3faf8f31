"""The robot of all transcripts, and the comparison with the stored text.

After a change of behaviour, run `pytest tests/transcripts --rewrite-transcripts` and review the
diff. Each test first asserts the outcome of its story, so a rewrite cannot accept a wrong one.
"""

from collections.abc import Iterable
from pathlib import Path

import pytest

from decmesh.scenario.load import load
from protocol.robot.scenario import Scenario

JOINTS = ("ankle", "knee", "hip")
LEANING = ["board.0.initial_deg=4", "board.1.initial_deg=4", "board.2.initial_deg=8"]
"""The body leans forward, the trunk most, so the hip is most urgent and the ankle next."""
PERIOD_TICKS = 20


def leaning_robot(
    events: str, epochs: int, *settings: str, period_ticks: int = PERIOD_TICKS
) -> Scenario:
    period_s = period_ticks / 1000
    timing = [f"election.period_s={period_s}", f"run.duration_s={epochs * period_s}"]
    return load("paper", [*LEANING, *timing, *settings, f"event=[{events}]"])


def assert_matches(name: str, paragraphs: Iterable[str], config: pytest.Config) -> None:
    text, stored = "\n\n".join(paragraphs) + "\n", Path(__file__).with_name(name)
    if config.getoption("--rewrite-transcripts"):
        stored.write_text(text, encoding="utf-8")
    assert text == stored.read_text(encoding="utf-8")
