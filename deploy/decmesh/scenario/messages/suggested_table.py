"""The `[tolerate]` table that `decmesh stress` suggests, and the advice that goes with it."""

from collections.abc import Mapping

from decmesh.scenario.messages.remedies import extends_line
from decmesh.scenario.specification import TOLERATE
from decmesh.scenario.writing import toml

TITLE = "Suggested claims"
MARGIN_NOTE = "Except for unplug, each limit is at most half of what the search found to pass."
ADVICE = (
    "These claims are not confirmed yet. Paste the table at the end of the scenario file, and"
    f" confirm it with decmesh test. If the file has a [{TOLERATE}] table, merge the lines into it,"
    " with each key only once. The file also needs any --set, --require and --allow of this search."
)
BUILT_IN_ADVICE = (
    "These claims are not confirmed yet. Save the lines as a new .toml file, and confirm it with"
    " decmesh test. The file also needs any --set, --require and --allow of this search."
)
WITHOUT_FILE = (
    f"A built-in scenario has no file to edit; start a new one with {extends_line('NAME')}."
)
NO_TABLE = (
    f"These results support no [{TOLERATE}] table. A claim needs a full search of all its rows"
    " (for cut, also one-way), on a robot that moves and passes without faults."
)


def table_text(claims: Mapping[str, str], built_in: str | None = None) -> str:
    """Return the table as TOML. It has no comments, which a narrow terminal would wrap."""
    table = toml({TOLERATE: dict(claims)}).strip()
    return f"{extends_line(built_in)}\n{table}" if built_in else table


def advice(built_in: str | None) -> str:
    """Return the instructions for the result of `table_text`."""
    return BUILT_IN_ADVICE if built_in else ADVICE
