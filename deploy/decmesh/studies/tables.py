"""The look of tables that experiments print: at most 80 columns of a terminal, without a frame."""

from rich import box
from rich.table import Table


def titled_table(title: str) -> Table:
    """Make an empty table with a title; columns are the caller's."""
    return Table(
        box=box.SIMPLE_HEAD,
        title=title,
        title_style="bold",
        title_justify="left",
        padding=(0, 1, 0, 0),
        show_edge=False,
    )
