"""Upgrade of the follow-up in a recording's fact `judging`.

1. Up to 0.5.0, it lists the messages of `withdrawn` warnings, and not the faults of `acted_later`.
2. Up to 0.14.0, it has no `open_measures`, only the `leaderless` stretches from which they follow.
3. Its warnings, and those of a `kept` verdict, may need `warning_fields`.

Up to 0.13.0, its `limited_values` lack `leaderless_ms`. That value cannot be derived, so a limit
on it covers only the run.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from decmesh.upgrade.warning_fields import upgrade_rows

Warnings = Iterable[tuple[str, Sequence[object]]]
"""The message and the faults of each warning about an event without effect."""
_MEASURES = {"none": "leaderless_ms", "several": "overlap_ms"}


def upgrade_judging(judging: object, warnings: Warnings) -> object:
    """Return the fact in the current form. Damaged parts are left to the caller's validation.

    `warnings` is consumed only if the follow-up names any.
    """
    if not isinstance(judging, dict):
        return judging
    if isinstance(judging.get("kept"), dict):
        judging = judging | {"kept": _with_fields(judging["kept"], "reasons", "warnings")}
    if not isinstance(judging.get("follow_up"), dict):
        return judging
    follow_up = _with_fields(judging["follow_up"], "problems", "without_faults")
    match follow_up.pop("withdrawn", None):
        case [_, *_] as messages:
            named = (faults for message, faults in warnings if message in messages)
            follow_up["acted_later"] = [fault for faults in named for fault in faults]
    match follow_up:
        case {"leaderless": [*stretches]} if "open_measures" not in follow_up:
            if names := sorted({*_open_measures(stretches)}):
                follow_up["open_measures"] = names
    return judging | {"follow_up": follow_up}


def _with_fields(stored: dict[str, Any], *keys: str) -> dict[str, Any]:
    return stored | {key: upgrade_rows(stored[key]) for key in keys if key in stored}


def _open_measures(stretches: Iterable[Any]) -> Iterator[str]:
    """Name the measure of each stretch for the whole robot, and for its leg."""
    for stretch in stretches:
        match stretch:
            case [_, _, str(leaders), side, *_] if leaders in _MEASURES:
                yield _MEASURES[leaders]
                if side is not None:
                    yield f"{side}_{_MEASURES[leaders]}"
