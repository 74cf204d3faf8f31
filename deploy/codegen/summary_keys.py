"""Tables of the keys in `summary.json`, generated from its types."""

from decmesh.metrics.failsafe import FailsafeSummary
from decmesh.metrics.network.bus import BusLineSummary, BusLinkSummary, BusSummary
from decmesh.metrics.network.consensus_summary import LatencySummary, LeaderSummary
from decmesh.metrics.network.failover import FailoverSummary
from decmesh.metrics.network.heals import HealTiming
from decmesh.metrics.network.plugs import PlugTiming
from decmesh.metrics.network.realtime_summary import BoardKeys, HostKeys, RealtimeKeys
from decmesh.metrics.posture.chatter import Chatter
from decmesh.metrics.posture.com_path import ComPath
from decmesh.metrics.posture.foot_margin import FootMargin
from decmesh.metrics.posture.indices import Elections, Energy, Indices
from decmesh.metrics.posture.sole_needed import SoleNeeded
from decmesh.recording.mcu_load import McuLoad
from decmesh.upgrade.earlier_boards import EarlierBoards
from decmesh.verdict.records.kinds import WarningKind
from decmesh.verdict.records.requirement_result import Comparison
from decmesh.verdict.summary import SummaryKeys, WarningKeys
from deploy.codegen.markdown import attribute_docs, table

PARTS: dict[str, type] = {
    "": SummaryKeys,
    "verdicts.0": WarningKeys,
    "requirements.0": Comparison,
    "indices.TS": Indices,
    "energy_j": Energy,
    "com_path": ComPath,
    "consensus": Elections,
    "plugs.0": PlugTiming,
    "heals.0": HealTiming,
    "chatter.0": Chatter,
    "failsafe": FailsafeSummary,
    "foot": FootMargin,
    "sole_needed": SoleNeeded,
    "mcu.knee": McuLoad,
    "bus": BusSummary,
    "bus.links.0": BusLinkSummary,
    "bus.lines.0": BusLineSummary,
    "realtime": RealtimeKeys,
    "realtime.host": HostKeys,
    "realtime.boards.knee": BoardKeys,
}
"""Type of the object at each path. TS and knee stand for any variable and any joint."""
MERGED: dict[type, tuple[type, ...]] = {
    Elections: (LatencySummary, LeaderSummary, FailoverSummary),
    FailsafeSummary: (EarlierBoards,),
}
"""Types whose object also has the keys of others."""


def summary_keys() -> str:
    """Return a heading and a table for each object in the file."""
    return "\n\n".join(_section(path, kind) for path, kind in PARTS.items())


def verdict_kinds() -> str:
    """Return the table of the warnings that a run can have."""
    docs = attribute_docs(WarningKind)
    return table(("kind", "meaning"), [(f"`{kind}`", docs[kind.name]) for kind in WarningKind])


def _section(path: str, kind: type) -> str:
    docs = attribute_docs(kind)
    assert docs.keys() == kind.__annotations__.keys(), f"a key of {kind} has no docstring"
    for other in MERGED.get(kind, ()):
        docs = docs | attribute_docs(other)
    # Python's None is written as JSON null.
    rows = [(f"`{key}`", docs[key].replace("None", "null")) for key in docs]
    heading = f"### `{path}`\n\n" if path else "## summary.json\n\n"
    return heading + table(("key", "meaning"), rows)
