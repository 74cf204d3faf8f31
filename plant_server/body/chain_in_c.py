"""The solver for short chains in C (`chain_core.c`), bit-identical to `Chain`.

Importing this module fails if decmesh was installed without a C compiler.
"""

from collections.abc import Sequence

from plant_server.body.chain import Chain
from plant_server.body.chain_core import Equations
from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.robot.hardware import GRAVITY_M_S2, Segment
from protocol.robot.structure import Structure


class ChainInC(Equations, Chain):
    """A chain of up to `SEGMENTS_MAX` segments. Rarely used methods are inherited from `Chain`."""

    def __init__(
        self,
        segments: Sequence[Segment],
        gravity_m_s2: float = GRAVITY_M_S2,
        structure: Structure | None = None,
        arithmetic: Arithmetic = LIBM,
    ) -> None:
        super().__init__(segments, gravity_m_s2, structure, arithmetic)
        self.take_constants(
            [segment.length_m for segment in segments],
            [segment.com_m for segment in segments],
            [segment.com_forward_m for segment in segments],
            self.moments_kg_m,
            self.ahead_kg_m,
            [row[-1] for row in self._inertias],
            self.mass_kg,
            gravity_m_s2,
            arithmetic.portable,
        )

    def __reduce__(self) -> tuple[type, tuple[object, ...]]:
        return ChainInC, (self.segments, self.gravity_m_s2, self.structure, self.arithmetic)
