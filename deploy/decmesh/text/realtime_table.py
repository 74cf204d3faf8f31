"""The timing of a realtime run for the terminal: a row for each board, and a conclusion."""

from collections.abc import Iterable, Iterator
from typing import Literal, cast

from rich.console import Group
from rich.table import Column, Table
from rich.text import Text

from decmesh.metrics.network.realtime_summary import RealtimeKeys, Spread
from decmesh.text.consensus_rows import coverage_text
from protocol.counts import counted
from protocol.process.miss_causes import MISSED_SHARE_MAX

COLUMNS: dict[str, Literal["period_ms", "busy_ms", "torque_age_ms", "decision_ms"]] = {
    "period": "period_ms",
    "computing": "busy_ms",
    "torque age": "torque_age_ms",
    "decision": "decision_ms",
}
SHORT_NAME_MAX = 10
"""With longer joint names, the table needs narrow gaps to fit into 80 columns."""
WHOLE_MS = 10.0
"""Times from this one on are shown without a decimal."""
NAMED_BOARDS_MAX = 3
"""If more boards were slow, the conclusion only counts them; the table has the details."""


def realtime_table(realtime: RealtimeKeys) -> Group:
    """Draw the `realtime` part of a summary."""
    has_long_names = any(len(joint) > SHORT_NAME_MAX for joint in realtime["boards"])
    table = Table(
        Column("board", no_wrap=True),
        *(Column(name, overflow="fold") for name in ("missed", *COLUMNS)),
        box=None,
        collapse_padding=has_long_names,
        pad_edge=not has_long_names,
        title="Realtime timing in ms (median/p99/max)",
        title_justify="left",
        title_style="bold",
    )
    for joint, board in realtime["boards"].items():
        missed = (
            f"{board['late'] + board['skipped']} of {board['periods']}" if board["periods"] else "-"
        )
        table.add_row(joint, missed, *(_spread(board[key]) for key in COLUMNS.values()))
    return Group(table, *map(Text, _decision_coverage(realtime)), Text(verdict(realtime)))


def _decision_coverage(realtime: RealtimeKeys) -> Iterator[str]:
    """State how many elections the column `decision` covers, if any were held."""
    joints: dict[str, list[str]] = {}
    for joint, board in realtime["boards"].items():
        decided, missed = board.get("epochs_decided") or 0, board.get("epochs_missed") or 0
        if decided or missed:
            joints.setdefault(coverage_text(decided, decided + missed), []).append(joint)
    if joints:
        covered = "; ".join(f"{text} ({', '.join(names)})" for text, names in joints.items())
        yield f"Decision times cover {covered}."


def verdict(realtime: RealtimeKeys) -> str:
    """Name the silent links, then state whether the host held the rates, and if not, why."""
    boards = realtime["boards"]
    slow = {
        joint: share
        for joint, board in boards.items()
        if (share := board["missed_share"] or 0.0) > MISSED_SHARE_MAX
    }
    problems = [f"{joint} missed {share:.1%} of its deadlines" for joint, share in slow.items()]
    if len(slow) > NAMED_BOARDS_MAX:
        shares = f"{min(slow.values()):.1%} to {max(slow.values()):.1%}"
        problems = [f"{len(slow)} boards missed {shares} of their deadlines"]
    if realtime["slipped_s"]:
        problems.append(f"the plant slipped {realtime['slipped_s']:.2f} s behind the wall clock")
    stale = sum(board["torque_stale_ticks"] for board in boards.values())
    links = list(dict.fromkeys(entry["link"] for entry in realtime.get("silent_links", ())))
    untraced = [joint for joint, board in boards.items() if board.get("periods") == 0]
    sentences = []
    if links:
        noun = "Link" if len(links) == 1 else "Links"
        sentences.append(f"{noun} {', '.join(links)} went silent while the boards were running.")
    if problems:
        lead = "Separately, the" if links else "The"
        subject = "boards" if realtime.get("miss_cause") == "custom-code" else "host"
        listed = "; ".join(problems)
        sentences.append(f"{lead} {subject} did not hold the configured rates: {listed}.")
        if explanation := realtime.get("miss_explanation"):
            known = realtime["miss_cause"] != "unknown"
            sentences.append(f"Cause: {explanation}." if known else f"However, {explanation}.")
    elif not untraced:
        sentences.append("The host kept up with the configured rates.")
    if untraced:
        sentences.append(
            f"No traces arrived from {', '.join(untraced)}, so timing is unknown there."
        )
    if stale:
        cause = "" if problems else ", after a short stall or a fault on a link to the plant"
        sentences.append(f"A torque command had expired in {counted(stale, 'tick')}{cause}.")
    return " ".join(sentences)


def _spread(spread: Spread) -> str:
    """Format median, p99 and maximum with two significant digits, so that a row fits one line."""
    values = cast("Iterable[float | None]", spread.values())
    return "/".join(
        "-" if ms is None else f"{ms:.{int(round(ms, 1) < WHOLE_MS)}f}" for ms in values
    )
