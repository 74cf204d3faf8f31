"""The `[network]` table: spare cables, the timing of frames, and absent neighbours."""

from collections.abc import Iterator, Sequence
from typing import Annotated

from pydantic import Field

from decmesh.scenario.link_names import directed_pairs
from decmesh.scenario.schema.strict_table import StrictTable
from decmesh.scenario.ticks import ResolutionError, require_whole_ticks
from protocol.robot.network import MESH_BOARDS_MAX, Link


class NetworkTable(StrictTable):
    """Spare cables, the timing of frames, and the detection of absent neighbours."""

    spare_links: Annotated[
        list[Annotated[str, Field(max_length=200)]], Field(max_length=MESH_BOARDS_MAX)
    ] = []  # noqa: RUF012 - pydantic copies the default
    """[Redundant cables](fail-operational.md#spare-links) between boards that are not neighbours,
    e.g. `["ankle-hip"]`. With two legs, a name without a side applies to both."""
    neighbour_timeout_ms: Annotated[float, Field(gt=0.0, le=60_000.0)] | None = None
    """A board takes a neighbour for [absent](../survive.md#detect-an-absent-neighbour) after this
    long without a frame. Default: it knows at once, as with a detect pin."""
    ready_ms: Annotated[float, Field(ge=0.0, le=100.0)] | None = None
    """Computing time from the start of a tick until its frames leave; less than a tick. A
    [delay](faults.md#delays-in-ticks) makes a frame late only if it then misses the next
    tick. Default: every delay is rounded up to ticks."""

    def ready_conflicts(self, tick_ms: float, *, has_bus: bool) -> Iterator[str]:
        """Yield the errors of `ready_ms`."""
        if self.ready_ms is None:
            return
        if has_bus:
            yield (
                "network.ready_ms: cannot be combined with [bus], on which link delays add whole"
                " ticks; remove the key, and set bus.ready_ms"
            )
        elif round(self.ready_ms * 1e6) >= round(tick_ms * 1e6):
            yield f"network.ready_ms: {self.ready_ms:g} must be less than a tick of {tick_ms:g} ms"

    def timeout_ticks(self, tick_ms: float) -> int:
        """Return the neighbour timeout, or 0 without one. Raises `ResolutionError`."""
        if (timeout_ms := self.neighbour_timeout_ms) is None:
            return 0
        return require_whole_ticks(timeout_ms, tick_ms, "network.neighbour_timeout_ms")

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
