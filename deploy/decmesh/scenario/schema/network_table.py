"""The `[network]` table: cables in addition to those along the body."""

from collections.abc import Sequence
from typing import Annotated

from pydantic import Field

from decmesh.scenario.schema.event_tables import directed_pairs
from decmesh.scenario.schema.strict_table import StrictTable
from decmesh.scenario.ticks import ResolutionError
from protocol.robot.network import MESH_BOARDS_MAX, Link


class NetworkTable(StrictTable):
    """Cables in addition to those along the body."""

    spare_links: Annotated[
        list[Annotated[str, Field(max_length=200)]], Field(max_length=MESH_BOARDS_MAX)
    ] = []  # noqa: RUF012 - pydantic copies the default
    """[Redundant cables](network.md) between boards that are not neighbours, e.g. `["ankle-hip"]`.
    With two legs, a name without a side applies to both."""

    def resolved(self, joints: Sequence[str]) -> tuple[Link, ...]:
        """Return the spare links as sorted index pairs. Raises `ResolutionError`."""
        complete = (tuple(range(len(joints))),) * len(joints)
        links: list[Link] = []
        for name in self.spare_links:
            try:
                pairs = directed_pairs(name, joints, complete, one_way=True)
            except ResolutionError:
                raise _unknown_link(name, joints) from None
            if not pairs:
                raise _unknown_link(name, joints)
            links += ((min(pair), max(pair)) for pair in pairs)
        return tuple(sorted(links))


def _unknown_link(name: str, joints: Sequence[str]) -> ResolutionError:
    example = f", e.g. {joints[0]}-{joints[2]}" if joints[2:] else ""
    return ResolutionError(
        f"network.spare_links: invalid link {name!r}; expected two of the joints"
        f" {', '.join(joints)} with a dash between them{example}"
    )
