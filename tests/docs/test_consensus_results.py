"""The commands of "Consensus measurements" give the documented tables.

A point's result does not depend on the other points, so each command is narrowed to those that its
table lists. Wall-clock times depend on the host and are not compared.
"""

import csv
import re
import shlex
from pathlib import Path

import pytest

from tests.commands import decmesh
from tests.docs.documents import CHAPTERS, FENCE, ROOT, section

pytestmark = pytest.mark.slow

PAGE = CHAPTERS / "results/consensus.md"


def command_of(title: str) -> str:
    """Return the only command of a section, as one line."""
    (fence,) = FENCE.finditer(section(PAGE, title))
    return fence["text"].replace("\\\n", " ")


def narrowed(command: str, prefix: str, values: set[str]) -> str:
    """Replace the list or range that follows `prefix` with `values`, in ascending order."""
    (listed,) = re.findall(rf"{re.escape(prefix)}\S+", command)
    return command.replace(listed, prefix + ",".join(sorted(values, key=float)))


def output_of(command: str, folder: Path) -> str:
    child = decmesh(*shlex.split(command)[1:], "--workers", "1", "--out", "out", cwd=folder)
    assert child.returncode == 0, child.stderr
    return child.stdout


def measured_rows(command: str, folder: Path) -> list[dict[str, str]]:
    output_of(command, folder)
    (table,) = folder.glob("out/*.csv")
    assert table.with_suffix(".png").exists()
    return list(csv.DictReader(table.read_text(encoding="utf-8").splitlines()))


def documented_rows(title: str, page: Path = PAGE) -> list[list[str]]:
    """Return the cells in the body of a section's only table."""
    (body,) = re.findall(r"^\|-.*\n((?:\|.*\n)+)", section(page, title), re.MULTILINE)
    return [row.strip("| ").split(" | ") for row in body.splitlines()]


def test_network_sizes_give_the_documented_rounds(tmp_path: Path) -> None:
    title = "Rounds and latency by network size"
    documented = documented_rows(title)
    command = narrowed(command_of(title), "--boards ", {row[1] for row in documented})
    # The table is from processes, whose simulated figures must equal those of one process.
    rows = measured_rows(command.replace("--processes", ""), tmp_path)
    keys = ("graph", "boards", "diameter", "agreement_rounds_p50", "agreement_rounds_p99")
    assert [[row[key] for key in keys] for row in rows] == [row[: len(keys)] for row in documented]
    for row in rows:
        assert float(row["agreed_in_diameter"]) == 1
        assert float(row["latency_ms_p50"]) == int(row["agreement_rounds_p50"])


def test_lines_need_the_documented_rounds_under_loss(tmp_path: Path) -> None:
    title = "Rounds under loss"
    rows = measured_rows(f"{command_of(title)} --epochs 1", tmp_path)
    for boards, *documented in documented_rows(title):
        thousand, million = (
            [row[f"rounds_per_{goal}_worst"] for row in rows if row["boards"] == boards]
            for goal in ("thousand", "million")
        )
        assert documented == thousand + million[1:]


def test_protocol_comparison_gives_the_documented_table(tmp_path: Path) -> None:
    title = "Failed elections under loss"
    counts = ("agreed_epochs", "enabled_2_or_more", "enabled_0")
    measured = [
        [
            row["election_rounds_p50"] or f">{row['rounds']}",
            f"{float(row['bytes_per_election']):,.0f}",
            *(f"{100 * int(row[key]) / int(row['epochs']):.1f}" for key in counts),
        ]
        for row in measured_rows(narrowed(command_of(title), "--loss ", {"0.2"}), tmp_path)
    ]
    assert measured == [row[1:] for row in documented_rows(title)]


def test_own_timers_fail_the_documented_elections(tmp_path: Path) -> None:
    title, failed = "Own timers", []
    for command in command_of(title).splitlines():
        rows = measured_rows(command, tmp_path)
        failed += [f"{(1 - float(row['agreed'])) * int(row['epochs']):.0f}" for row in rows]
    _offsets, _skews, *columns = zip(*documented_rows(title), strict=True)
    assert failed == [cell for column in columns for cell in column]


def test_chain_study_gives_the_documented_table(tmp_path: Path) -> None:
    title = "Motion by chain size"
    documented = documented_rows(title)
    command = narrowed(command_of(title), "body.modules=", {row[0] for row in documented})
    measured = [
        [
            row["body.modules"],
            {"True": "with", "False": "without"}[row["election.enabled"]],
            f"{float(row['overshoot_deg']):.2f}",
            f"{float(row['settling_band_s']):.2f}",
            f"{float(row['energy_j']):.1f}",
        ]
        for row in measured_rows(command, tmp_path)
    ]
    assert measured == documented


def test_elections_have_the_documented_benefit_under_loss(tmp_path: Path) -> None:
    """The results are not compared, because their correction depends on the number of points."""
    title = "Benefit of elections under loss"
    printed = output_of(narrowed(command_of(title), "link.loss=", {"0.7"}), tmp_path)
    (row,) = (row for row in documented_rows(title) if row[0] == "70")
    for change, interval in (row[1:3], row[4:6]):
        assert re.search(rf" {re.escape(change)} .* {re.escape(interval)} ", printed)


def test_the_readme_quotes_the_comparison_that_the_guide_tests() -> None:
    (quoted,) = FENCE.finditer(section(ROOT / "README.md", "Compare two designs"))
    guide = section(CHAPTERS / "view.md", "Sweep a parameter")
    assert set(quoted["text"].splitlines()) <= set(guide.splitlines())


def test_failover_study_gives_the_documented_table(tmp_path: Path) -> None:
    title = "Fail-over of the built-in protocols"
    printed = output_of(command_of(title), tmp_path)
    measured = [f"{time} ms" for time in re.findall(r"(\d+) +1 pass", printed)]
    assert len(measured) == 16
    assert "Runs: 16 pass" in printed
    assert measured == [cell for row in documented_rows(title) for cell in row[1:]]


def test_protocols_and_timers_give_the_tables_of_this_page_and_the_guide(capsys) -> None:
    title = "Protocols and timers"
    exec(command_of(title), {})  # noqa: S102 - the manual's own script
    measured = [line.split() for line in capsys.readouterr().out.splitlines()]
    guide = documented_rows("Never two leaders", CHAPTERS / "rounds.md")
    assert measured[:4] == [["100", *row[2:]] for row in guide]
    assert measured[4:] == [row[1:] for row in documented_rows(title)]


def test_a_cut_chain_gives_the_documented_shares(tmp_path: Path) -> None:
    command = command_of("A majority above a cut")
    stated = re.search(
        r"leader for (\d+) % of the run, and max-consensus for (\d+) %",
        section(PAGE, "A majority above a cut"),
    )
    for protocol, percent in zip(("quorum", "max-consensus"), stated.groups(), strict=True):
        arguments = shlex.split(command.replace("quorum", protocol))[1:]
        output = decmesh(*arguments, "--out", protocol, cwd=tmp_path).stdout
        assert round(float(re.search(r"exactly one for (\S+) %", output)[1])) == int(percent)
