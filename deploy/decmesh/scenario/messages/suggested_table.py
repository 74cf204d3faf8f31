"""The `[tolerate]` table that `decmesh stress` suggests, and the advice that goes with it."""

from collections.abc import Mapping

from decmesh.scenario.specification import TOLERATE
from decmesh.scenario.writing import toml

TITLE = "Suggested claims"
MARGIN_NOTE = "Each limit is at most half of what the search found to pass."
ADVICE = (
    "These claims are not confirmed yet. Paste the table at the end of the scenario file, and"
    f" confirm it with decmesh test. If the file has a [{TOLERATE}] table, merge the lines into it,"
    " with each key only once. The file also needs any --set, --require and --allow of this search."
)
NO_TABLE = (
    f"These results support no [{TOLERATE}] table. A claim needs a full search of all its rows"
    " (for cut, also one-way), on a robot that moves and passes without faults."
)


def table_text(claims: Mapping[str, str]) -> str:
    """Return the table as TOML. It has no comments, which a narrow terminal would wrap."""
    return toml({TOLERATE: dict(claims)}).strip()
