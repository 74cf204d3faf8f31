"""The visible shapes of a robot with two legs."""

from typing import NamedTuple

from decmesh.tabular.columns import Floats, Integers

TRUNK = "trunk"


class Shape(NamedTuple):
    """A primitive or a mesh in the reference pose."""

    part: str
    """`TRUNK`, or the joint above the part that carries it."""
    kind: str
    """`box`, `capsule`, `cylinder`, `ellipsoid`, `sphere` or `mesh`."""
    size_m: Floats
    """Half-sizes, as in MuJoCo."""
    centre_m: Floats
    turn: Floats
    """The shape's axes, as the columns of a rotation matrix."""
    mesh: tuple[Floats, Integers] | None = None
    """Vertices in the shape's axes, (n, 3), and the vertex indices of each triangle, (m, 3)."""

    @property
    def top_m(self) -> float:
        """The height of its highest point; for a primitive, an estimate."""
        if self.mesh is None:
            return float(self.centre_m[2] + self.size_m.max())
        return float(self.centre_m[2] + (self.mesh[0] @ self.turn[2]).max())
