"""Integration substeps are chosen or validated on loading; errors name the responsible key."""

import pytest
from msgspec.structs import replace

from decmesh.scenario.load import load
from plant_server.session.step_check import check_steps
from protocol.robot.scenario import SUBSTEPS_MAX, ScenarioError
from tests.decmesh.emulation import loadable
from tests.decmesh.scenario.error_text import without_source

DAMPER = "board.1.passive.damping_nm_s_rad=2000"


def load_error(*settings: str) -> str:
    with pytest.raises(ScenarioError) as error:
        load("paper", list(settings))
    line = str(error.value)
    assert "\n" not in line
    return without_source(line)


@pytest.mark.parametrize(
    ("settings", "key", "value"),
    [
        ([DAMPER], "board.1.passive.damping_nm_s_rad", "2000 moves the knee"),
        (
            ["board.1.passive.damping_nm_s_rad=1e5"],
            "board.1.passive.damping_nm_s_rad",
            "100000 moves the knee",
        ),
        (
            ["board.2.passive.stiffness_nm_rad=1e6"],
            "board.2.passive.stiffness_nm_rad",
            "1e+06 moves the hip",
        ),
        (
            ["board.1.unattended={how='passive', damping_nm_s_rad=3000}", DAMPER],
            "board.1.unattended.damping_nm_s_rad",
            "3000 moves the knee",
        ),
        (
            ["unattended.how=passive", "unattended.damping_nm_s_rad=3000"],
            "unattended.damping_nm_s_rad",
            "3000 moves the hip",
        ),
        (
            ["run.tick_ms=20"] + [f"board.{i}.lumped_delay_ms=100" for i in range(3)],
            "run.tick_ms",
            "gravity moves the thigh",
        ),
    ],
)
def test_too_few_substeps_are_rejected_with_the_key_and_the_minimum(
    settings: list[str], key: str, value: str
) -> None:
    """The recommended number of substeps is accepted, and one less is rejected."""
    line = load_error(*settings)
    assert line.startswith(f"{key}: {value} within ")
    needed = int(line.partition("run.substeps=")[2].split()[0])
    assert load("paper", [*settings, f"run.substeps={needed}"]).run.substeps == needed
    assert f"run.substeps={needed} " in load_error(*settings, f"run.substeps={needed - 1}")


@pytest.mark.parametrize("settings", [[], [DAMPER]])
def test_auto_resolves_to_the_minimum_number_of_substeps(
    settings: list[str],
) -> None:
    """The digest therefore equals that of a scenario that specifies the number."""
    chosen = load("paper", [*settings, "run.substeps=auto"])
    assert chosen.digest == load("paper", [*settings, f"run.substeps={chosen.run.substeps}"]).digest
    assert chosen.run.substeps == (7 if settings else 1)


@pytest.mark.parametrize("substeps", ["auto", str(SUBSTEPS_MAX)])
def test_dynamics_too_fast_for_any_substeps_are_rejected(substeps: str) -> None:
    line = load_error("board.1.passive.damping_nm_s_rad=1e7", f"run.substeps={substeps}")
    assert line.startswith("board.1.passive.damping_nm_s_rad: 1e+07 moves the knee")
    assert f"{SUBSTEPS_MAX}; reduce run.tick_ms" in line


@pytest.mark.slow
@pytest.mark.parametrize("name", loadable())
def test_built_in_scenarios_use_the_minimum_substeps(name: str) -> None:
    scenario = load(name)
    assert load(name, ["run.substeps=auto"]).digest == scenario.digest


@pytest.mark.parametrize(
    ("substeps", "message"),
    [
        ("automatic", "run.substeps: 'automatic' is not a whole number; write e.g. 2 or \"auto\""),
        ("0", "run.substeps: 0 is too small; use at least 1"),
        ("1001", "run.substeps: 1001 is too large; use at most 1000"),
    ],
)
def test_substeps_are_a_number_or_auto(substeps: str, message: str) -> None:
    assert load_error(f"run.substeps={substeps}") == message


def test_a_hanging_body_is_not_checked() -> None:
    """The check linearises around upright. No scenario file can describe a hanging body."""
    coarse = load("paper", [DAMPER, "run.substeps=7"])
    coarse = replace(coarse, run=replace(coarse.run, substeps=1))
    with pytest.raises(ScenarioError, match="substeps=7 "):
        check_steps(coarse)
    check_steps(replace(coarse, run=replace(coarse.run, fallen_below=-2.0)))
