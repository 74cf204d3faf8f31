"""The report page: sections of figures and tables, rendered as one self-contained HTML file.

The template escapes every name and number. Every figure and table has a caption. The page loads no
resources: styles are inline, images are `data:` URLs, and there are no scripts.
"""

import base64
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from importlib.resources import files
from itertools import groupby
from typing import Literal, Self

from jinja2 import Environment, StrictUndefined

from decmesh.verdict.records.requirement_result import RequirementResult
from protocol.process.home_folder import shareable

SVG_BYTES_MAX = 300_000
"""A larger SVG is embedded as PNG instead, if the PNG is smaller."""
NARROW_MAX = 3
"""A table with more columns does not fit on a phone."""
SHORT_MAX = 24
"""Cell texts of up to this many characters are not wrapped."""
OPEN_RUNS_MAX = 2
"""A comparison folds its sections, except the first if it has no more runs than this."""


@dataclass(slots=True)
class Image:
    """One picture as SVG and PNG. Both are empty until it is drawn."""

    name: str
    """The file name, without an extension."""
    label: str
    """The label of its run; empty if the report has only one run."""
    svg: bytes = b""
    png: bytes = b""

    @property
    def source(self) -> str:
        """The image as a `data:` URL, in SVG or PNG format."""
        use_svg = len(self.svg) <= max(SVG_BYTES_MAX, len(self.png))
        kind, content = ("svg+xml", self.svg) if use_svg else ("png", self.png)
        return f"data:image/{kind};base64,{base64.b64encode(content).decode()}"


@dataclass(frozen=True, slots=True)
class Figure:
    """A captioned figure with one image per run. `reading` is the caption."""

    title: str
    reading: str
    images: Sequence[Image]
    wide: bool = False
    """Whether it takes the full page width; otherwise two fit side by side."""

    @property
    def group_class(self) -> str:
        """The CSS class that groups it with adjacent blocks; empty if it is not grouped."""
        return "" if self.wide or len(self.images) > 1 else "beside"


@dataclass(frozen=True, slots=True)
class PageTable:
    """A table whose first column names the row. `reading` is the caption."""

    title: str
    reading: str
    header: Sequence[str]
    rows: Sequence[Sequence[str]]
    notes: Sequence[tuple[str, str]] = ()
    """Footnotes, as pairs of term and explanation."""
    text_columns: frozenset[int] = frozenset({0})
    """The indices of the columns that hold text rather than numbers."""
    folded: bool = False
    """Whether the table is collapsed until the reader opens it."""

    @property
    def group_class(self) -> str:
        """The CSS class that groups it with adjacent blocks; empty if it is not grouped."""
        return "" if self.folded else "tables"

    @property
    def stacked(self) -> bool:
        """Whether the table is too wide for a phone, where its cells are stacked instead."""
        return len(self.header) > NARROW_MAX

    def without_empty_columns(self) -> Self:
        """Return the table without the columns that are empty in every row."""
        kept = [i for i in range(len(self.header)) if any(row[i] for row in self.rows)]
        return replace(
            self,
            header=[self.header[i] for i in kept],
            rows=[[row[i] for i in kept] for row in self.rows],
            text_columns=frozenset(new for new, i in enumerate(kept) if i in self.text_columns),
        )

    def cell_kind(self, column: int, text: str) -> str:
        """Return the CSS class of a cell."""
        if column not in self.text_columns:
            return "n"
        return "short" if len(text) <= SHORT_MAX else "long"

    @property
    def written_rows(self) -> Iterator[tuple[bool, list[str]]]:
        """The rows to display, each with a flag that its name repeats the last and is blanked."""
        previous_name = None
        for row in self.rows:
            repeated = 0 in self.text_columns and row[0] == previous_name
            previous_name = row[0]
            yield repeated, ["" if repeated else row[0], *row[1:]]


@dataclass(frozen=True, slots=True)
class Remark:
    """A line of text, such as the reason why a figure is missing."""

    text: str
    group_class = ""


@dataclass(frozen=True, slots=True)
class Listing:
    """Lines that the reader can copy into a file."""

    text: str
    group_class = ""


Block = Figure | PageTable | Remark | Listing


@dataclass(frozen=True, slots=True)
class Section:
    """A heading with its blocks."""

    anchor: str
    title: str
    blocks: Sequence[Block]

    @property
    def flow(self) -> Iterator[tuple[str, list[Block]]]:
        """The blocks in order, with adjacent blocks of the same CSS class grouped."""
        for kind, group in groupby(self.blocks, lambda block: block.group_class):
            yield kind, list(group)


Severity = Literal["good", "caution", "failure"]


@dataclass(frozen=True, slots=True)
class Headline:
    """One large number at the top of the report."""

    name: str
    value: str
    detail: str
    alarming: bool = False


@dataclass(frozen=True, slots=True)
class Opening:
    """The verdict on one run, with its warnings and headline figures."""

    label: str
    """Empty unless the report compares runs."""
    severity: Severity
    verdict: str
    origin: str
    warnings: Sequence[str]
    headlines: Sequence[Headline]
    reason: str = ""
    """The main reason for the verdict."""
    requirements: Sequence[RequirementResult] = ()
    """All except the one whose message is the `reason`."""
    faults: Sequence[tuple[str, str]] = ()
    """The time and the text, with the effects, of the main faults, disturbances and plugs."""
    further_faults: int = 0
    """The number of those that only the section on faults lists."""
    degraded: str = ""
    """In fail-operational mode, the boards' times in the degraded states."""
    notes: Sequence[str] = ()
    two_legs: bool = False
    """Whether the headlines form one row per leg."""
    network: str = ""
    leaders: Sequence[str] = ()
    """The row `Leaders` of the terminal, for the robot or for each leg."""


@dataclass(frozen=True, slots=True)
class Comparison:
    """The differences between several runs, with one column per run."""

    settings: PageTable | None
    """None if no setting differs."""
    further: PageTable | None
    """The settings that do not fit into the first table."""
    measures: PageTable
    remark: str
    """States what is equal, what was not compared, and other causes of different motion."""


@dataclass(frozen=True, slots=True)
class Page:
    """The whole report."""

    title: str
    subtitle: str
    sections: Sequence[Section]
    warnings: Sequence[str] = ()
    """Warnings about the recordings themselves, such as a missing end."""
    footer: str = ""
    openings: Sequence[Opening] = ()
    comparison: Comparison | None = None
    distributions: Figure | Remark | None = None
    """The rounds and latency of all runs of a comparison, or the reason for their absence."""
    motion_files: Sequence[str] = ()
    """The names of the animation and the stills, which are in the folder of the page."""
    scope: str = ""
    """The words that limit each heading to a time range; empty for whole runs."""

    def is_open(self, section: Section) -> bool:
        """Return whether a section of a comparison is unfolded at first."""
        return section is self.sections[0] and len(self.openings) <= OPEN_RUNS_MAX

    def html(self) -> str:
        """Render the page as HTML."""
        for section in self.sections:
            for block in section.blocks:
                _check(block)
        template = files("decmesh.report").joinpath("page.html").read_text("utf-8")
        environment = Environment(
            autoescape=True,
            trim_blocks=True,
            lstrip_blocks=True,
            undefined=StrictUndefined,
            finalize=shareable,
        )
        environment.tests["figure"] = lambda block: isinstance(block, Figure)
        environment.tests["table"] = lambda block: isinstance(block, PageTable)
        environment.tests["listing"] = lambda block: isinstance(block, Listing)
        return environment.from_string(template).render(page=self)


def _check(block: Block) -> None:
    if isinstance(block, Remark | Listing):
        return
    assert block.reading.strip(), f"{block.title}: missing caption"
    if isinstance(block, PageTable):
        assert all(len(row) == len(block.header) for row in block.rows), block.title
