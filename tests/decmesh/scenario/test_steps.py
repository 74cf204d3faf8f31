"""Steps of the integration: chosen or refused when a scenario is read, by the key at fault."""

import pytest
from msgspec.structs import replace

from decmesh.scenario.load import load
from decmesh.scenario.reading import available
from plant_server.session.step_check import check_steps
from protocol.robot.scenario import SUBSTEPS_MAX, ScenarioError

DAMPER = "board.1.passive.damping_nm_s_rad=2000"


def complaint(*settings: str) -> str:
    with pytest.raises(ScenarioError) as error:
        load("paper", list(settings))
    line = str(error.value)
    assert "\n" not in line
    return line.partition("paper.toml: ")[2]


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
def test_too_few_steps_are_refused_by_the_key_at_fault_and_what_would_do(
    settings: list[str], key: str, value: str
) -> None:
    """What it says would do does, and one less does not."""
    line = complaint(*settings)
    assert line.startswith(f"{key}: {value} within ")
    needed = int(line.partition("run.substeps=")[2].split()[0])
    assert load("paper", [*settings, f"run.substeps={needed}"]).run.substeps == needed
    assert f"run.substeps={needed} " in complaint(*settings, f"run.substeps={needed - 1}")


@pytest.mark.parametrize("settings", [[], [DAMPER]])
def test_auto_is_the_least_that_is_accepted_and_a_number_in_the_recording(
    settings: list[str],
) -> None:
    """So the scenario means the same, and has the same digest, as one that says the number."""
    chosen = load("paper", [*settings, "run.substeps=auto"])
    assert chosen.digest == load("paper", [*settings, f"run.substeps={chosen.run.substeps}"]).digest
    assert chosen.run.substeps == (7 if settings else 1)


@pytest.mark.parametrize("substeps", ["auto", str(SUBSTEPS_MAX)])
def test_what_no_number_of_steps_follows_is_refused(substeps: str) -> None:
    line = complaint("board.1.passive.damping_nm_s_rad=1e7", f"run.substeps={substeps}")
    assert line.startswith("board.1.passive.damping_nm_s_rad: 1e+07 moves the knee")
    assert f"{SUBSTEPS_MAX}; reduce run.tick_ms" in line


@pytest.mark.parametrize("name", available(emulated=True))
def test_the_scenarios_that_come_along_need_no_more_steps_than_they_have(name: str) -> None:
    written = load(name)
    assert load(name, ["run.substeps=auto"]).digest == written.digest


@pytest.mark.parametrize(
    ("substeps", "message"),
    [
        ("automatic", "run.substeps: input should be a valid integer, not 'automatic'"),
        ("0", "run.substeps: input should be greater than or equal to 1"),
        ("1001", "run.substeps: input should be less than or equal to 1000"),
    ],
)
def test_substeps_are_a_number_or_auto(substeps: str, message: str) -> None:
    assert complaint(f"run.substeps={substeps}") == message


def test_a_body_that_hangs_is_not_judged() -> None:
    """It is not near upright, where the body is looked at; and no file can say that it hangs."""
    coarse = load("paper", [DAMPER, "run.substeps=7"])
    coarse = replace(coarse, run=replace(coarse.run, substeps=1))
    with pytest.raises(ScenarioError, match="substeps=7 "):
        check_steps(coarse)
    check_steps(replace(coarse, run=replace(coarse.run, fallen_below=-2.0)))
