"""The style of the experiments' terminal tables: no frame, and at most 80 columns."""

from rich import box
from rich.table import Table

LEGEND_COLUMNS = 80


def titled_table(title: str) -> Table:
    """Return an empty table with a title. The caller adds the columns."""
    return Table(
        box=box.SIMPLE_HEAD,
        title=title,
        title_style="bold",
        title_justify="left",
        padding=(0, 1, 0, 0),
        show_edge=False,
    )
