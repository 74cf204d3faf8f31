"""Stability verdicts, stabilising ranges, and their text."""

from pathlib import Path

import pytest
from msgspec import structs

from decmesh.check.text.stability_text import margins_table, verdict
from decmesh.prediction.network.planar_robots import planar_robot
from decmesh.prediction.stability import stability
from decmesh.scenario.load import load
from tests.decmesh.emulation import loadable
from tests.decmesh.prediction.bodies import four_joints

CHATTERING = ["board.2.servo.kd_nm_s_rad=150"]


def kd(*values: float) -> list[str]:
    return [f"board.{i}.servo.kd_nm_s_rad={value!r}" for i, value in enumerate(values)]


@pytest.mark.slow
@pytest.mark.parametrize("name", loadable())
def test_every_built_in_scenario_is_stable(name: str) -> None:
    """Scenarios with a custom controller or nonlinear estimators get a reason instead."""
    result = stability(planar_robot(load(name), 0) if name == "biped" else load(name))
    if name == "computed-torque":
        assert result.stable is None
        assert "hip" in str(result.hindrance)
    elif name == "dec-pendulum":
        assert result.stable is None
        assert "ankle" in str(result.hindrance)
    else:
        assert result.stable is True


@pytest.mark.slow
def test_excessive_kd_is_named_with_its_stable_range() -> None:
    scenario = load("paper", CHATTERING)
    result = stability(scenario)
    line = verdict(scenario, result)
    assert result.culprit == "hip"
    assert line.startswith("loop not stable: hip oscillates at 28 Hz")
    assert "13.1 ms" in line
    assert "board.hip.servo.kd_nm_s_rad between 0.412 and 61.1" in line
    assert line.endswith("or board.hip.lumped_delay_ms of at most 4")
    assert [joint.bounded for joint in result.joints] == [False, False, True]


@pytest.mark.slow
@pytest.mark.parametrize(("change", "expected"), [(0.99, True), (1.01, False)])
def test_suggested_kd_bound_is_the_stability_limit(change: float, *, expected: bool) -> None:
    hip = stability(load("paper", CHATTERING)).joints[2]
    assert hip.kd_nm_s_rad is not None
    high = hip.kd_nm_s_rad.high * change
    assert stability(load("paper", kd(116.49, 16.55, high))).stable is expected


@pytest.mark.slow
@pytest.mark.parametrize(("delay_ms", "expected"), [(4, True), (5, False)])
def test_suggested_delay_is_the_stability_limit(delay_ms: int, *, expected: bool) -> None:
    settings = [*CHATTERING, f"board.2.lumped_delay_ms={delay_ms}"]
    assert stability(load("paper", settings)).stable is expected


@pytest.mark.slow
def test_untuned_gains_of_four_joints_destabilise_the_knee(tmp_path: Path) -> None:
    scenario = load(four_joints(tmp_path))
    result = stability(scenario)
    assert (result.stable, result.culprit) == (False, "knee")
    assert "board.knee.servo.kd_nm_s_rad below 28.5" in verdict(scenario, result)


@pytest.mark.slow
def test_all_dampings_are_lowered_if_no_single_joint_suffices(tmp_path: Path) -> None:
    source, values = four_joints(tmp_path), (1200.0, 500.0, 500.0, 10.0)
    scenario = load(source, kd(*values))
    result = stability(scenario)
    assert not any(joint.bounded for joint in result.joints)
    assert result.kd_factor is not None
    assert stability(load(source, kd(*(result.kd_factor * value for value in values)))).stable


@pytest.mark.slow
def test_gains_are_derived_from_the_body_if_no_damping_suffices() -> None:
    weak = [f"board.0.servo.{gain}=10" for gain in ("kp_nm_rad", "load_stiffness_nm_rad")]
    scenario = load("paper", weak)
    result = stability(scenario)
    assert result.derived is not None
    assert result.derived.kp_nm_rad == pytest.approx((465.98, 245.25, 73.57), rel=1e-3)
    kp = [
        f"board.{i}.servo.{gain}={value!r}"
        for i, value in enumerate(result.derived.kp_nm_rad)
        for gain in ("kp_nm_rad", "load_stiffness_nm_rad")
    ]
    assert stability(load("paper", [*kp, *kd(*result.derived.kd_nm_s_rad)])).stable
    assert "339 ms" in verdict(scenario, result)


@pytest.mark.slow
def test_a_suggested_delay_is_at_least_one_tick_per_hop() -> None:
    """This K_d needs a delay of 1 ms, but data from the hip takes 2 ms to reach the ankle."""
    settings = ["board.0.servo.kd_nm_s_rad=12000"]
    assert stability(load("paper", settings)).joints[0].delay_s_max is None


@pytest.mark.slow
def test_delays_at_their_minimum_are_not_reported_as_too_long() -> None:
    delays = [f"board.{i}.lumped_delay_ms={100 * (2 - i)}" for i in range(3)]
    scenario = load(
        "paper", ["run.tick_ms=100", "run.substeps=auto", "election.period_s=1", *delays]
    )
    line = verdict(scenario, stability(scenario))
    assert "2 ticks" in line


@pytest.mark.slow
def test_shorter_delay_is_the_only_remedy_for_an_excessive_one() -> None:
    scenario = load("paper", ["board.0.lumped_delay_ms=300"])
    line = verdict(scenario, stability(scenario))
    assert line.endswith(" stable with board.ankle.lumped_delay_ms of at most 123")


def test_model_with_too_many_states_is_not_analysed() -> None:
    scenario = load("paper", ["board.0.lumped_delay_ms=2000"])
    line = verdict(scenario, stability(scenario))
    assert "2,029" in line
    assert "1,000" in line


@pytest.mark.slow
def test_ill_conditioned_model_is_not_analysed() -> None:
    """A scenario file cannot contain such values, but a `Scenario` object can."""
    scenario = load("paper")
    stiff = structs.replace(scenario.boards[0].passive, damping_nm_s_rad=1e300)
    ankle = structs.replace(scenario.boards[0], passive=stiff)
    result = stability(structs.replace(scenario, boards=(ankle, *scenario.boards[1:])))
    assert result.stable is None
    assert "ill-conditioned" in str(result.hindrance)


def test_the_table_has_a_row_for_each_joint() -> None:
    scenario = load("paper")
    table = margins_table(scenario, stability(scenario))
    columns = [list(column.cells) for column in table.columns]
    assert columns[0] == ["ankle", "knee", "hip"]
    assert columns[2] == ["19.5 to 2,063", "0 to 39.3", "0.412 to 61.1"]
    assert columns[5] == ["123 ms", "28 ms", "72 ms"]
