"""The frequency response of the closed loop, evaluated on the unit circle.

    Q(z) = S + z^-delay W(z) P(z)       P: the plant, from torques to its state, (zI - A)^-1 B
                                        W: the servos; S: 1, or z - 1 where a servo integrates

The row of a servo with an integral is multiplied by z - 1, so that it is also finite at z = 1. The
closed-loop poles are the roots of the characteristic function det Q(z) det(zI - A). The cost of
evaluating it does not grow with the delays.
"""

from math import pi
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from decmesh.prediction.loop.closed_loop import ClosedLoop, LoopMode, Tuning
from decmesh.tabular.columns import Floats

Complexes = NDArray[np.complex128]

ANGLES = 1500
SLOWEST_RAD_S = 1e-3
"""The lowest non-zero frequency of the grid."""
PHASE_STEP_MAX_RAD = 1.0
"""The grid is refined until the phase changes by at most this between adjacent angles."""
REFINEMENTS = 40


class Response(NamedTuple):
    """The loop's response at `a` angles on the unit circle."""

    return_difference: Complexes
    """Q(z), (a, n, n)."""
    loop_gain: Complexes
    """The loop gain z^-delay W P, (a, n, n)."""
    damping: Complexes
    """The part of the loop gain that is due to K_d."""
    characteristic: Complexes
    """The plant's characteristic matrix zI - A, (a, N, N)."""

    @property
    def phasor(self) -> Complexes:
        """The phase of det Q(z) det(zI - A) as complex numbers of magnitude 1, (a,)."""
        closed = np.linalg.slogdet(self.return_difference)[0]
        directions: Complexes = np.linalg.slogdet(self.characteristic)[0] * closed
        return directions


def response(loop: ClosedLoop, mode: LoopMode, tuning: Tuning, angles: Floats) -> Response:
    """Evaluate the loop at the given angles, in radians per tick from 0 to pi."""
    plant, rows = loop.plant, loop.servo_rows(mode)
    z = np.exp(1j * angles)[:, None, None]
    characteristic = z * np.eye(len(plant.step)) - plant.step
    plant_response = np.linalg.solve(characteristic, plant.torques + 0j)
    scale = np.where((rows.integral_nm_rad_s > 0.0)[:, None], z - 1.0, 1.0 + 0j)
    delayed = tuning.gains[:, None] * z ** -tuning.delay_ticks[:, None]
    damping = scale * tuning.dampings[:, None] * rows.damping
    servo_gain = scale * rows.rest + damping + rows.integral_nm_rad_s[:, None] * rows.error
    loop_gain = (delayed * servo_gain) @ plant_response
    difference = scale * np.eye(loop_gain.shape[-1]) + loop_gain
    return Response(difference, loop_gain, (delayed * damping) @ plant_response, characteristic)


def angle_grid(loop: ClosedLoop) -> Floats:
    """Return 0 followed by logarithmically spaced angles up to pi."""
    slowest = min(SLOWEST_RAD_S * loop.scenario.run.tick_s, 0.1)
    return np.concatenate([[0.0], np.geomspace(slowest, pi, ANGLES)])


def growing_roots(loop: ClosedLoop, mode: LoopMode, tuning: Tuning) -> int:
    """Count the closed-loop poles outside the unit circle, using the argument principle.

    Along the upper half of the circle, each root inside adds half a turn to the phase of the
    characteristic function, and a root outside adds none.
    """
    angles = angle_grid(loop)[:: ANGLES // 300]
    phasors = response(loop, mode, tuning, angles).phasor
    for _ in range(REFINEMENTS):
        steps = np.angle(phasors[1:] / phasors[:-1])
        coarse = np.flatnonzero(np.abs(steps) > PHASE_STEP_MAX_RAD)
        if not len(coarse):
            break
        midpoints = (angles[coarse] + angles[coarse + 1]) / 2.0
        midpoint_phasors = response(loop, mode, tuning, midpoints).phasor
        angles = np.insert(angles, coarse + 1, midpoints)
        phasors = np.insert(phasors, coarse + 1, midpoint_phasors)
    integrals = int(np.count_nonzero(loop.servo_rows(mode).integral_nm_rad_s))
    half_turns = round(float(np.angle(phasors[1:] / phasors[:-1]).sum()) / pi)
    return len(loop.plant.step) + integrals - half_turns


def stable(loop: ClosedLoop, tuning: Tuning) -> bool:
    """Return whether the loop is stable in every mode."""
    return all(growing_roots(loop, mode, tuning) == 0 for mode in loop.modes)
