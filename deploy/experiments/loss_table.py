"""A study of loss as a table for a terminal."""

from collections.abc import Iterable, Iterator

from rich import box
from rich.table import Table

from deploy.experiments.loss import LOSS, ROUNDS, SETTLING
from deploy.experiments.study.groups import StudyGroup


def loss_table(groups: Iterable[StudyGroup]) -> Table:
    """The means for a terminal."""
    table = Table(
        box=box.SIMPLE_HEAD,
        title="Effect of packet loss on every link",
        caption=_LEGEND,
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
    def shown(name: str, kind: str) -> str:
        spread = group.spreads[name]
        return "-" if spread is None else format(spread.mean, kind)

    settled = group.spreads[SETTLING]
    yield f"{group.values[LOSS]:.0%}" if first else ""
    yield str(group.values[ROUNDS])
    yield shown("several_enabled", ".1%")
    yield shown("agreed", ".1%")
    yield shown("standing_deg", ".3f")
    yield shown("astray_deg", ".3f")
    yield "never" if settled is None or settled.never else f"{settled.most:.2f} s"
    for name in ("holding", "extrapolating", "reckoning"):
        yield shown(name, ".1%")
    fell = f"{group.runs - group.complete - group.failed}/{group.runs}"
    yield f"{fell}, {group.failed} failed" if group.failed else fell
