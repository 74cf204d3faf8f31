"""A summary does not depend on the block size, and uses absolute times in a time range."""

from dataclasses import replace

import numpy as np
import pytest

from decmesh.metrics.posture import chatter
from decmesh.metrics.posture.foot_margin import tipping_ticks
from decmesh.metrics.posture.indices import samples
from decmesh.metrics.posture.sole_needed import contact_needed
from decmesh.tabular import columns
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh.recordings import run


def leaves(value):
    if isinstance(value, dict):
        return leaves(list(value.values()))
    return [leaf for item in value for leaf in leaves(item)] if isinstance(value, list) else [value]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["short-foot", "tilt-and-push", "backpack"])
def test_summary_is_independent_of_block_size(name, monkeypatch):
    torques_nm, asked_nm = run(name).torques_nm.copy(), run(name).asked_nm.copy()
    torques_nm[1000:4000, 1] += 30.0 * np.sin(np.arange(3000) / 3.0)
    asked_nm[[500, 3000], 2] = np.nan
    angles_rad = run(name).angles_rad.copy()
    angles_rad[-700] = np.nan
    disturbed = replace(run(name), torques_nm=torques_nm, asked_nm=asked_nm, angles_rad=angles_rad)
    whole = RunAnalysis(disturbed).summary
    assert whole["chatter"]
    monkeypatch.setattr(columns, "BLOCK_ROWS", 97)
    monkeypatch.setattr(chatter, "BLOCK_SWINGS", 7)
    assert leaves(RunAnalysis(disturbed).summary) == pytest.approx(leaves(whole), abs=1e-9)


@pytest.mark.slow
def test_a_range_has_the_samples_and_loads_of_the_whole_run():
    whole = run("backpack")
    for first in range(0, whole.ticks - 1500, 1500):
        part, same = whole.rows(slice(first, first + 1500)), slice(first // 10, first // 10 + 150)
        assert samples(part).times_s == pytest.approx(samples(whole).times_s[same])
        sway_rad = RunAnalysis(whole).variables[-1].values_rad
        assert RunAnalysis(part).variables[-1].values_rad == pytest.approx(sway_rad[same])
        expected_m = contact_needed(whole).cop_m[first + 19 : first + 1500]
        assert contact_needed(part).cop_m[19:] == pytest.approx(expected_m)


@pytest.mark.slow
def test_tipping_ticks_of_ranges_add_up():
    whole = run("short-foot")
    ticks = [tipping_ticks(whole.rows(rows)) for rows in columns.blocks(whole.ticks, 50)]
    assert sum(ticks) == tipping_ticks(whole) > 0
