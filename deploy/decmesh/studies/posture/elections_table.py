"""The terminal table of elections on a moving support, at most 80 columns wide."""

from collections.abc import Iterator, Sequence

from rich.table import Table

from decmesh.studies.fall_rate import HEADING, LEFT_OUT, SURVIVORS_LEGEND, rate_text
from decmesh.studies.labels import loss_label
from decmesh.studies.posture.elections import ElectionSway
from decmesh.studies.posture.run import BODY_SWAY, TRUNK
from decmesh.studies.tables import titled_table

LEGEND = """\
Values are relative to the run without elections. rms: ratio of RMS sway.
diff: relative difference of the frequency response. coh: ratio of mean
coherence.
"""
HEADINGS = ("rms", "diff", "coh")


def elections_table(rows: Sequence[ElectionSway]) -> Table:
    """Tabulate the means of each T_e and loss, with body sway and trunk side by side."""
    table = titled_table("Effect of election period and frame loss on a moving support")
    angles = [f"{angle}\n{heading}" for angle in ("body", "trunk") for heading in HEADINGS]
    falls = any(row.fell for row in rows)
    if any(row.partial for row in rows):
        table.caption, table.caption_justify = SURVIVORS_LEGEND, "left"
    for heading in ("loss", "T_e\ns", *angles, *([HEADING] if falls else []), "fell"):
        table.add_column(heading, justify="right", no_wrap=True)
    trunks = {(row.loss, row.period_s): row for row in rows if row.angle == TRUNK}
    bodies = [row for row in rows if row.angle == BODY_SWAY]
    for number, row in enumerate(bodies):
        first = number == 0 or bodies[number - 1].loss != row.loss
        ends = number + 1 < len(bodies) and bodies[number + 1].loss != row.loss
        table.add_row(
            loss_label(row.loss) if first else "",
            f"{row.period_s:.12g}",
            *_cells(row),
            *_cells(trunks[row.loss, row.period_s]),
            *([rate_text(row.fall_rate)] if falls else []),
            f"{row.fell}/{row.runs}" + (f"\n{row.failed} failed" if row.failed else ""),
            end_section=ends,
        )
    return table


def _cells(row: ElectionSway) -> Iterator[str]:
    for spread in (row.rms_share, row.apart, row.coherence_share):
        yield "-" if spread is None else f"{spread.mean:.2f}{LEFT_OUT if row.partial else ''}"
