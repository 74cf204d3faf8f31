"""Upgrade of stored warnings and their reasons.

Up to 0.16.0, these have only a message. Its first clause is the finding. The rest becomes one
cause, because nothing marks the advice in it. The message that the fields give is unchanged.
"""

from typing import Any


def upgrade_entry(entry: dict[str, Any]) -> dict[str, Any]:
    """Return an entry of a summary's `verdicts` or `reasons` in the current form.

    Like a damaged row, a damaged entry is left for its reader to reject.
    """
    if "finding" in entry or not isinstance(message := entry["message"], str):
        return entry
    finding, causes = _split(message) if entry["kind"] else (message, [])
    return entry | {"finding": finding, "causes": causes, "advice": ""}


def upgrade_rows(rows: object) -> object:
    """Return the warnings or reasons of a recording's fact in the current form."""
    return list(map(_upgraded_row, rows)) if isinstance(rows, list) else rows


def _upgraded_row(row: object) -> object:
    match row:
        case [kind, str(message), joint]:
            finding, causes = _split(message)
            return [kind, finding, joint, causes]
        case [category, str(message), str(kind), str() | None as subject]:
            finding, causes = _split(message)
            return [category, finding, kind, subject, causes]
    return row


def _split(message: str) -> tuple[str, list[str]]:
    finding, _, rest = message.partition("; ")
    return finding, [rest] if rest else []
