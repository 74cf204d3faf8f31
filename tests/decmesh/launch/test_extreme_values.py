"""C and Python end a valid scenario in the same way, however extreme its values are."""

import json
import os
import re
from math import inf

import pytest

from decmesh.launch.native.choice import LOOP_AVAILABLE, LOOP_VARIABLE
from decmesh.metrics.measures.names import names_needing
from decmesh.metrics.measures.record import Needs
from decmesh.metrics.measures.table import MEASURES
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from module_agent.backend import BACKEND_VARIABLE
from protocol.robot.scenario import Scenario, ScenarioError
from tests.decmesh.launch.extreme_robots import extreme_scenario

pytestmark = [
    pytest.mark.skipif(not LOOP_AVAILABLE, reason="installed without a C compiler"),
    pytest.mark.filterwarnings("error", "ignore:Inertia matrix is too close to singular"),
]

SEEDS = range(int(os.environ.get("DECMESH_LOOP_SEEDS", "12")))
SHORT = "run.duration_s=0.04"
RANKED = re.compile(r"(latency|rounds|decision)_(p50|p99|max)")
"""The percentiles in which a failed election counts as infinite."""


def common_ending(scenario: Scenario) -> str:
    """Run a scenario in C and in Python, analyse it, and return the ending of both."""
    native = simulated(scenario)
    with pytest.MonkeyPatch.context() as patch:
        for variable in (LOOP_VARIABLE, BACKEND_VARIABLE):
            patch.setenv(variable, "python")
        python = simulated(scenario)
    assert len({(run.ending, run.ticks, run.state_sha256) for run in (native, python)}) == 1
    analysis = RunAnalysis(native)
    further = names_needing(Needs.SECOND_RUN)
    measures = {name: analysis.measure(name) for name in MEASURES if name not in further}
    ranked = {name for name, value in measures.items() if value == inf and RANKED.match(name)}
    json.dumps([analysis.summary, measures | dict.fromkeys(ranked)], allow_nan=False)
    return native.ending


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_random_extreme_values(seed: int) -> None:
    scenario, changes = extreme_scenario(seed)
    print(changes)  # Shown after a failure.
    common_ending(scenario)


@pytest.mark.parametrize(
    ("setting", "ending"),
    [
        ("board.hip.actuator.torque_step_nm=1e-310", "diverged"),
        ("board.hip.passive.stiffness_nm_rad=5e-324", "complete"),
        ("board.ankle.passive.damping_nm_s_rad=5e-324", "complete"),
        ("board.hip.estimators.lag_ms=1e-310", "complete"),
    ],
)
def test_overflow_and_underflow(setting: str, ending: str) -> None:
    assert common_ending(load("paper", [SHORT, setting])) == ending


def test_a_length_whose_square_overflows_is_rejected() -> None:
    with pytest.raises(ScenarioError):
        load("paper", ["board.hip.link.length_m=1e200"])


@pytest.mark.parametrize("at_s", [0.001, 0.015])
def test_a_module_on_a_segment_whose_imu_has_failed(at_s: float) -> None:
    events = (
        '{at_s=0.0, do="sensor", joint="hip", sensor="imu", fault="off"},'
        f' {{at_s={at_s}, do="plug", joint="neck", module="head"}}'
    )
    settings = [SHORT, "failsafe.mode=fail-operational", f"event=[{events}]"]
    assert common_ending(load("add-module", settings)) == "complete"
