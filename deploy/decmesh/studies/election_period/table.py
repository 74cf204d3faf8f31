"""The terminal table of the T_e measurement, at most 80 columns wide."""

from collections.abc import Iterator, Sequence

from rich.table import Table

from decmesh.studies.election_period.run import PERIOD, variables
from decmesh.studies.study.task import Row
from decmesh.studies.tables import titled_table
from plant_server.session.record import COMPLETE

NO_ELECTIONS = "none"
"""The T_e cell of the run without elections."""
_INDICES = {
    "overshoot_deg": ("over\n°", 2),
    "rise_s": ("rise\ns", 2),
    "settling_band_s": ("settle\ns", 2),
}


def te_table(rows: Sequence[Row]) -> Table:
    """Tabulate overshoot, rise and settling time of each variable, and energy, over T_e."""
    names = variables(rows)
    table = titled_table("Table II indices and positive energy by election period")
    table.caption = "over: overshoot. rise: rise time. settle: settling time (2 % band)."
    table.caption_justify = "left"
    headings = [f"{name}\n{heading}" for name in names for heading, _ in _INDICES.values()]
    for heading in ("T_e\ns", *headings, "energy\nJ", ""):
        table.add_column(heading, justify="right", no_wrap=True)
    for row in rows:
        table.add_row(*_cells(row, names), end_section=PERIOD not in row)
    return table


def _cells(row: Row, names: Sequence[str]) -> Iterator[str]:
    fell = row["ending"] != COMPLETE
    yield f"{row[PERIOD]:.12g}" if PERIOD in row else NO_ELECTIONS
    for name in names:
        for key, (_, decimals) in _INDICES.items():
            value = None if fell else row[f"{name}_{key}"]
            yield "-" if value is None else f"{value:.{decimals}f}"
    yield "-" if fell else f"{row['energy_j']:.2f}"
    yield row["ending"] if fell else ""
