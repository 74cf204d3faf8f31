"""The body, motors and sensors as seen by the boards, linearised about the standing posture.

    z[k+1] = A z[k] + B u[k]    z: deviations of angles, rates, lagged motor torques and sensor
                                filter states; u: the demanded torques, held for a tick

In the standing posture, every controlled variable is at its reference. About this posture,

    M q'' + D q' + K q = tau        K: the stiffness of gravity (negative) and of the joint springs

with M and gravity computed by the plant's own dynamics. The discretisation is exact.

The boards' measurements are also linear in z. Rates obtained by differencing an encoder are
filtered (see `plant_server.hardware.sensors`). The rate of a segment without an IMU follows from
the segment above and the joint between them. Hardware limits, quantisation, noise and bias are
omitted, because they are not linear.
"""

from collections.abc import Sequence
from math import exp, frexp
from typing import NamedTuple

import numpy as np

from decmesh.tabular.columns import Floats
from plant_server.body.articulated import chain_of
from plant_server.body.linkage import Linkage
from protocol.robot.scenario import BoardSettings, Controls, Scenario, structure_of
from protocol.robot.structure import GROUND

NEWTON_STEPS = 30
POSTURE_TOLERANCE_RAD = 1e-12
"""The tolerance on each controlled variable when solving for the standing posture."""
DIFFERENCE_RAD = 1e-5
"""The step of the central differences for the derivative of the gravity torques."""
TAYLOR_TERMS = 18
"""For a matrix with a norm below 1, the remainder of the exponential series is below 1e-17."""


class LinearPlant(NamedTuple):
    """The linear model of a body with n joints and N states."""

    step: Floats
    """The state transition matrix A, (N, N)."""
    torques: Floats
    """The input matrix B, (N, n)."""
    controlled: Floats
    """The map from z to each board's controlled variable, (n, N)."""
    controlled_rates: Floats
    """The map to the measured rates of the controlled variables, (n, N)."""
    segments: Floats
    """The map to the orientation in space of the segment above each joint, (n, N)."""
    segment_rates: Floats
    """The map to the measured rates of the segments, (n, N)."""
    sways: Floats
    """The map to the sway of the mass that each joint supports, (n, N)."""
    joint_rates: Floats
    """The map to the measured rates of the joints, (n, N)."""
    sway_gradient: Floats
    """The derivative of each joint's sway by the segment orientations, (n, n)."""
    com_height_m: float
    """The height of the body's centre of mass above the lowest joint."""


def standing_posture_rad(boards: Sequence[BoardSettings]) -> Floats:
    """Return the segment orientations with every controlled variable at its reference, (n,).

    Returns the upright posture if no such posture is found.
    """
    references_rad = np.array([board.reference_rad for board in boards])
    segments_rad = np.zeros(len(boards))
    for _ in range(NEWTON_STEPS):
        residual_rad = references_rad - _controlled_rad(boards, segments_rad)
        if np.abs(residual_rad).max() < POSTURE_TOLERANCE_RAD:
            return segments_rad
        gradient = _controlled_gradient(boards, _sway_gradient(boards, segments_rad))
        try:
            segments_rad = segments_rad + np.linalg.solve(gradient, residual_rad)
        except np.linalg.LinAlgError:
            break
    return np.zeros(len(boards))


def linear_plant(scenario: Scenario) -> LinearPlant:
    """Linearise the robot of a scenario."""
    boards, tick_s = scenario.boards, scenario.run.tick_s
    n = len(boards)
    segments_rad = standing_posture_rad(boards)
    step, torques = _motion(boards, segments_rad, tick_s)
    step, torques, joint_rates = _measured_rates(boards, step, torques, tick_s)
    size = len(step)
    angles = np.eye(n, size)
    to_segments = _support_matrix(boards).T
    segment_rates = _measured_segment_rates(boards, to_segments @ np.eye(n, size, n), joint_rates)
    sway = _sway_gradient(boards, segments_rad)
    gradient = _controlled_gradient(boards, sway)
    controlled_rates = gradient @ segment_rates
    for i, board in enumerate(boards):
        if board.controls is Controls.JOINT_ANGLE:
            controlled_rates[i] = joint_rates[i]
    _, up_kg_m = _supported_moments_kg_m(boards, segments_rad)
    return LinearPlant(
        step=step,
        torques=torques,
        controlled=gradient @ to_segments @ angles,
        controlled_rates=controlled_rates,
        segments=to_segments @ angles,
        segment_rates=segment_rates,
        sways=sway @ to_segments @ angles,
        joint_rates=joint_rates,
        sway_gradient=sway,
        com_height_m=float(up_kg_m[0]) / sum(board.link.mass_kg for board in boards),
    )


def _motion(
    boards: Sequence[BoardSettings], segments_rad: Floats, tick_s: float
) -> tuple[Floats, Floats]:
    """Return A and B for the angles, rates and motor lags, with torques held for one tick."""
    n = len(boards)
    structure = structure_of(boards)
    chain = chain_of([board.link for board in boards], structure=structure)
    angles_rad = np.array(structure.joint_angles(segments_rad.tolist()))
    stiffness = _gravity_nm_rad(chain, angles_rad)
    stiffness += np.diag([board.passive.stiffness_nm_rad for board in boards])
    damping = np.diag([board.passive.damping_nm_s_rad for board in boards])
    mobility = np.linalg.inv(_mass_matrix(chain, angles_rad))
    lags_s = [board.actuator.lag_s for board in boards]
    lagging = [i for i, lag_s in enumerate(lags_s) if lag_s]
    size = 2 * n + len(lagging)
    dynamics, inputs = np.zeros((size, size)), np.zeros((size, n))
    dynamics[:n, n : 2 * n] = np.eye(n)
    dynamics[n : 2 * n, : 2 * n] = -mobility @ np.hstack([stiffness, damping])
    inputs[n : 2 * n] = mobility
    for row, i in enumerate(lagging, start=2 * n):
        inputs[:, i], dynamics[n : 2 * n, row] = 0.0, mobility[:, i]
        dynamics[row, row], inputs[row, i] = -1.0 / lags_s[i], 1.0 / lags_s[i]
    held = np.zeros((n, size + n))
    discrete = matrix_exponential(np.vstack([np.hstack([dynamics, inputs]), held]) * tick_s)
    return discrete[:size, :size], discrete[:size, size:]


def matrix_exponential(matrix: Floats) -> Floats:
    """Return exp(matrix), by scaling and squaring.

    Every `decmesh test` needs this, and importing scipy's `expm` takes longer than the analysis.
    The identity is added last, so that squaring does not round away the small entries.
    """
    squarings = max(0, frexp(np.linalg.norm(matrix, 1))[1])
    scaled = np.ldexp(matrix, -squarings)
    change = np.zeros_like(scaled)
    for term in range(TAYLOR_TERMS, 0, -1):
        change = (scaled + scaled @ change) / term
    for _ in range(squarings):
        change = 2.0 * change + change @ change
    exponential: Floats = np.eye(len(matrix)) + change
    return exponential


def _mass_matrix(chain: Linkage, angles_rad: Floats) -> Floats:
    """Compute M column by column, from the torques for a unit acceleration of each joint."""
    zeros, angles = [0.0] * chain.size, angles_rad.tolist()
    weight_nm = np.array(chain.inverse_nm(angles, zeros, zeros))
    columns = [
        np.array(chain.inverse_nm(angles, zeros, unit)) - weight_nm
        for unit in np.eye(chain.size).tolist()
    ]
    return np.array(columns).T


def _gravity_nm_rad(chain: Linkage, angles_rad: Floats) -> Floats:
    """Return the derivative of the static holding torques by the joint angles, (n, n)."""
    zeros = [0.0] * chain.size
    columns = []
    for change_rad in DIFFERENCE_RAD * np.eye(chain.size):
        ahead = np.array(chain.bias_nm((angles_rad + change_rad).tolist(), zeros))
        behind = np.array(chain.bias_nm((angles_rad - change_rad).tolist(), zeros))
        columns.append((ahead - behind) / (2.0 * DIFFERENCE_RAD))
    return np.array(columns).T


def _measured_rates(
    boards: Sequence[BoardSettings], step: Floats, torques: Floats, tick_s: float
) -> tuple[Floats, Floats, Floats]:
    """Add the filter states of encoder-derived rates. Return A, B and the measured-rate map."""
    n, size = len(boards), len(step)
    filtered = [i for i, board in enumerate(boards) if board.sensors.differentiates]
    filter_states = 2 * len(filtered)
    extended = np.pad(step, (0, filter_states))
    rates = np.eye(n, len(extended), n)
    for order, i in enumerate(filtered):
        last_angle, last_rate = size + 2 * order, size + 2 * order + 1
        filter_s = boards[i].sensors.joint_rate_filter_s
        share = 1.0 - exp(-tick_s / filter_s) if filter_s else 1.0
        rates[i] = 0.0
        rates[i, [i, last_angle, last_rate]] = share / tick_s, -share / tick_s, 1.0 - share
        extended[last_angle, i] = 1.0
        extended[last_rate] = rates[i]
    return extended, np.vstack([torques, np.zeros((filter_states, n))]), rates


def _measured_segment_rates(
    boards: Sequence[BoardSettings], segment_rates: Floats, joint_rates: Floats
) -> Floats:
    """Return the segment rates as measured: by a board's own IMU, or from the board above."""
    measured, children = segment_rates.copy(), structure_of(boards).children
    for i in range(len(boards) - 1, -1, -1):
        if children[i] and not boards[i].imu:
            first, *_ = children[i]
            measured[i] = measured[first] - joint_rates[first]
    return measured


def _support_matrix(boards: Sequence[BoardSettings]) -> Floats:
    """Return a matrix that is 1 where a joint supports a segment and 0 elsewhere, (n, n)."""
    structure, supports = structure_of(boards), np.zeros((len(boards), len(boards)))
    for joint in range(len(boards)):
        supports[joint, structure.carried(joint)] = 1.0
    return supports


def _rotated_moments_kg_m(
    boards: Sequence[BoardSettings], segments_rad: Floats
) -> tuple[Floats, Floats]:
    """Return the forward and upward first moment of each segment and its load about its joint."""
    links = [board.link for board in boards]
    above_kg = np.array(structure_of(boards).sums_above([link.mass_kg for link in links]))
    own_kg_m = np.array([link.mass_kg * link.com_m for link in links])
    moments = own_kg_m + above_kg * [link.length_m for link in links]
    x, y = moments * np.sin(segments_rad), moments * np.cos(segments_rad)
    ahead = np.array([link.mass_kg * link.com_forward_m for link in links])
    if ahead.any():
        x, y = x + ahead * np.cos(segments_rad), y - ahead * np.sin(segments_rad)
    return x, y


def _sway_gradient(boards: Sequence[BoardSettings], segments_rad: Floats) -> Floats:
    """Return the derivative of each joint's body sway by the segment orientations, (n, n)."""
    x, y = _supported_moments_kg_m(boards, segments_rad)
    forward, up = _rotated_moments_kg_m(boards, segments_rad)
    numerator = np.outer(y, up) + np.outer(x, forward)
    gradient: Floats = _support_matrix(boards) * numerator / (x * x + y * y)[:, None]
    return gradient


def _supported_moments_kg_m(
    boards: Sequence[BoardSettings], segments_rad: Floats
) -> tuple[Floats, Floats]:
    """Return the forward and upward first moments of the mass that each joint supports."""
    forward, up = _rotated_moments_kg_m(boards, segments_rad)
    sums = structure_of(boards).subtree_sums
    return np.array(sums(forward.tolist())), np.array(sums(up.tolist()))


def _controlled_gradient(boards: Sequence[BoardSettings], sway: Floats) -> Floats:
    """Return the derivative of each controlled variable by the segment orientations, (n, n)."""
    gradient, parents = np.eye(len(boards)), structure_of(boards).parents
    for i, board in enumerate(boards):
        if board.controls == Controls.BODY_SWAY:
            gradient[i] = sway[i]
        elif board.controls == Controls.JOINT_ANGLE and parents[i] != GROUND:
            gradient[i, parents[i]] = -1.0
    return gradient


def _controlled_rad(boards: Sequence[BoardSettings], segments_rad: Floats) -> Floats:
    """Return each controlled variable in a posture, (n,)."""
    x, y = _supported_moments_kg_m(boards, segments_rad)
    sways_rad = np.arctan2(x, y)
    joints_rad = np.array(structure_of(boards).joint_angles(segments_rad.tolist()))
    by_kind = {
        Controls.BODY_SWAY: sways_rad,
        Controls.JOINT_ANGLE: joints_rad,
        Controls.LINK_ORIENTATION: segments_rad,
    }
    return np.array([by_kind[board.controls][i] for i, board in enumerate(boards)])
