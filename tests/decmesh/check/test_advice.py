"""Advice passes the validator and stabilises the loop; `check` reports both verdicts."""

import json
import shlex

import pytest
from typer.testing import CliRunner

from decmesh.api.scenario import EditableScenario
from decmesh.cli.application import app
from decmesh.prediction.loop.switched import switched_stability
from decmesh.scenario.load import load
from tests.decmesh.check.advised import stability_with_advice
from tests.decmesh.check.headline import expected_code
from tests.decmesh.prediction.bodies import chain
from tests.decmesh.prediction.random_bodies import long_run

pytestmark = pytest.mark.slow

RATCHET = ["board.*.servo.gravity_weight=0.3", "election.period_s=0.02"]


def advice(source, settings):
    result = stability_with_advice(
        load(source, settings), lambda more: load(source, [*settings, *more])
    )
    return list(result.advice)


def check(settings, *flags):
    options = [argument for setting in settings for argument in ("--set", setting)]
    result = CliRunner().invoke(app, ["check", "paper", *options, *flags])
    assert result.exit_code == expected_code(result.stdout)
    return result.stdout


@pytest.mark.parametrize(
    "settings",
    [
        ["board.2.servo.kd_nm_s_rad=150"],
        ["board.*.servo.kd_nm_s_rad=3000"],
        ["board.0.servo.kp_nm_rad=10", "board.0.servo.load_stiffness_nm_rad=10"],
        ["run.tick_ms=10", "run.substeps=auto", "board.*.lumped_delay_ms=300"],
        [*RATCHET, "link.delay_ms=1"],
    ],
)
def test_advice_is_valid_and_stable(settings):
    overrides = advice("paper", settings)
    assert overrides
    assert "election.enabled=false" not in overrides
    assert switched_stability(load("paper", [*settings, *overrides])).stable is True


def test_a_chain_at_its_shortest_delays_gets_a_shorter_tick(tmp_path):
    source = chain(tmp_path, 9)
    overrides = advice(source, ["election.enabled=false"])
    assert any(override.startswith("run.tick_ms=") for override in overrides)
    assert long_run(load(source, ["run.duration_s=0.3"]))[0] == "grows"
    assert long_run(load(source, ["run.duration_s=0.3", *overrides]))[0] != "grows"


def test_printed_advice_can_be_pasted_and_makes_a_run_converge():
    first, *_, last = check(RATCHET).splitlines()
    assert first.startswith("paper: not stable with elections;")
    overrides = shlex.split(last[last.index("--set") :])[1::2]
    assert check([*RATCHET, *overrides]).startswith("paper: valid;")
    small = ["board.*.initial_deg=0.1", "run.duration_s=80"]
    assert long_run(load("paper", [*RATCHET, *overrides, *small]))[0] == "converges"


def test_json_and_python_have_both_verdicts():
    loop = json.loads(check(RATCHET, "--json"))["loop"]
    assert (loop["stable"], loop["stable_with_elections"]) == (True, False)
    changes = {"board.*.servo.gravity_weight": 0.3, "election.period_s": 0.02}
    result = EditableScenario("paper", changes).check()
    assert (result.stable, result.stable_with_elections) == (True, False)
    assert list(result.advice) == loop["advice"]


def test_link_delay_fails_with_the_rounds_that_work():
    assert check(["link.delay_ms=2"]).startswith("paper: elections fail;")
    (warning,) = json.loads(check(["link.delay_ms=2"], "--json"))["warnings"]
    assert "election.rounds=6" in warning
