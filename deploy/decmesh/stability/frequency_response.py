"""The closed loop on the unit circle, where deviations neither grow nor die out.

    Q(z) = S + z^-delay W(z) P(z)       P: the robot, from torques to its state, (zI - A)^-1 B
                                        W: the servos; S: 1, or z - 1 where a servo integrates

A servo with an integral is multiplied by z - 1, so that its row is finite at z = 1 as well. The
roots of the whole are those of det Q(z) det(zI - A): their work does not grow with the delays.
"""

from math import pi
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from decmesh.stability.closed_loop import ClosedLoop, LoopMode, Tuning
from decmesh.tabular.columns import Floats

Complexes = NDArray[np.complex128]

ANGLES = 1500
SLOWEST_RAD_S = 1e-3
"""Where the grid of frequencies begins."""
TURN_MAX_RAD = 1.0
"""Two neighbouring angles are close enough when the whole turns by less between them."""
REFINEMENTS = 40


class Response(NamedTuple):
    """The loop at some angles on the unit circle (a,)."""

    scale: Complexes
    """S, (a, n, 1)."""
    through: Complexes
    """z^-delay W P, (a, n, n): what passes through each servo."""
    damping: Complexes
    """The part of it that passes through K_d."""
    own: Complexes
    """zI - A, (a, N, N)."""

    @property
    def turn(self) -> Complexes:
        """Direction of det Q(z) det(zI - A), (a,)."""
        closed = closing(self.scale, self.through)
        directions: Complexes = np.linalg.slogdet(self.own)[0] * np.linalg.slogdet(closed)[0]
        return directions


def response(loop: ClosedLoop, mode: LoopMode, tuning: Tuning, angles: Floats) -> Response:
    """Evaluate the loop at angles per tick, from 0 to pi."""
    plant, rows = loop.plant, loop.servo_rows(mode)
    z = np.exp(1j * angles)[:, None, None]
    own = z * np.eye(len(plant.step)) - plant.step
    answers = np.linalg.solve(own, plant.torques + 0j)
    scale = np.where((rows.integral_nm_rad_s > 0.0)[:, None], z - 1.0, 1.0 + 0j)
    delayed = tuning.gains[:, None] * z ** -tuning.delay_ticks[:, None]
    damping = scale * tuning.dampings[:, None] * rows.damping
    whole = scale * rows.rest + damping + rows.integral_nm_rad_s[:, None] * rows.error
    through = (delayed * whole) @ answers
    return Response(scale, through, (delayed * damping) @ answers, own)


def closing(scale: Complexes, through: Complexes) -> Complexes:
    """Q(z), (a, n, n)."""
    closed: Complexes = scale * np.eye(through.shape[-1]) + through
    return closed


def octaves(loop: ClosedLoop) -> Floats:
    """Angles from 0 to pi, evenly by octaves."""
    slowest = min(SLOWEST_RAD_S * loop.scenario.run.tick_s, 0.1)
    return np.concatenate([[0.0], np.geomspace(slowest, pi, ANGLES)])


def growing_roots(loop: ClosedLoop, mode: LoopMode, tuning: Tuning) -> int:
    """Count the deviations that do not die out, by how often the whole turns on the circle.

    A root within the circle turns it by half a turn on the upper half, one outside does not.
    """
    angles = octaves(loop)[:: ANGLES // 300]
    turns = response(loop, mode, tuning, angles).turn
    for _ in range(REFINEMENTS):
        steps = np.angle(turns[1:] / turns[:-1])
        coarse = np.flatnonzero(np.abs(steps) > TURN_MAX_RAD)
        if not len(coarse):
            break
        between = (angles[coarse] + angles[coarse + 1]) / 2.0
        found = response(loop, mode, tuning, between).turn
        angles = np.insert(angles, coarse + 1, between)
        turns = np.insert(turns, coarse + 1, found)
    integrals = int(np.count_nonzero(loop.servo_rows(mode).integral_nm_rad_s))
    half_turns = round(float(np.angle(turns[1:] / turns[:-1]).sum()) / pi)
    return len(loop.plant.step) + integrals - half_turns


def stable(loop: ClosedLoop, tuning: Tuning) -> bool:
    """Whether everything dies out in every mode."""
    return all(growing_roots(loop, mode, tuning) == 0 for mode in loop.modes)
