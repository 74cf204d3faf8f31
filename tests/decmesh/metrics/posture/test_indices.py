from dataclasses import replace
from math import degrees, exp, pi, sqrt
from pathlib import Path

import numpy as np
import pytest
from msgspec import structs

from decmesh.metrics.posture.indices import (
    Energy,
    Indices,
    Variable,
    energy,
    indices,
    samples,
)
from decmesh.recording.posture import com_m, joint_positions_m
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.load import load
from decmesh.tabular.columns import Floats
from decmesh.verdict.analysis import RunAnalysis
from protocol.robot.hardware import Segment
from protocol.robot.scenario import Controls
from tests.decmesh.recordings import run

PENDULUM = """
[election]
rounds = 1
[[board]]
joint = "base"
controls = "{controls}"
initial_deg = 5.0
lumped_delay_ms = 0.0
imu = true
[board.servo]
kp_nm_rad = 300.0
kd_nm_s_rad = 60.0
[board.link]
name = "{link}"
mass_kg = 10.0
length_m = 1.0
com_m = 0.5
"""


@pytest.fixture(scope="module")
def one_second_run() -> Trajectory:
    return run("paper", "run.duration_s=1")


def indices_of(times_s: Floats, values_rad: Floats, reference_rad: float = 0.0) -> Indices:
    return indices(times_s, Variable("TS", reference_rad, values_rad))


def damped_cosine(damping: float, rate_rad_s: float, duration_s: float) -> tuple[Floats, Floats]:
    """Return a second-order step response from 1 rad to 0, released at rest."""
    times_s = np.arange(round(duration_s * 100)) / 100
    omega = rate_rad_s * sqrt(1 - damping**2)
    phase = omega * times_s
    sine = damping / sqrt(1 - damping**2) * np.sin(phase)
    return times_s, np.exp(-damping * rate_rad_s * times_s) * (np.cos(phase) + sine)


def test_overshoot_of_a_damped_cosine_matches_the_formula() -> None:
    damping = 0.3
    result = indices_of(*damped_cosine(damping, 2.0, 20.0))
    expected = degrees(exp(-pi * damping / sqrt(1 - damping**2)))
    # The nearest sample is up to 5 ms from the peak, and so lower by (rate x 5 ms)^2 / 2.
    assert result.overshoot_deg == pytest.approx(expected, rel=1e-4)


def test_rise_is_the_first_sample_at_or_past_the_reference() -> None:
    times_s, values = damped_cosine(0.3, 2.0, 20.0)
    result = indices_of(times_s, values)
    assert result.rise_s is not None
    assert result.rise_90_s is not None
    at, at_90 = round(result.rise_s * 100), round(result.rise_90_s * 100)
    assert values[at] <= 0.0 < values[at - 1]
    assert values[at_90] <= 0.1 < values[at_90 - 1]


def test_settling_in_the_band_is_the_last_sample_outside_two_percent() -> None:
    times_s = np.arange(1000) / 100
    result = indices_of(times_s, np.exp(-times_s))
    assert result.settling_band_s == 3.91  # ln 50 = 3.912
    assert result.rise_s is None
    assert result.overshoot_deg == 0.0


def test_paper_settling_time_follows_the_last_sample_outside_the_final_band() -> None:
    """The author's code computes `t(min(L, last + 1))` on the samples 0:0.01:9.99."""
    times_s = np.arange(1000) / 100
    assert indices_of(times_s, 1.0 + np.exp(-times_s)).settling_paper_s == 3.91  # 3.90 is outside
    step = np.where(times_s < 5.0, 1.5, 1.0)
    assert indices_of(times_s, step).settling_paper_s == 5.0
    assert indices_of(times_s, np.ones(1000)).settling_paper_s == 0.0


def test_paper_settling_time_is_the_last_sample_if_the_final_value_is_zero() -> None:
    times_s = np.arange(1000) / 100
    for rate in (0.5, 3.0, 30.0):
        approach = np.exp(-rate * times_s)
        assert indices_of(times_s, approach - approach[-1]).settling_paper_s == 9.99
    assert indices_of(times_s, np.exp(-3.0 * times_s)).settling_paper_s == 9.99


def test_variable_that_ends_outside_the_band_has_no_settling_time() -> None:
    times_s = np.arange(100) / 100
    assert indices_of(times_s, 1.0 - 0.5 * times_s).settling_band_s is None


@pytest.mark.parametrize("reference_rad", [0.0, 0.2])
def test_a_start_at_the_reference_has_no_overshoot(reference_rad: float) -> None:
    times_s = np.arange(100) / 100
    result = indices_of(times_s, reference_rad + 0.1 * np.sin(times_s), reference_rad)
    assert (result.overshoot_deg, result.rise_s, result.rise_90_s) == (None, 0.0, 0.0)


def test_standing_still_at_the_reference_is_settled() -> None:
    result = indices_of(np.arange(100) / 100, np.zeros(100))
    assert result == Indices(None, 0.0, 0.0, 0.0, 0.0)


def test_indices_do_not_change_with_the_mirror_image(one_second_run: Trajectory) -> None:
    mirrored = replace(
        one_second_run,
        angles_rad=-one_second_run.angles_rad,
        rates_rad_s=-one_second_run.rates_rad_s,
        torques_nm=-one_second_run.torques_nm,
    )
    assert RunAnalysis(mirrored).indices == RunAnalysis(one_second_run).indices
    assert energy(mirrored) == energy(one_second_run)


@pytest.mark.parametrize("offset_rad", [-0.5, 0.25])
def test_indices_except_paper_settling_are_invariant_under_an_offset(
    offset_rad: float,
) -> None:
    times_s, values = damped_cosine(0.2, 3.0, 10.0)
    original, shifted = (
        indices_of(times_s, values),
        indices_of(times_s, values + offset_rad, offset_rad),
    )
    assert shifted.overshoot_deg == pytest.approx(original.overshoot_deg)
    assert shifted[1:3] == original[1:3]
    assert shifted.settling_band_s == original.settling_band_s


def test_s21_samples_are_every_tenth_state_without_the_last(one_second_run: Trajectory) -> None:
    sampled = samples(one_second_run)
    assert sampled.states.tolist() == list(range(0, 1000, 10))
    assert sampled.times_s[-1] == 0.99


@pytest.mark.parametrize("tick_ms", [0.5, 4.0, 20.0])
def test_s21_sampling_rate_is_100_hz_for_any_tick_length(tick_ms: float) -> None:
    sampled = samples(run("paper", *with_tick(tick_ms)))
    assert len(sampled.times_s) == 20
    assert np.abs(sampled.states * tick_ms / 1e3 - sampled.times_s).max() <= tick_ms / 2e3 + 1e-12


def with_tick(tick_ms: float) -> list[str]:
    delays = [f"board.{i}.lumped_delay_ms={max(2 * tick_ms, 4.0)}" for i in range(3)]
    tick = [f"run.tick_ms={tick_ms}", "run.substeps=auto"]
    return ["run.duration_s=0.2", *tick, "election.period_s=0.2", *delays]


def test_controlled_variables_match_those_of_the_boards(one_second_run: Trajectory) -> None:
    """The servo reports the same variable one lumped delay of 10 ticks later."""
    variables = RunAnalysis(one_second_run).variables
    assert [variable.name for variable in variables] == ["TS", "KNEE", "BS"]
    for variable, board in zip(variables, (2, 1, 0), strict=True):
        reported_rad = one_second_run.controlled_rad[10::10, board]
        np.testing.assert_allclose(variable.values_rad[:-1], reported_rad, atol=1e-14)


def test_centre_of_mass_of_a_straight_body() -> None:
    boards = load("paper").boards
    upright = np.zeros((1, 3))
    # (10 x 0.25 + 10 x 0.75 + 30 x 1.25) / 50
    assert com_m(boards, upright).tolist() == [[0.0, 0.95]]
    assert joint_positions_m(boards, upright)[0, :, 1].tolist() == [0.0, 0.5, 1.0, 1.5]
    np.testing.assert_allclose(com_m(boards, upright + pi / 2), [[0.95, 0.0]], atol=1e-15)


@pytest.mark.parametrize(
    ("controls", "link", "name"),
    [
        ("body-sway", "body", "BS"),
        ("joint-angle", "body", "BASE"),
        ("link-orientation", "body", "BASE_LINK"),
        ("link-orientation", "trunk", "TS"),
    ],
)
def test_a_single_segment_has_one_variable(
    tmp_path: Path, controls: str, link: str, name: str
) -> None:
    path = tmp_path / "pendulum.toml"
    path.write_text(PENDULUM.format(controls=controls, link=link), encoding="utf-8")
    pendulum = run(str(path), "run.duration_s=0.3")
    assert list(RunAnalysis(pendulum).indices) == [name]
    stats = RunAnalysis(pendulum).elections
    assert stats is not None
    assert stats.rounds_to_agreement == {"0": 3, "never": 0}


def test_duplicate_variable_names_are_made_unique(one_second_run: Trajectory) -> None:
    same = tuple(
        structs.replace(board, controls=Controls.LINK_ORIENTATION)
        for board in one_second_run.scenario.boards
    )
    scenario = structs.replace(one_second_run.scenario, boards=same, link_names=("trunk",) * 3)
    variables = RunAnalysis(replace(one_second_run, scenario=scenario)).variables
    assert [variable.name for variable in variables] == [
        "TS",
        "knee/link-orientation",
        "ankle/link-orientation",
    ]


def test_energy_of_a_known_motion(one_second_run: Trajectory) -> None:
    """One joint applies 2 N m while it moves by +0.3 rad and then by -0.1 rad."""
    path_rad = np.concatenate([np.linspace(0.0, 0.3, 501), np.linspace(0.3, 0.2, 501)[1:]])
    angles_rad = np.zeros((1001, 3))
    angles_rad[:, 1] = path_rad
    torques_nm = np.full((1000, 3), 2.0)
    work = energy(replace(one_second_run, angles_rad=angles_rad, torques_nm=torques_nm))
    assert work == pytest.approx(Energy(positive=0.6, absolute=0.8, net=0.4))


def test_net_work_equals_the_gain_in_mechanical_energy(one_second_run: Trajectory) -> None:
    """Without friction, the work of the joints becomes potential and kinetic energy."""
    upright, initial = one_second_run.orientations_rad[-1:], one_second_run.orientations_rad[:1]
    boards = one_second_run.scenario.boards
    height_m = com_m(boards, upright)[0, 1] - com_m(boards, initial)[0, 1]
    gained_j = 50.0 * 9.81 * height_m + kinetic_j(one_second_run)
    # With torques held during a tick, the integrator conserves energy to fourth order.
    assert energy(one_second_run).net == pytest.approx(gained_j, rel=1e-4)


def kinetic_j(trajectory_: Trajectory) -> float:
    """Return the final kinetic energy, using finite differences of each segment's centre."""
    boards, step_s = trajectory_.scenario.boards, 1e-6
    final_rad = trajectory_.orientations_rad[-1:]
    rates = np.cumsum(trajectory_.rates_rad_s[-1:], axis=1)
    energy_j = 0.0
    for i, board in enumerate(boards):
        link = board.link

        def centre(angles: Floats, link: Segment = link, i: int = i) -> Floats:
            direction = np.array([np.sin(angles[0, i]), np.cos(angles[0, i])])
            lower: Floats = joint_positions_m(boards, angles)[0, i] + link.com_m * direction
            return lower

        speed = (centre(final_rad + step_s * rates) - centre(final_rad)) / step_s
        energy_j += 0.5 * link.mass_kg * float(speed @ speed)
        energy_j += 0.5 * link.inertia_kg_m2 * float(rates[0, i]) ** 2
    return energy_j


def test_non_finite_final_state_is_ignored(one_second_run: Trajectory) -> None:
    angles_rad = one_second_run.angles_rad.copy()
    angles_rad[-1] = [np.inf, -np.inf, np.nan]
    broken = replace(one_second_run, angles_rad=angles_rad)
    assert RunAnalysis(broken).indices == RunAnalysis(one_second_run).indices
    lost_j = energy(one_second_run).net - energy(broken).net
    last_j = float(
        (one_second_run.torques_nm[-1] * np.diff(one_second_run.angles_rad[-2:], axis=0)[0]).sum()
    )
    assert lost_j == pytest.approx(last_j, abs=1e-12)


def test_a_fallen_body_is_measured_up_to_its_fall() -> None:
    gains = ("kp_nm_rad", "kd_nm_s_rad", "gravity_weight")
    limp = [f"board.{i}.servo.{gain}=0" for i in range(3) for gain in gains]
    fallen = run("paper", "run.duration_s=1", *limp)
    assert fallen.ending == "fell"
    assert RunAnalysis(fallen).indices["TS"].settling_band_s is None
    assert energy(fallen) == Energy(0.0, 0.0, 0.0)


@pytest.mark.parametrize(("ticks", "epochs"), [(2, 0), (3, 1), (102, 1), (103, 2), (1000, 10)])
def test_an_epoch_counts_once_its_last_round_has_run(
    one_second_run: Trajectory, ticks: int, epochs: int
) -> None:
    stats = RunAnalysis(cut(one_second_run, ticks)).elections
    assert stats is not None
    assert stats.epochs == epochs
    assert sum(stats.rounds_to_agreement.values()) == epochs
    assert stats.enabled_0 + stats.enabled_1 + stats.enabled_2_or_more == epochs


def cut(whole: Trajectory, ticks: int) -> Trajectory:
    return replace(
        whole,
        angles_rad=whole.angles_rad[: ticks + 1],
        rates_rad_s=whole.rates_rad_s[: ticks + 1],
        torques_nm=whole.torques_nm[:ticks],
        asked_nm=whole.asked_nm[:ticks],
        controlled_rad=whole.controlled_rad[:ticks],
        enabled=whole.enabled[:ticks],
        epoch=whole.epoch[:ticks],
        round=whole.round[:ticks],
        urgency=whole.urgency[:ticks],
        candidate=whole.candidate[:ticks],
    )


def test_max_consensus_is_reached_in_a_healthy_network(one_second_run: Trajectory) -> None:
    """On a line of three boards, a maximum in the middle takes one round and one at an end two."""
    stats = RunAnalysis(one_second_run).elections
    assert stats is not None
    assert set(stats.rounds_to_agreement) <= {"1", "2", "never"}
    assert stats.rounds_to_agreement["never"] == 0
    assert stats.enabled_1 == stats.epochs == 10


def test_rounds_and_enabled_boards_of_synthetic_epochs(one_second_run: Trajectory) -> None:
    """Four epochs of four ticks agree at once, after one round, after two rounds, and never."""
    cases = [
        ([[3, 3, 3]] * 3, [[2, 2, 2]] * 3, [0, 0, 1]),
        ([[1, 5, 2], [5, 5, 5], [5, 5, 5]], [[0, 1, 2], [1, 1, 1], [1, 1, 1]], [0, 1, 0]),
        ([[9, 5, 2], [9, 9, 5], [9, 9, 9]], [[0, 1, 2], [0, 0, 1], [0, 0, 0]], [0, 0, 0]),
        ([[9, 5, 2], [9, 9, 5], [9, 9, 5]], [[0, 1, 2], [0, 0, 1], [0, 0, 1]], [1, 1, 1]),
    ]
    election = structs.replace(
        one_second_run.scenario.election, enabled=True, period_ticks=4, rounds=2
    )
    scenario = structs.replace(one_second_run.scenario, election=election)
    stats = RunAnalysis(
        replace(
            cut(one_second_run, 16),
            scenario=scenario,
            epoch=np.repeat(np.arange(4), 4)[:, None] * np.ones((1, 3), dtype=np.int64),
            round=np.tile([0, 1, 2, 2], 4)[:, None] * np.ones((1, 3), dtype=np.int64),
            urgency=np.array([row for u, _, _ in cases for row in (*u, u[-1])], dtype=float),
            candidate=np.array([row for _, c, _ in cases for row in (*c, c[-1])]),
            enabled=np.array([y for _, _, y in cases for _ in range(4)]),
        )
    ).elections
    assert stats is not None
    # In the first epoch all boards hold the maximum from the start, without a message.
    assert stats.rounds_to_agreement == {"0": 1, "1": 1, "2": 1, "never": 1}
    assert (stats.epochs, stats.enabled_0, stats.enabled_1, stats.enabled_2_or_more) == (4, 1, 2, 1)


def test_a_board_outside_an_epoch_does_not_count_in_it(one_second_run: Trajectory) -> None:
    absent = one_second_run.epoch.copy()
    absent[:, 2] = -1
    stats = RunAnalysis(replace(cut(one_second_run, 100), epoch=absent[:100])).elections
    assert stats is not None
    # The others forward the absent board's urgency, which no member started with.
    assert stats.rounds_to_agreement == {"never": 1}
    assert stats.enabled_0 == 1


def test_no_election_statistics_without_elections() -> None:
    assert (
        RunAnalysis(run("paper", "run.duration_s=0.1", "election.enabled=false")).elections is None
    )


@pytest.mark.parametrize("errors", [[1.0, 0.5, 0.2], [1.0, 0.05, 0.5]], ids=["short", "returns"])
def test_a_variable_that_does_not_end_near_its_reference_has_no_overshoot(errors) -> None:
    assert indices_of(np.arange(3) / 100, np.array(errors)).overshoot_deg is None
