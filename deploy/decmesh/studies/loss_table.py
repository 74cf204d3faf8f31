"""The terminal tables of the loss study."""

from collections.abc import Iterator, Sequence

from rich import box
from rich.table import Table

from decmesh.studies.labels import loss_label
from decmesh.studies.loss import LOSS, ROUNDS, SETTLING
from decmesh.studies.study.groups import StudyGroup
from decmesh.studies.study.table import mark_legend, marks, rate_cell
from decmesh.studies.tables import titled_table


def loss_table(groups: Sequence[StudyGroup]) -> Table:
    """Tabulate the means of each combination of loss and R."""
    table = Table(
        box=box.SIMPLE_HEAD,
        title="Effect of frame loss on every link",
        caption="\n".join((_LEGEND, *mark_legend(groups))),
        caption_justify="left",
        title_style="bold",
        padding=(0, 1, 0, 0),
        show_edge=False,
    )
    for heading in _HEADINGS:
        table.add_column(heading, justify="right", no_wrap=True)
    last = None
    for group in groups:
        loss = group.values[LOSS]
        if last not in (None, loss):
            table.add_section()
        table.add_row(*_cells(group, first=loss != last))
        last = loss
    return table


def fall_tables(groups: Sequence[StudyGroup]) -> Iterator[Table]:
    """Yield a table of the fall rate by loss and R, if a run fell."""
    if not any(group.fell for group in groups):
        return
    cells = {(group.values[LOSS], group.values[ROUNDS]): rate_cell(group) for group in groups}
    rounds = sorted({number for _, number in cells})
    table = titled_table("Fall rate in % (95 % CI)")
    for heading in ("loss", *(f"R = {number}" for number in rounds)):
        table.add_column(heading, justify="right", no_wrap=True)
    for loss in sorted({loss for loss, _ in cells}):
        table.add_row(loss_label(loss), *(cells.get((loss, number), "-") for number in rounds))
    yield table


_LEGEND = (
    "lean, vs. no loss: RMS segment angle from upright and from the loss-free run.\n"
    "held, extrapol., dead reck.: fraction of ticks in which a board replaced\n"
    "missing data by holding, extrapolation or dead reckoning."
)
_HEADINGS = (
    "loss",
    "R",
    "several\nwinners",
    "agreed",
    "lean\nRMS °",
    "vs. no\nloss °",
    "settle\ntime",
    "held",
    "extra-\npol.",
    "dead\nreck.",
    "fell",
)


def _cells(group: StudyGroup, *, first: bool) -> Iterator[str]:
    def mean_cell(name: str, spec: str) -> str:
        spread = group.spreads[name]
        return "-" if spread is None else format(spread.mean, spec) + marks(group, name)

    settled = group.spreads[SETTLING]
    yield loss_label(group.values[LOSS]) if first else ""
    yield str(group.values[ROUNDS])
    yield mean_cell("several_enabled", ".1%")
    yield mean_cell("agreed", ".1%")
    yield mean_cell("standing_deg", ".3f")
    yield mean_cell("astray_deg", ".3f")
    if settled is None or settled.never:
        yield "never"
    else:
        yield f"{settled.most:.2f} s{marks(group, SETTLING)}"
    for name in ("holding", "extrapolating", "reckoning"):
        yield mean_cell(name, ".1%")
    diverged = group.runs - group.complete - group.fell - group.failed
    others = {"failed": group.failed, "diverged": diverged}
    counts = (f"{count} {ending}" for ending, count in others.items() if count)
    yield ", ".join((f"{group.fell}/{group.runs}", *counts))
