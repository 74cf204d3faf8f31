"""Damping and delay for a human body of any size.

A pendulum's period grows with the square root of its length, and so does a suitable K_d/K_p.
These gains and the default delay are kept if they work with ideal and with typical parts.
Otherwise, as for a small body with a knee, `decmesh.bodies.servos` searches for others.
"""

import tomllib
from collections.abc import Mapping, Sequence
from functools import partial
from math import sqrt
from pathlib import Path

from decmesh.bodies.anthropometry.bodies import DAMPING_S, BodySegment, scenario
from decmesh.bodies.anthropometry.segments import Source
from decmesh.bodies.servos import DELAYS_MS, Servos, choose_servos, rated
from decmesh.prediction.loop.parts import Parts, typical_tables
from decmesh.scenario.load import resolved
from decmesh.scenario.reading import WrittenScenario
from decmesh.scenario.schema.tables import ServoTable
from protocol.robot.scenario import Scenario

REFERENCE_STATURE_M = 1.8
"""The default K_d/K_p suits a body of this height."""
LEGS_DAMPING_S = {**DAMPING_S, "ankle": 0.3, "hip": 0.3}
"""On two legs with typical parts, the default damping can leave a limit cycle of about 2 Hz."""
TYPICAL_NECK_DAMPING_S = {**DAMPING_S, "ankle": 0.2}
"""With ankle, hip and neck, a typical encoder can make the ankle chatter at the default damping."""


def scaled_scenario(
    segments: Sequence[BodySegment],
    *,
    mass_kg: float,
    stature_m: float,
    source: Source,
    parts: Parts = "ideal",
    knee_bend_deg: float | None = None,
    two_legs: bool = False,
) -> partial[str]:
    """Return `bodies.scenario` bound to this body, its parts, and the best gains and delay."""

    def text(servos: Servos) -> partial[str]:
        joints = [segment.joint for segment in segments]
        factors = zip(joints, servos.g_servo, strict=True)
        return partial(
            scenario,
            segments,
            mass_kg=mass_kg,
            stature_m=stature_m,
            source=source,
            knee_bend_deg=knee_bend_deg,
            damping_s=dict(zip(joints, servos.damping_s, strict=True)),
            gains={joint: {"g_servo": factor} for joint, factor in factors if factor != 1.0},
            delay_ms=None if servos.delay_ms == DELAYS_MS[0] else servos.delay_ms,
        )

    def build(servos: Servos) -> Scenario:
        return resolved(WrittenScenario(Path("body"), tomllib.loads(text(servos)()), []))

    damping_s = LEGS_DAMPING_S if two_legs else _planar_damping_s(segments, parts)
    choice = rated(build, _scaled_servos(segments, stature_m, damping_s))
    if not choice.accepted:
        one_tick_per_hop = [delay_ms for delay_ms in DELAYS_MS if delay_ms >= len(segments) - 1]
        choice = choose_servos(build, len(segments), one_tick_per_hop)
    tables = typical_tables(choice.robot) if parts == "typical" else []
    return partial(text(choice.servos), parts=tables)


def _planar_damping_s(segments: Sequence[BodySegment], parts: Parts) -> Mapping[str, float]:
    has_neck = [segment.joint for segment in segments] == ["ankle", "hip", "neck"]
    return TYPICAL_NECK_DAMPING_S if has_neck and parts == "typical" else DAMPING_S


def _scaled_servos(
    segments: Sequence[BodySegment], stature_m: float, by_joint: Mapping[str, float]
) -> Servos:
    scale, default_s = sqrt(stature_m / REFERENCE_STATURE_M), ServoTable().kd_s
    damping_s = (_rounded(scale * by_joint.get(segment.joint, default_s)) for segment in segments)
    return Servos(DELAYS_MS[0], tuple(damping_s), (1.0,) * len(segments))


def _rounded(value: float) -> float:
    return float(f"{value:.3g}")
