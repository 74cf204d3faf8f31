"""The notes on traces in a resolved scenario of 0.19.0 get the marks that they have today."""

from pathlib import Path

from decmesh.scenario.prepare import prepare
from decmesh.scenario.uses import CHECK

STORED = Path(__file__).parent / "resolved/traces-0.19.0.json"
"""The output of `decmesh check paper --resolved` with the settings and traces below."""
SETTINGS = (
    "run.duration_s=0.05",
    'link=[{link="ankle-knee", trace="short.csv"}, {link="knee-hip", trace="long.csv"}]',
)
TRACES = {"short.csv": "0,0\n0.001,1\n0.002,0\n0.02,0\n", "long.csv": "0,1\n0.1,0\n0.2,1\n"}


def marks(name, settings=()):
    return [note.is_detail for note in prepare(name, settings, CHECK).notes]


def test_the_details_of_a_stored_scenario_are_derived(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, rows in TRACES.items():
        Path(name).write_text(f"time_s,delay_ms\n{rows}", encoding="utf-8")
    assert '"details"' not in STORED.read_text(encoding="utf-8")
    assert marks(str(STORED)) == marks("paper", SETTINGS) == [False, True, True, False, True]
