"""The keys of `summary.json`, from the types that it is made of."""

from deploy.generated.markdown import attribute_docs, table
from deploy.generated.scenario_keys import unit
from deploy.outcome.bus import BusLinkSummary, BusSummary
from deploy.outcome.chatter import Chatter
from deploy.outcome.com_path import ComPath
from deploy.outcome.consensus_summary import LatencySummary, LeaderSummary
from deploy.outcome.foot_margin import FootMargin
from deploy.outcome.heals import HealTiming
from deploy.outcome.indices import Elections, Energy, Indices
from deploy.outcome.plugs import PlugTiming
from deploy.outcome.realtime_summary import BoardKeys, RealtimeKeys
from deploy.outcome.sole_needed import SoleNeeded
from deploy.outcome.summary import SummaryKeys
from deploy.outcome.verdicts import RunVerdict, VerdictKind
from deploy.recording.mcu_load import McuLoad

PARTS: dict[str, type] = {
    "": SummaryKeys,
    "verdicts.0": RunVerdict,
    "indices.TS": Indices,
    "energy_j": Energy,
    "com_path": ComPath,
    "consensus": Elections,
    "plugs.0": PlugTiming,
    "heals.0": HealTiming,
    "chatter.0": Chatter,
    "foot": FootMargin,
    "sole_needed": SoleNeeded,
    "mcu.knee": McuLoad,
    "bus": BusSummary,
    "bus.links.0": BusLinkSummary,
    "realtime": RealtimeKeys,
    "realtime.boards.knee": BoardKeys,
}
"""Where in the file which type is; TS and knee stand for any variable and joint."""
MERGED: dict[type, tuple[type, ...]] = {Elections: (LatencySummary, LeaderSummary)}
"""Types whose object also has the keys of others."""


def summary_keys() -> str:
    """Give a heading and a table for each object of the file."""
    return "\n\n".join(_section(path, kind) for path, kind in PARTS.items())


def verdict_kinds() -> str:
    """Return the table of the warnings that a run can have."""
    docs = attribute_docs(VerdictKind)
    return table(("kind", "meaning"), [(f"`{kind}`", docs[kind.name]) for kind in VerdictKind])


def _section(path: str, kind: type) -> str:
    docs = attribute_docs(kind)
    assert docs.keys() == kind.__annotations__.keys(), f"a key of {kind} has no docstring"
    for other in MERGED.get(kind, ()):
        docs = docs | attribute_docs(other)
    # What is None in the code is null in the file.
    rows = [(f"`{key}`", unit(key), docs[key].replace("None", "null")) for key in docs]
    heading = f"### `{path}`\n\n" if path else ""
    return heading + table(("key", "unit", "meaning"), rows)
