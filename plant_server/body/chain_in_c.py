"""A short chain that C answers for (`chain_core.c`), with the bits of `Chain`.

This module cannot be imported where there was no C compiler when decmesh was installed.
"""

from collections.abc import Sequence

from plant_server.body.chain import Chain
from plant_server.body.chain_core import Equations
from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.robot.hardware import GRAVITY_M_S2, Segment
from protocol.robot.structure import Structure


class ChainInC(Equations, Chain):
    """A line of up to `LINKS_MAX` links. What it is asked seldom, `Chain` answers."""

    def __init__(
        self,
        links: Sequence[Segment],
        gravity_m_s2: float = GRAVITY_M_S2,
        structure: Structure | None = None,
        arithmetic: Arithmetic = LIBM,
    ) -> None:
        super().__init__(links, gravity_m_s2, structure, arithmetic)
        self.take_constants(
            [link.length_m for link in links],
            [link.com_m for link in links],
            [link.com_forward_m for link in links],
            self.moments_kg_m,
            self.ahead_kg_m,
            [row[-1] for row in self._inertias],
            self.mass_kg,
            gravity_m_s2,
            arithmetic.portable,
        )

    def __reduce__(self) -> tuple[type, tuple[object, ...]]:
        return ChainInC, (self.links, self.gravity_m_s2, self.structure, self.arithmetic)
