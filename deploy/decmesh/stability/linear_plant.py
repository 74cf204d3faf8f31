"""The body, its motors and its sensors as boards see them, made linear about the standing posture.

    z[k+1] = A z[k] + B u[k]    z: deviations of angles, rates, torques of motors with a lag, and
                                what sensors remember; u: the torques asked for, held for a tick

The standing posture is the one in which every controlled variable is at its reference. About it

    M q'' + D q' + K q = tau        K: of gravity (negative) and of the joints' own springs

with M and gravity as the plant itself computes them. The step over a tick is exact (`expm`).

What a board measures is linear in z too. Rates of an encoder's difference are filtered (see
`plant_server.hardware.sensors`); a link without an IMU is known from the one above and the joint
between. Limits, steps, noise and bias of the hardware are left out: they are not linear.
"""

from collections.abc import Sequence
from math import exp
from typing import NamedTuple

import numpy as np
from scipy.linalg import block_diag, expm

from decmesh.tabular.columns import Floats
from plant_server.body.articulated import chain_of
from plant_server.body.linkage import Linkage
from protocol.robot.scenario import BoardSettings, Controls, Scenario, structure_of
from protocol.robot.structure import GROUND

NEWTON_STEPS = 30
POSTURE_RAD = 1e-12
"""The posture is found when no controlled variable is further from its reference."""
DIFFERENCE_RAD = 1e-5
"""For the derivative of the joint torques of gravity, by central differences."""


class LinearPlant(NamedTuple):
    """A body of n joints with N numbers for a state."""

    step: Floats
    """A, (N, N)."""
    torques: Floats
    """B, (N, n)."""
    controlled: Floats
    """Each board's controlled variable, of z: (n, N)."""
    controlled_rates: Floats
    """Its rate as the board knows it, (n, N)."""
    links: Floats
    """Orientation in space of the link above each joint, (n, N)."""
    link_rates: Floats
    """Its rate as the board knows it, (n, N)."""
    sways: Floats
    """Sway of what each joint carries, (n, N)."""


def standing_posture_rad(boards: Sequence[BoardSettings]) -> Floats:
    """Orientations of the links with every controlled variable at its reference, (n,).

    Upright where there is no such posture.
    """
    references_rad = np.array([board.reference_rad for board in boards])
    links_rad = np.zeros(len(boards))
    for _ in range(NEWTON_STEPS):
        missing_rad = references_rad - _controlled_rad(boards, links_rad)
        if np.abs(missing_rad).max() < POSTURE_RAD:
            return links_rad
        gradient = _controlled_gradient(boards, _sway_gradient(boards, links_rad))
        try:
            links_rad = links_rad + np.linalg.solve(gradient, missing_rad)
        except np.linalg.LinAlgError:
            break
    return np.zeros(len(boards))


def linear_plant(scenario: Scenario) -> LinearPlant:
    """Linearise the robot of a scenario."""
    boards, tick_s = scenario.boards, scenario.run.tick_s
    n = len(boards)
    links_rad = standing_posture_rad(boards)
    step, torques = _motion(boards, links_rad, tick_s)
    step, torques, joint_rates = _measured_rates(boards, step, torques, tick_s)
    size = len(step)
    angles = np.eye(n, size)
    to_links = _carries(boards).T
    link_rates = _known_link_rates(boards, to_links @ np.eye(n, size, n), joint_rates)
    sway = _sway_gradient(boards, links_rad)
    gradient = _controlled_gradient(boards, sway)
    controlled_rates = gradient @ link_rates
    for i, board in enumerate(boards):
        if board.controls is Controls.JOINT_ANGLE:
            controlled_rates[i] = joint_rates[i]
    return LinearPlant(
        step,
        torques,
        gradient @ to_links @ angles,
        controlled_rates,
        to_links @ angles,
        link_rates,
        sway @ to_links @ angles,
    )


def _motion(
    boards: Sequence[BoardSettings], links_rad: Floats, tick_s: float
) -> tuple[Floats, Floats]:
    """Angles, rates and lagging motors over one tick, with the torques that are asked for held."""
    n = len(boards)
    structure = structure_of(boards)
    chain = chain_of([board.link for board in boards], structure=structure)
    angles_rad = np.array(structure.between(links_rad.tolist()))
    stiffness = _gravity_nm_rad(chain, angles_rad)
    stiffness += np.diag([board.passive.stiffness_nm_rad for board in boards])
    damping = np.diag([board.passive.damping_nm_s_rad for board in boards])
    mobility = np.linalg.inv(_mass_matrix(chain, angles_rad))
    lags_s = [board.actuator.lag_s for board in boards]
    lagging = [i for i, lag_s in enumerate(lags_s) if lag_s]
    size = 2 * n + len(lagging)
    flow, asked = np.zeros((size, size)), np.zeros((size, n))
    flow[:n, n : 2 * n] = np.eye(n)
    flow[n : 2 * n, : 2 * n] = -mobility @ np.hstack([stiffness, damping])
    asked[n : 2 * n] = mobility
    for at, i in enumerate(lagging, start=2 * n):
        asked[:, i], flow[n : 2 * n, at] = 0.0, mobility[:, i]
        flow[at, at], asked[at, i] = -1.0 / lags_s[i], 1.0 / lags_s[i]
    held = np.zeros((n, size + n))
    over_a_tick = expm(np.vstack([np.hstack([flow, asked]), held]) * tick_s)
    return over_a_tick[:size, :size], over_a_tick[:size, size:]


def _mass_matrix(chain: Linkage, angles_rad: Floats) -> Floats:
    """M, column by column: the torques of one joint's acceleration alone."""
    still, angles = [0.0] * chain.size, angles_rad.tolist()
    weight_nm = np.array(chain.inverse_nm(angles, still, still))
    columns = [
        np.array(chain.inverse_nm(angles, still, unit)) - weight_nm
        for unit in np.eye(chain.size).tolist()
    ]
    return np.array(columns).T


def _gravity_nm_rad(chain: Linkage, angles_rad: Floats) -> Floats:
    """How the torques that hold the body change with its angles, (n, n)."""
    still = [0.0] * chain.size
    columns = []
    for change_rad in DIFFERENCE_RAD * np.eye(chain.size):
        ahead = np.array(chain.bias_nm((angles_rad + change_rad).tolist(), still))
        behind = np.array(chain.bias_nm((angles_rad - change_rad).tolist(), still))
        columns.append((ahead - behind) / (2.0 * DIFFERENCE_RAD))
    return np.array(columns).T


def _measured_rates(
    boards: Sequence[BoardSettings], step: Floats, torques: Floats, tick_s: float
) -> tuple[Floats, Floats, Floats]:
    """Add what encoders remember whose difference is the rate; the rates that are measured."""
    n, size = len(boards), len(step)
    filtered = [i for i, board in enumerate(boards) if board.sensors.differentiates]
    memory = np.zeros((2 * len(filtered), 2 * len(filtered)))
    grown = block_diag(step, memory)
    rates = np.eye(n, len(grown), n)
    for order, i in enumerate(filtered):
        last_angle, last_rate = size + 2 * order, size + 2 * order + 1
        filter_s = boards[i].sensors.joint_rate_filter_s
        share = 1.0 - exp(-tick_s / filter_s) if filter_s else 1.0
        rates[i] = 0.0
        rates[i, [i, last_angle, last_rate]] = share / tick_s, -share / tick_s, 1.0 - share
        grown[last_angle, i] = 1.0
        grown[last_rate] = rates[i]
    return grown, np.vstack([torques, np.zeros((len(memory), n))]), rates


def _known_link_rates(
    boards: Sequence[BoardSettings], link_rates: Floats, joint_rates: Floats
) -> Floats:
    """Rates of the links as boards know them: by an own IMU, or from the board above."""
    known, children = link_rates.copy(), structure_of(boards).children
    for i in range(len(boards) - 1, -1, -1):
        if children[i] and not boards[i].imu:
            first, *_ = children[i]
            known[i] = known[first] - joint_rates[first]
    return known


def _carries(boards: Sequence[BoardSettings]) -> Floats:
    """Whether each joint carries each link, 1 or 0, (n, n)."""
    structure, found = structure_of(boards), np.zeros((len(boards), len(boards)))
    for joint in range(len(boards)):
        found[joint, structure.carried(joint)] = 1.0
    return found


def _moments_kg_m(boards: Sequence[BoardSettings]) -> Floats:
    """First moment of each link and of what it carries, about its joint, (n,)."""
    masses_kg = np.array([board.link.mass_kg for board in boards])
    above_kg = np.array(structure_of(boards).above(masses_kg.tolist()))
    coms_m = np.array([board.link.com_m for board in boards])
    lengths_m = np.array([board.link.length_m for board in boards])
    moments: Floats = masses_kg * coms_m + above_kg * lengths_m
    return moments


def _turned_kg_m(boards: Sequence[BoardSettings], links_rad: Floats) -> tuple[Floats, Floats]:
    """The same, forward and up, with the links in a posture, each (n,)."""
    moments = _moments_kg_m(boards)
    x, y = moments * np.sin(links_rad), moments * np.cos(links_rad)
    ahead = np.array([board.link.mass_kg * board.link.com_forward_m for board in boards])
    if ahead.any():
        x, y = x + ahead * np.cos(links_rad), y - ahead * np.sin(links_rad)
    return x, y


def _sway_gradient(boards: Sequence[BoardSettings], links_rad: Floats) -> Floats:
    """How the sway of what each joint carries changes with the links' orientations, (n, n)."""
    x, y = _carried_kg_m(boards, links_rad)
    forward, up = _turned_kg_m(boards, links_rad)
    turned = np.outer(y, up) + np.outer(x, forward)
    gradient: Floats = _carries(boards) * turned / (x * x + y * y)[:, None]
    return gradient


def _carried_kg_m(boards: Sequence[BoardSettings], links_rad: Floats) -> tuple[Floats, Floats]:
    """First moment, forward and up, of all that each joint carries."""
    forward, up = _turned_kg_m(boards, links_rad)
    structure = structure_of(boards)
    return np.array(structure.gathered(forward.tolist())), np.array(structure.gathered(up.tolist()))


def _controlled_gradient(boards: Sequence[BoardSettings], sway: Floats) -> Floats:
    """How each controlled variable changes with the links' orientations, (n, n)."""
    gradient, parents = np.eye(len(boards)), structure_of(boards).parents
    for i, board in enumerate(boards):
        match board.controls:
            case Controls.BODY_SWAY:
                gradient[i] = sway[i]
            case Controls.JOINT_ANGLE:
                if parents[i] != GROUND:
                    gradient[i, parents[i]] = -1.0
            case Controls.LINK_ORIENTATION:
                pass
    return gradient


def _controlled_rad(boards: Sequence[BoardSettings], links_rad: Floats) -> Floats:
    """Each controlled variable in a posture, (n,)."""
    x, y = _carried_kg_m(boards, links_rad)
    sways_rad = np.arctan2(x, y)
    joints_rad = np.array(structure_of(boards).between(links_rad.tolist()))
    by_kind = {
        Controls.BODY_SWAY: sways_rad,
        Controls.JOINT_ANGLE: joints_rad,
        Controls.LINK_ORIENTATION: links_rad,
    }
    return np.array([by_kind[board.controls][i] for i, board in enumerate(boards)])
