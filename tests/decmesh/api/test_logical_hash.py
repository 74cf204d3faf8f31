"""The Python API gives the `logical_sha256` of the command."""

import json

import pytest

import decmesh
from tests.commands import ONLY_TICKS
from tests.commands import decmesh as command

EVENTS = """event=[
    {at_s=0.01, do="faults", link="knee-hip", loss=0.1, delay_ms=1, corrupt=0, duration_s=0.02},
    {at_s=0.02, do="command", command='["link", [], {"reorder": 1, "duplicate": 0.5}]'},
    {at_s=0.03, do="sensor", joint="hip", sensor="imu", fault="slow", period_ms=5},
    {at_s=0.04, do="sensor", joint="hip", sensor="imu", fault="intermittent", duration_s=0.01},
    {at_s=0.05, do="push", segment="trunk", force_n=5},
    {at_s=0.06, do="load", segment="trunk", mass_kg=1},
    {at_s=0.07, do="tilt", peak_to_peak_deg=1, stimulus={kind="ramp", out_s=1}},
    {at_s=0.08, do="unplug", joint="hip", duration_s=0.01},
]"""


@pytest.mark.slow
@pytest.mark.parametrize("base", ["paper", "can-fd", "hardware"])
def test_every_kind_of_event_is_hashed_alike(base, tmp_path):
    file = tmp_path / "robot.toml"
    file.write_text(f'extends = "{base}"\n{EVENTS}\n[run]\nduration_s = 0.1\n')
    options = *ONLY_TICKS, "--allow=sole-exceeded"  # The foot of `hardware` tips.
    done = command("run", file, "--twin", *options, "--json", "--out", tmp_path / "run")
    assert done.returncode == 0, done.stderr
    assert decmesh.run(file).summary["logical_sha256"] == json.loads(done.stdout)["logical_sha256"]
