"""Own election timers in separate processes, in replay and with custom code."""

import pytest

import decmesh
from decmesh.launch.twin import Twin
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from module_agent.assembly import assemble, build_board
from protocol.process.exit_codes import ExitCode
from tests.decmesh.launch.test_native_callbacks import PARTS, RULE
from tests.decmesh.spools import run_to_spool
from tests.recorded import first_difference
from tests.system.external_boards import replayed, run

pytestmark = pytest.mark.slow

RECORDING_RULE = """
import decmesh
from module_agent.firmware.election.max_consensus import MaxConsensus

class Rule(MaxConsensus):
    def vote(self, now):
        decmesh.record("timer", now.tick)
        return super().vote(now)
"""


@pytest.mark.processes
def test_twelve_processes_outlast_their_fastest_timer_and_match_the_twin(tmp_path):
    settings = ["body.modules=12", "run.duration_s=0.6", "election.timer=gossip", "link.loss=0.05"]
    settings += ['event=[{do="unplug", joint="j12", at_s=0.15, duration_s=0.2}]']
    for board in range(12):
        clock = f"offset_ms={30 * board % 100}, skew_ppm={20_000 * board // 11 - 10_000}"
        settings.append(f"board.j{board + 1}.clock={{{clock}}}")
    folder, expected = tmp_path / "run", simulated(load("chain", settings))
    run(folder, "chain", {}, *settings)
    assert decmesh.load(folder).summary["state_sha256"] == expected.state_sha256
    code, facts = replayed(folder)
    assert (code, facts["identical"]) == (ExitCode.OK, True), facts


@pytest.mark.parametrize("build", [assemble, build_board])
def test_a_rule_sees_its_timer_but_its_signals_have_the_plants_tick(build, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "recording_rule.py").write_text(RECORDING_RULE)
    settings = ["election.timer=free", "election.protocol=recording_rule:Rule", "election.rounds=2"]
    twin = Twin(load("paper", [*settings, "board.hip.clock.offset_ms=7"]), build)
    while twin.lockstep.plant.tick < 12:
        twin.tick()
    (rows,) = twin.boards[2].signal_rows()
    assert [(row.tick, *row.values) for row in rows.reports(0)] == [(7, 0), (8, 1), (9, 2)]


def test_a_rule_that_fails_after_skipped_rounds_replays_from_its_recorded_votes(monkeypatch):
    monkeypatch.chdir(PARTS.parent)
    settings = ["election.timer=gossip", "election.period_s=0.02", "election.rounds=16"]
    settings += [f"election.protocol={RULE}", "election.params={fail_after=170, board=2}"]
    settings += ["board.hip.clock.skew_ppm=10000", "run.duration_s=0.25"]
    assert first_difference(run_to_spool(load("paper", settings))) is None
