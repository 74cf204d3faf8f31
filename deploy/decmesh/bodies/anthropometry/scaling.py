"""Damping and delay for a human body of any size.

A pendulum's period grows with the square root of its length, and so does a suitable K_d/K_p.
The lumped delay keeps its default unless a small body is too fast for it.
"""

import tomllib
from collections.abc import Sequence
from functools import partial
from math import sqrt
from pathlib import Path

from decmesh.bodies.anthropometry.bodies import DAMPING_S, BodySegment, scenario
from decmesh.bodies.anthropometry.segments import Source
from decmesh.scenario.load import resolved
from decmesh.scenario.reading import WrittenScenario
from decmesh.scenario.tables import ServoTable
from decmesh.stability.closed_loop import ClosedLoop
from decmesh.stability.damping import damping_factors
from decmesh.stability.gains import with_upright_gains

REFERENCE_STATURE_M = 1.8
"""The default K_d/K_p suits a body of this height."""
DELAYS_MS = (None, 5, 3)
"""Lumped delays in the order tried. None is the default; four joints need at least 3 ms."""


def scaled_scenario(
    segments: Sequence[BodySegment], *, mass_kg: float, stature_m: float, source: Source
) -> "partial[str]":
    """Return `bodies.scenario` bound to this body and to a stabilising damping and delay.

    If none is found, the scaled damping and the default delay are used.
    """
    scale = sqrt(stature_m / REFERENCE_STATURE_M)
    scaled_s: dict[str, float] = {
        segment.joint: _rounded(scale * DAMPING_S.get(segment.joint, ServoTable().kd_s))
        for segment in segments
    }
    text = partial(
        scenario, segments, mass_kg=mass_kg, stature_m=stature_m, source=source, damping_s=scaled_s
    )
    for delay_ms in DELAYS_MS:
        body = resolved(WrittenScenario(Path("body"), tomllib.loads(text(delay_ms=delay_ms)), []))
        factors = damping_factors(ClosedLoop(with_upright_gains(body)))
        if factors is not None:
            pairs = zip(scaled_s.items(), factors, strict=True)
            damping_s = {joint: _rounded(kd_s * factor) for (joint, kd_s), factor in pairs}
            return partial(text, damping_s=damping_s, delay_ms=delay_ms)
    return text


def _rounded(value: float) -> float:
    return float(f"{value:.3g}")
