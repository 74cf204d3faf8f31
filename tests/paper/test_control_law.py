"""The boards together implement the paper's control law.

Each board knows one segment and its neighbours' frames. The reference is a central controller that
knows the whole body in every tick and exchanges no messages. It is written from the paper's
equations alone: forward kinematics of all segments, the lumped delay as a look-up of past samples,
and an election as one argmax. Each drives its own body. If the network delivers every frame in
time, their outputs must agree.
"""

from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pytest
from numpy.typing import NDArray

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.firmware.config import board_config
from module_agent.firmware.control.gains import effective_gains
from module_agent.firmware.sensing.kinematics import NO_MASS
from plant_server.body.articulated import ShortChain
from plant_server.body.body import Body
from protocol.robot.gains import load_stiffness_nm_rad
from protocol.robot.scenario import Scenario
from protocol.wire.frames import Observation, decode, encode
from tests.backends import simulated_on

pytestmark = pytest.mark.slow

Floats = NDArray[np.float64]


class Sample(NamedTuple):
    """The state of the whole body at one instant, from forward kinematics."""

    alpha: Floats
    """Controlled variable of each module (BS, KNEE or TS in the paper)."""
    alpha_dot: Floats
    theta: Floats
    """Orientations of the segments in space."""
    theta_dot: Floats
    alpha_com: Floats
    """Sway about each joint of the centre of mass that it supports."""
    load: Floats
    """m g h of the mass that each joint supports, with h of the current posture."""


class CentralLaw:
    """The paper's equation for tau, with a restoring sign and the integral from its text.

    tau_i = -[G_g alpha_CoM,i + G_servo (K_p eps_i + K_d d(alpha_i)/dt + K_i int eps_i)] at t - D
    """

    def __init__(self, scenario: Scenario) -> None:
        boards, election = scenario.boards, scenario.election
        segments, servos = [board.link for board in boards], [board.servo for board in boards]
        self.controls = [board.controls.value for board in boards]
        self.mass = np.array([segment.mass_kg for segment in segments])
        self.length = np.array([segment.length_m for segment in segments])
        self.com = np.array([segment.com_m for segment in segments])
        self.kp = np.array([servo.kp_nm_rad for servo in servos])
        self.kd = np.array([servo.kd_nm_s_rad for servo in servos])
        self.ki = np.array([servo.ki_nm_rad_s for servo in servos])
        self.g_servo = np.array([servo.g_servo for servo in servos])
        self.gravity_weight = np.array([servo.gravity_weight for servo in servos])
        self.derives_load = np.array([servo.heard != "nothing" for servo in servos])
        self.derives_gains = np.array([servo.heard == "gains" for servo in servos])
        self.reference = np.array([board.reference_rad for board in boards])
        self.delay_ticks = [board.lumped_delay_ticks for board in boards]
        self.tick_s = scenario.run.tick_s
        self.election = election if election.enabled else None
        self.holds_orientation = election.disabled_holds == "link-orientation"
        self.past: list[Sample] = []
        self.y = np.ones(len(boards), dtype=bool)
        self.alpha_bar = np.zeros(len(boards))
        self.integral = np.zeros(len(boards))
        self.w_0 = np.zeros(len(boards))

    def sample(self, q: Floats, q_dot: Floats) -> Sample:
        """Compute the forward kinematics of all segments, from the foot up."""
        theta, theta_dot = np.cumsum(q), np.cumsum(q_dot)
        along = np.stack([np.sin(theta), np.cos(theta)])
        across = np.stack([np.cos(theta), -np.sin(theta)]) * theta_dot
        # Positions and velocities of the joints and of the segments' centres of mass.
        joint = np.cumsum(self.length * along, axis=1) - self.length * along
        joint_dot = np.cumsum(self.length * across, axis=1) - self.length * across
        com, com_dot = joint + self.com * along, joint_dot + self.com * across

        size = len(theta)
        sway, sway_dot, load = np.empty(size), np.empty(size), np.empty(size)
        for i in range(size):
            weights = self.mass[i:] / self.mass[i:].sum()
            x, z = (com[:, i:] - joint[:, i : i + 1]) @ weights
            x_dot, z_dot = (com_dot[:, i:] - joint_dot[:, i : i + 1]) @ weights
            sway[i] = np.arctan2(x, z)
            load[i] = 9.81 * self.mass[i:].sum() * np.sqrt(x * x + z * z)
            sway_dot[i] = (x_dot * z - x * z_dot) / (x * x + z * z)
        choices = {
            "body-sway": (sway, sway_dot),
            "joint-angle": (q, q_dot),
            "link-orientation": (theta, theta_dot),
        }
        alpha = np.array([choices[name][0][i] for i, name in enumerate(self.controls)])
        alpha_dot = np.array([choices[name][1][i] for i, name in enumerate(self.controls)])
        return Sample(alpha, alpha_dot, theta, theta_dot, sway, load)

    def torques_nm(self, k: int, q: Floats, q_dot: Floats) -> Floats:
        """Return the torques of tick k = 0, 1, ..., given the state at its start."""
        self.past.append(self.sample(q, q_dot))
        # The body is at rest before the release, so sample 0 stands for all earlier ones.
        old = [self.past[max(0, k - delay)] for delay in self.delay_ticks]
        delayed = Sample(*(np.array([s[f][i] for i, s in enumerate(old)]) for f in range(6)))
        held = delayed.theta if self.holds_orientation else delayed.alpha
        self.elect(k, np.abs(delayed.alpha - self.reference), held)
        error = np.where(self.y, delayed.alpha - self.reference, held - self.alpha_bar)
        rate = delayed.alpha_dot
        if self.holds_orientation:
            rate = np.where(self.y, rate, delayed.theta_dot)
        self.integral = self.integral + error * self.tick_s
        servo = self.kp * error + self.kd * rate + self.ki * self.integral
        load = np.where(self.derives_load, delayed.load, self.kp)
        servo = np.where(self.derives_gains, load, 1.0) * servo
        gravity = self.gravity_weight * load * delayed.alpha_com
        return np.asarray(-(gravity + self.g_servo * servo))

    def elect(self, k: int, w: Floats, held: Floats) -> None:
        """Freeze w at k T_e. After R rounds, set y_i = 1 for the argmax only."""
        if self.election is None:
            return
        epoch_tick = k % self.election.period_ticks
        if epoch_tick == 0:
            self.w_0 = w
        if epoch_tick == self.election.rounds:
            y = np.arange(len(w)) == np.argmax(self.w_0)
            deactivated = self.y & ~y
            self.alpha_bar = np.where(deactivated, held, self.alpha_bar)
            self.y = y


class Run(NamedTuple):
    """The signals of a run under the central controller."""

    angles_rad: Floats
    torques_nm: Floats
    controlled_rad: Floats
    enabled: NDArray[np.bool_]


def run_centrally(scenario: Scenario) -> Run:
    law, boards = CentralLaw(scenario), scenario.boards
    orientations = np.array([board.initial_rad for board in boards])
    body = Body(
        ShortChain([board.link for board in boards]),
        initial_angles_rad=np.diff(orientations, prepend=0.0).tolist(),
        tick_s=scenario.run.tick_s,
        substeps=scenario.run.substeps,
    )
    angles, torques, controlled, enabled = [body.angles_rad], [], [], []
    for k in range(scenario.run.ticks):
        tau = law.torques_nm(k, np.array(body.angles_rad), np.array(body.rates_rad_s))
        body.step(tau.tolist())
        angles.append(body.angles_rad)
        torques.append(tau)
        old = [law.past[max(0, k - delay)].alpha for delay in law.delay_ticks]
        controlled.append([alpha[i] for i, alpha in enumerate(old)])
        enabled.append(law.y)
    return Run(np.array(angles), np.array(torques), np.array(controlled), np.array(enabled))


def assert_same_controller(scenario: Scenario) -> None:
    """Assert that every signal of both firmwares agrees to 1e-12 of its largest magnitude.

    The two controllers do the same arithmetic in a different order, so each torque differs by a few
    roundings of its largest terms, about 1e-15 relative. The loop is stable and does not amplify
    this, and 1e-12 leaves a factor of 1000 for 2000 ticks. One sample taken a tick too early or
    late, in one term of one board, causes a difference of 1e-3.
    """
    central = run_centrally(scenario)
    limits = [board.servo.torque_limit_nm for board in scenario.boards]
    assert (np.abs(central.torques_nm) < limits).all()  # The paper has no saturation.
    for backend in ("python", "c"):
        boards = simulated_on(backend, scenario)
        assert boards.ending == "complete", backend
        assert (boards.enabled == central.enabled).all(), backend
        for actual, expected in (
            (boards.angles_rad, central.angles_rad),
            (boards.torques_nm, central.torques_nm),
            (boards.controlled_rad, central.controlled_rad),
        ):
            largest = np.abs(expected).max(axis=0)
            assert (np.abs(actual - expected).max(axis=0) <= 1e-12 * largest).all(), backend


@pytest.mark.parametrize(
    "overrides",
    [
        ["election.enabled=false"],
        ["election.enabled=true"],
        ["election.disabled_holds=link-orientation"],
        ["election.rounds=5", "board.1.reference_deg=3", "board.2.reference_deg=-2"],
        ["board.0.lumped_delay_ms=2", "board.1.lumped_delay_ms=7", "board.2.lumped_delay_ms=0"],
        ["board.0.imu=true", "board.1.imu=true", "board.0.lumped_delay_ms=4"],
        ["board.*.servo.g_servo=0.9", "run.tick_ms=2"],
    ],
    ids=["original", "distributed", "figure-4", "references", "own-delays", "more-imus", "gain"],
)
def test_three_boards_match_the_papers_controller(overrides: list[str]) -> None:
    """Two seconds of the paper's experiment, and variations that separate its terms."""
    assert_same_controller(load("paper", ["run.duration_s=2", *overrides]))


FIVE_SEGMENTS = """
description = "Five links, none like another, every kind of controlled variable."

[run]
duration_s = 2.0

[election]
enabled = {elections}
period_s = 0.05
rounds = 4
"""

FIVE_BOARDS = [
    # joint, controls, delay in ms, initial and reference in degrees; mass, length, com; K_p, K_d
    ("ankle", "body-sway", 4, -3.0, 1.0, 8.0, 0.45, 0.26, 500.0, 125.0),
    ("knee", "joint-angle", 3, -5.0, -4.0, 12.0, 0.40, 0.21, 330.0, 30.0),
    ("hip", "body-sway", 9, 6.0, 0.0, 16.0, 0.30, 0.17, 190.0, 30.0),
    ("waist", "joint-angle", 5, 9.0, 2.0, 14.0, 0.30, 0.12, 90.0, 8.0),
    ("neck", "link-orientation", 1, -8.0, -2.0, 5.0, 0.25, 0.11, 8.0, 1.5),
]


def five_segments(folder: Path, *, elections: bool, derived_gains: bool = False) -> Scenario:
    """Load a five-segment chain whose ankle has a delay of 4 ticks, 4 hops from the IMU.

    Gravity compensation always follows the received body data; with `derived_gains`, all gains do.
    """
    text = FIVE_SEGMENTS.format(elections=str(elections).lower())
    for joint, controls, delay, initial, reference, mass, length, com, kp, kd in FIVE_BOARDS:
        gains = "kd_s = 0.15" if derived_gains else f"kp_nm_rad = {kp}, kd_nm_s_rad = {kd}"
        text += f"""
[[board]]
joint = "{joint}"
controls = "{controls}"
lumped_delay_ms = {delay}.0
initial_deg = {initial}
reference_deg = {reference}
imu = {str(joint == "neck").lower()}
servo = {{ {gains}, ki_per_s = 0.3, gravity_weight = 0.7 }}
link = {{ name = "l_{joint}", mass_kg = {mass}, length_m = {length}, com_m = {com} }}
"""
    path = folder / "five_links.toml"
    path.write_text(text, encoding="utf-8")
    return load(str(path))


@pytest.mark.quick_cases(1)
@pytest.mark.parametrize("elections", [False, True])
def test_five_boards_match_the_central_controller(tmp_path: Path, *, elections: bool) -> None:
    """The firmware is not specific to three segments, and a delay may equal its hops."""
    assert_same_controller(five_segments(tmp_path, elections=elections))


@pytest.mark.quick_cases(1)
@pytest.mark.parametrize("elections", [False, True])
def test_gains_derived_from_body_data_match_the_central_controller(
    tmp_path: Path, *, elections: bool
) -> None:
    """K_p is m g h of the supported mass in the current posture; no board is given it."""
    scenario = five_segments(tmp_path, elections=elections, derived_gains=True)
    assert {board.servo.heard for board in scenario.boards} == {"gains"}
    assert_same_controller(scenario)


def test_a_straight_body_gives_the_gains_of_table_i() -> None:
    """The knee is the exception: the table counts only the trunk and omits the thigh."""
    boards = load("paper").boards
    ankle, knee, hip = load_stiffness_nm_rad(boards)
    assert (ankle, knee, hip) == pytest.approx((465.975, 245.25, 73.575), rel=1e-12)
    trunk_only_nm_rad = 9.81 * boards[2].link.mass_kg * (0.5 + boards[2].link.com_m)
    assert trunk_only_nm_rad == pytest.approx(220.725, rel=1e-12)
    table_i = [board.servo.kp_nm_rad for board in boards]
    assert table_i == pytest.approx((ankle, trunk_only_nm_rad, hip), abs=6e-3)


def test_a_custom_law_gets_the_gains_of_table_i_times_g_servo() -> None:
    config = board_config(load("paper", ["board.ankle.servo.g_servo=0.5"]), "ankle")
    expected = 0.5 * 465.98, 0.5 * 116.49, 0.5 * 0.2 * 465.98, 0.8 * 465.98
    assert effective_gains(config, NO_MASS) == pytest.approx(expected)


def test_winners_change_in_the_compared_runs(tmp_path: Path) -> None:
    """The comparisons above include boards that win, lose and win again.

    The paper's ankle never has the largest error in these two seconds; the five-segment body moves
    more.
    """
    for scenario, winners_min in (
        (load("paper", ["run.duration_s=2"]), 2),
        (five_segments(tmp_path, elections=True), 4),
    ):
        enabled = run_centrally(scenario).enabled
        first_latch = scenario.election.rounds
        winners = enabled[first_latch:].argmax(axis=1)
        assert len(set(winners.tolist())) >= winners_min
        assert np.count_nonzero(np.diff(winners)) >= 4


def test_board_knows_only_its_own_segment(tmp_path: Path) -> None:
    """Locality of the wiring: a board has only its mechanical neighbours and its segment."""
    scenario = five_segments(tmp_path, elections=True)
    boards = [board for board in Twin(scenario).boards if board is not None]
    wires = [board.config.neighbours for board in boards]
    assert wires == [(1,), (0, 2), (1, 3), (2, 4), (3,)]
    for board, settings in zip(boards, scenario.boards, strict=True):
        assert board.config.link == settings.link
        assert len(board.receivers) == len(board.config.neighbours)


def warm_up_frames(scenario: Scenario, perturbed: int | None) -> Iterator[list[tuple[bytes, ...]]]:
    """Yield all link frames of each warm-up tick, perturbing one board's sensors in tick -5.

    The body is locked, so the perturbation can propagate only through link frames.
    """
    twin = Twin(scenario)
    lockstep = twin.lockstep
    boards = [board for board in twin.boards if board is not None]
    while (tick := lockstep.plant.tick) < 0:
        sent = []
        for board, (index, payload) in zip(boards, lockstep.open(), strict=True):
            observation = decode(Observation, payload)
            assert index == board.config.index
            if tick == -5 and index == perturbed:
                exact = observation.readings
                altered = exact._replace(
                    joint_rad=exact.joint_rad + 1e-6, imu_rad=exact.imu_rad + 2e-6
                )
                observation = observation._replace(readings=altered)
            sent.append(twin.step_python_board(board, board.decode_next(encode(observation))).links)
        for sender, links in enumerate(sent):
            for receiver, link in zip(boards[sender].config.neighbours, links, strict=True):
                # Deliver only to neighbours, on their shared link.
                twin.deliver(sender, receiver, link)
        lockstep.close()
        yield sent


@pytest.mark.parametrize(
    ("perturbed", "expected_ticks"),
    [
        (4, {4: -5, 3: -4, 2: -3, 1: -2}),  # Down from the IMU; the ankle does not forward it.
        (0, {0: -5, 1: -4, 2: -3, 3: -2}),  # Up from the foot; the neck does not forward it.
        (2, {2: -3, 1: -2, 3: -2}),  # Both ways, once the foot's and IMU's samples arrive.
    ],
)
def test_data_travels_one_hop_per_tick(
    tmp_path: Path, perturbed: int, expected_ticks: dict[int, int]
) -> None:
    """Locality in time: a reading of tick k reaches the frames of a board n hops away in k + n.

    It cannot be sooner, however fast the network is (S4). It cannot be later, or a delay equal to
    the number of hops would not be met. A sample is forwarded once it is complete. The hip's is
    complete when the neck's and the foot's of the same tick have arrived, over two links each.
    """
    scenario = five_segments(tmp_path, elections=True)
    first_changed: dict[int, int] = {}
    pairs = zip(warm_up_frames(scenario, None), warm_up_frames(scenario, perturbed), strict=True)
    for tick, (baseline, changed) in enumerate(pairs, start=-9):
        for board in range(5):
            if baseline[board] != changed[board]:
                first_changed.setdefault(board, tick)
    assert first_changed == expected_ticks
