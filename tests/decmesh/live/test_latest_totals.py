"""The figures of a spool's latest seconds are those that the whole recording has for that span."""

from collections import Counter
from random import Random

import numpy as np
import pytest

from decmesh.live import latest_totals as module
from decmesh.live.latest_totals import OWN_CLOCKS, latest_totals
from decmesh.metrics.network.election_latency import election_latency
from decmesh.text.consensus_rows import agreed_by_rounds
from decmesh.verdict.analysis import RunAnalysis
from plant_server.spool import spool as spool_module
from plant_server.spool.chunks import MAGIC
from plant_server.spool.spool import SpoolWriter
from protocol.robot.events import BoardFault
from protocol.robot.states import DRIVING, FaultCode
from tests.decmesh.emulation import needs_mujoco
from tests.decmesh.live.ranked_latency import ranked
from tests.decmesh.live.spools import JOINTS, random_faults
from tests.decmesh.recordings import read_back
from tests.decmesh.spools import native_spool, realtime_spool, spool

SHORT = "run.duration_s=0.8", "election.period_s=0.05", "unattended.how=braked"
CUT = 'event=[{{at_s=0.12, do="cut", link="{}", duration_s=0.5}}]'.format
UNPLUG = '{{at_s=0.1, do="unplug", joint="{}"}}'.format
SPECIAL = {
    "realtime": lambda: realtime_spool(*SHORT, CUT("ankle-knee")),
    "wireless": lambda: native_spool("wireless", *SHORT),
    "unplugged before the span": lambda: native_spool("paper", *SHORT, f"event=[{UNPLUG('hip')}]"),
}
RULE = """
from module_agent.firmware.election.max_consensus import MaxConsensus

class Rule(MaxConsensus):
    def vote(self, *arguments, **options):
        raise ValueError("broken")
"""


@pytest.fixture
def written(tmp_path, monkeypatch):
    """Return a function that writes a spool, of which a share at the end will be read."""
    monkeypatch.setattr(spool_module, "CHUNK_BYTES", 3000)

    def write(source, share=0.6):
        path = tmp_path / "run.spool"
        with SpoolWriter(path, source.scenario) as writer:
            for record in source.ticks:
                writer.append(record, None)
        monkeypatch.setattr(module, "LATEST_BYTES", round(share * path.stat().st_size))
        return path

    return write


def check_against_recording(source, latest):
    analysis = RunAnalysis(read_back(source))
    for totals, leg in zip(latest.legs, analysis.legs.values() or [analysis], strict=True):
        run, epochs, election = leg.trajectory, leg.epochs, source.scenario.election
        first = round(latest.first_s / run.tick_s)
        assert 0 < first < run.end_tick == round(latest.end_s / run.tick_s)
        assert totals.leaders.counted == range(first, run.end_tick)
        leaders = (np.isin(run.state, DRIVING) & (run.enabled > 0)).sum(axis=1)[first:]
        assert totals.leaders.gaps.total_ticks == (leaders == 0).sum()
        assert totals.leaders.overlaps.total_ticks == (leaders > 1).sum()
        last = run.end_tick - election.period_ticks
        rows = (first <= epochs.first_tick) & (epochs.first_tick <= last)
        assert totals.consensus["epochs"] == rows.sum()
        assert totals.failed == epochs.failed(election)[rows].sum()
        rounds = epochs.rounds_to_agreement[rows & epochs.agreed()]
        assert agreed_by_rounds(totals.consensus) == Counter(rounds.tolist())
        times_ms = election_latency(run, epochs).agreement_ms[rows]
        due = len(range(-(-first // election.period_ticks), last // election.period_ticks + 1))
        assert totals.consensus["latency_ms"] == ranked(times_ms[~np.isnan(times_ms)], due)


@pytest.mark.quick_cases(1)
@pytest.mark.parametrize("seed", range(28))
def test_random_faults_give_the_recorded_figures(seed, written):
    source = random_faults(seed, 0.8)
    latest = latest_totals(written(source, Random(seed).uniform(0.5, 1.1)), {})
    check_against_recording(source, latest)


@pytest.mark.slow
@pytest.mark.parametrize("name", SPECIAL)
def test_other_modes_give_the_recorded_figures(name, written):
    source = SPECIAL[name]()
    latest = latest_totals(written(source), {})
    check_against_recording(source, latest)
    assert latest.legs[0].consensus["epochs"]


@pytest.mark.slow
@needs_mujoco
def test_each_leg_has_its_own_figures(written):
    source = native_spool("biped", *SHORT, CUT("right_ankle-right_knee"))
    latest = latest_totals(written(source), {})
    check_against_recording(source, latest)
    assert [(leg.side, leg.failed > 0) for leg in latest.legs] == [("left", False), ("right", True)]


@pytest.mark.slow
def test_a_leader_from_before_the_span_counts_from_its_first_tick(written):
    events = f"event=[{UNPLUG('knee')}, {UNPLUG('hip')}]"
    source = native_spool("paper", *SHORT, events)
    latest = latest_totals(written(source), {})
    check_against_recording(source, latest)
    assert latest.legs[0].leader_lines == [f"exactly one at all times from {latest.first_s:g} s on"]


@pytest.mark.slow
def test_a_gap_from_before_the_span_is_a_lower_bound(written):
    source = native_spool("paper", *SHORT, f"event=[{', '.join(map(UNPLUG, JOINTS))}]")
    latest = latest_totals(written(source), {})
    check_against_recording(source, latest)
    assert latest.legs[0].leader_lines[1].startswith("no leader for at least ")


@pytest.mark.slow
def test_a_rule_that_failed_before_the_span_fails_its_elections(written, tmp_path):
    (tmp_path / "broken_rule.py").write_text(RULE)
    source = spool("paper", *SHORT, f'election.rule="{tmp_path}/broken_rule:Rule"')
    events = (event for record in source.ticks for event in record.events)
    faults = {each.board: FaultCode(each.code) for each in events if isinstance(each, BoardFault)}
    latest = latest_totals(written(source), faults)
    check_against_recording(source, latest)
    assert latest.legs[0].failed == latest.legs[0].consensus["epochs"] > 0


def test_boards_that_count_from_their_boot_get_only_leaders(written, monkeypatch):
    monkeypatch.setattr(module, "has_own_clocks", lambda _scenario: True)
    (totals,) = latest_totals(written(native_spool("paper", *SHORT)), {}).legs
    assert (totals.omission, totals.consensus) == (OWN_CLOCKS, {})
    assert totals.leader_lines[0].startswith("exactly one")


def test_only_the_first_chunk_and_the_end_are_read(written):
    path = written(native_spool("paper", *SHORT))
    expected, data = latest_totals(path, {}), path.read_bytes()
    with path.open("r+b") as file:
        file.seek(1 << 32)  # The hole takes no space.
        file.write(data)
    assert latest_totals(path, {}) == expected is not None


def test_a_marker_without_a_chunk_and_an_unfinished_chunk_are_skipped(written):
    path = written(native_spool("paper", *SHORT))
    data = bytearray(path.read_bytes()[:-10])
    path.write_bytes(data)
    expected, start = latest_totals(path, {}), len(data) - module.LATEST_BYTES
    data[start : start + len(MAGIC)] = MAGIC
    path.write_bytes(data)
    assert latest_totals(path, {}) == expected is not None
