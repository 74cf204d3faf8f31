"""Generated regions in the documentation are well-formed and up to date."""

import re
from enum import IntEnum
from pathlib import Path
from typing import NamedTuple

import pytest

from deploy.codegen.markdown import attribute_docs, table
from deploy.codegen.regions import CONTENTS, ROOT, TABLES, documents, regenerate
from deploy.codegen.scenario_keys import unit


@pytest.mark.slow
@pytest.mark.parametrize("path", documents(), ids=lambda path: path.relative_to(ROOT).as_posix())
def test_regions_are_up_to_date(path: Path) -> None:
    text = path.read_text(encoding="utf-8")
    assert regenerate(text) == text, "make docs"


@pytest.mark.parametrize("path", documents(), ids=lambda path: path.relative_to(ROOT).as_posix())
def test_every_region_has_an_end_marker(path: Path) -> None:
    markers = re.findall(r"<!-- (generated: [^ ]+|end) -->", path.read_text(encoding="utf-8"))
    assert [marker == "end" for marker in markers] == [False, True] * (len(markers) // 2)


def test_every_table_is_in_a_document() -> None:
    text = "".join(path.read_text(encoding="utf-8") for path in documents())
    used = re.findall(r"<!-- generated: ([^ ]+) -->", text)
    assert sorted(name for name in used if name != CONTENTS) == sorted(TABLES)


def test_only_the_region_is_replaced() -> None:
    text = "before\n<!-- generated: one -->\nold\nlines\n<!-- end -->\nafter\n"
    new = regenerate(text, {"one": lambda: "new"})
    assert new == "before\n<!-- generated: one -->\nnew\n<!-- end -->\nafter\n"
    with pytest.raises(KeyError):
        regenerate(text, {})


def test_contents_list_has_generated_headings_and_numbers_repeated_anchors() -> None:
    text = (
        "# Page\n<!-- generated: contents -->\n<!-- end -->\n## 1. Keys\n### `[bus]`\n#### Deep\n"
        "```\n## a comment\n```\n<!-- generated: one -->\n## Old\n<!-- end -->\n"
    )
    tables = {"one": lambda: "## Results\n### `bus`\n### Two legs"}
    new = regenerate(text, tables)
    assert [line for line in new.splitlines() if line.startswith("- ")] == [
        "- [1. Keys](#1-keys): [`[bus]`](#bus)",
        "- [Results](#results): [`bus`](#bus-1) · [Two legs](#two-legs)",
    ]
    assert regenerate(new, tables) == new


def test_cell_joins_lines_and_escapes_bars() -> None:
    assert table(("a", "b"), [(1, "x\n | y")]) == "| a | b |\n| --- | --- |\n| 1 | x \\| y |"


class _Members(IntEnum):
    ONE = 1
    """The
    first."""
    TWO = 2


class _Fields(NamedTuple):
    first: int
    """The first field."""


def test_docstrings_of_attributes_are_read_from_the_source(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("deploy.codegen.markdown.PROJECT_PACKAGES", {__name__.partition(".")[0]})
    assert attribute_docs(_Members) == {"ONE": "The first."}
    assert attribute_docs(_Fields) == {"first": "The first field."}


@pytest.mark.parametrize(
    ("key", "expected"),
    [
        ("velocity_m_s", "m/s"),
        ("imu_force_bias_m_s2", "m/s²"),
        ("imu_force_noise_m_s2_per_sqrt_hz", "m/s²/√Hz"),
        ("torque_noise_nm_per_sqrt_hz", "N m/√Hz"),
        ("foot_force_noise_n_per_sqrt_hz", "N/√Hz"),
        ("foot_cop_noise_m_per_sqrt_hz", "m/√Hz"),
        ("torque_rate_nm_s", "N m/s"),
    ],
)
def test_compound_units_are_read_from_the_whole_suffix(key: str, expected: str) -> None:
    assert unit(key) == expected
