"""`clock.counts_from_boot`: the firmware's tick, and the elections that can still be judged."""

import shutil
from pathlib import Path

import numpy as np
import pytest

import decmesh
from decmesh.tolerance.plans.faults import Plan
from decmesh.tolerance.trials.trial import Trial
from module_agent.step.templates import write_template
from protocol.robot.scenario import ScenarioError
from tests.decmesh.emulation import needs_emulator
from tests.module_agent.step.projects import _cache, needs_compiler, project  # noqa: F401

# ruff: noqa: F811 - the fixture is imported
pytestmark = [pytest.mark.slow, needs_compiler]
KEY, UNJUDGED = "board.*.clock.counts_from_boot", "unjudged-elections"
SHARED_CLOCK_BOARD = Path(__file__).with_name("shared_clock_board.c")
"""The template `minimal` of release 0.7.0."""


def outage(joint, at_s=0.33):
    return {"at_s": at_s, "do": "unplug", "joint": joint, "duration_s": 0.007}


def run(folder, events, changes=None):
    settings = {KEY: True, "run.duration_s": 1.5, "unattended.how": "braked", "event": events}
    return decmesh.run(folder / "robot.toml", set=settings | (changes or {}))


@pytest.mark.parametrize("template", ["minimal", pytest.param("interrupts", marks=needs_emulator)])
def test_a_template_moves_as_with_a_shared_clock(tmp_path, template):
    write_template(template, tmp_path)
    own, shared = (run(tmp_path, [outage("hip")], {KEY: key}) for key in (True, False))
    assert own.summary["state_sha256"] == shared.summary["state_sha256"]
    assert own.measures["agreed"] == 1
    assert own.verdicts == shared.verdicts == []


@pytest.mark.parametrize(
    "changes", [{}, pytest.param({"board.hip.mcu.core": "cortex-m4f"}, marks=needs_emulator)]
)
def test_firmware_that_needs_a_shared_clock_fails_with_a_hint(project, changes):
    shutil.copy(SHARED_CLOCK_BOARD, project / "board.c")
    result = run(project, [outage("hip")], changes)
    assert result.status == "fail"
    assert any("clock of hip" in verdict.message for verdict in result.verdicts)


def test_the_tick_restarts_and_signals_keep_that_of_the_plant(project):
    source, send = project / "board.c", "  decmesh_send("
    record = 'decmesh_record("tick", in->readings.tick);'
    source.write_text(source.read_text().replace(send, record + send))
    result = run(project, [outage("hip")], {"board.hip.lumped_delay_ms": 10})
    ticks = np.asarray(result.signals["hip.tick"])
    assert ticks[:330].tolist() == list(range(330))
    assert ticks[337:].tolist() == list(range(-10, 1153))


@pytest.mark.parametrize(
    ("events", "changes", "elections"),
    [
        ([outage("all")], {}, 4),
        ([outage("all", 0.0)], {}, 0),
        ([outage("all")], {"board.ankle.clock.counts_from_boot": False}, 15),
        ([outage("hip"), outage("knee", 0.53), outage("ankle", 0.73)], {}, 15),
        ([outage("hip")], {"link.delay_ms": 2}, 4),
        ([], {"link.delay_ms": 2}, 15),
        ([outage("hip")], {"bus.ready_ms": 0.9}, 4),
    ],
)
def test_elections_count_until_the_time_of_the_plant_is_lost(project, events, changes, elections):
    required = ["agreed == 1", "agreed >= 0.1", "recovery_ms < 200", "overlap_ms < 500"]
    result = run(project, events, changes | {"require": required, "election.rounds": 12})
    kinds, status = {each.kind for each in result.verdicts}, "pass"
    if elections < 15:
        status = "inconclusive"
    assert len(result.epochs.number) == elections
    assert kinds - {"sole-exceeded"} == ({UNJUDGED} if elections < 15 else set())
    assert [each.status for each in result.requirements] == [status] * 3 + ["pass"]


def test_unjudged_elections_neither_fail_nor_confirm_a_trial(project):
    scenario = run(project, [outage("all")], {"require": ["agreed == 1"]}).scenario
    trial = Trial(scenario, Plan(()))
    outcome = trial.outcome(trial.evaluate())
    assert not outcome.failed
    assert "counts_from_boot" in outcome.unjudged


def test_other_boards_reject_the_key():
    with pytest.raises(ScenarioError, match=r"counts_from_boot: only a step board"):
        decmesh.run("paper", set={KEY: True})
