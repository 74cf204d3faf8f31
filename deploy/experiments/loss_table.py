"""A study of loss as a table for a terminal."""

from collections.abc import Iterator, Sequence

from rich import box
from rich.table import Table

from deploy.experiments.fall_rate import HEADING
from deploy.experiments.loss import LOSS, ROUNDS, SETTLING
from deploy.experiments.study.groups import StudyGroup
from deploy.experiments.study.table import mark_legend, marks, rate_cell


def loss_table(groups: Sequence[StudyGroup]) -> Table:
    """The means for a terminal."""
    falls = any(group.fell for group in groups)
    table = Table(
        box=box.SIMPLE_HEAD,
        title="Effect of packet loss on every link",
        caption="\n".join((_LEGEND, *mark_legend(groups))),
        caption_justify="left",
        title_style="bold",
        padding=(0, 1, 0, 0),
        show_edge=False,
    )
    for heading in (*_HEADINGS, *([HEADING] if falls else []), "fell"):
        table.add_column(heading, justify="right", no_wrap=True)
    last = None
    for group in groups:
        loss = group.values[LOSS]
        if last not in (None, loss):
            table.add_section()
        table.add_row(*_cells(group, first=loss != last, falls=falls))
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
)


def _cells(group: StudyGroup, *, first: bool, falls: bool) -> Iterator[str]:
    def shown(name: str, kind: str) -> str:
        spread = group.spreads[name]
        return "-" if spread is None else format(spread.mean, kind) + marks(group, name)

    settled = group.spreads[SETTLING]
    yield f"{group.values[LOSS]:.0%}" if first else ""
    yield str(group.values[ROUNDS])
    yield shown("several_enabled", ".1%")
    yield shown("agreed", ".1%")
    yield shown("standing_deg", ".3f")
    yield shown("astray_deg", ".3f")
    if settled is None or settled.never:
        yield "never"
    else:
        yield f"{settled.most:.2f} s{marks(group, SETTLING)}"
    for name in ("holding", "extrapolating", "reckoning"):
        yield shown(name, ".1%")
    if falls:
        yield rate_cell(group)
    diverged = group.runs - group.complete - group.fell - group.failed
    others = {"failed": group.failed, "diverged": diverged}
    counts = (f"{count} {ending}" for ending, count in others.items() if count)
    yield ", ".join((f"{group.fell}/{group.runs}", *counts))
