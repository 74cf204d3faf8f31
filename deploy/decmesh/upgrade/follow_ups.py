"""Upgrade of the follow-up in a recording's fact `judging`.

1. Up to 0.5.0, it lists the messages of `withdrawn` warnings, and not the faults of `acted_later`.
2. Up to 0.14.0, it has no `open_measures`, only the `leaderless` stretches from which they follow.
3. Its warnings, and those of a `kept` verdict, may need `warning_fields`.
4. Up to 0.19.0, it has no `obstacle_kind` and no `is_own_run`, only the sentences that state them.

Up to 0.13.0, its `limited_values` lack `leaderless_ms`. That value cannot be derived, so a limit
on it covers only the run.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from decmesh.upgrade.warning_fields import upgrade_rows

Warnings = Iterable[tuple[str, Sequence[object]]]
"""The message and the faults of each warning about an event without effect."""
_MEASURES = {"none": "leaderless_ms", "several": "overlap_ms"}
_OBSTACLE_KINDS = {
    "the command was stopped before its verdict": "interrupted",
    "custom code cannot write": "full-disk",
}
"""The kinds of obstacles, by the beginning of their stored sentence."""
_UNREPEATED = "an in-process run did not repeat the motion"
_OWN_RUN = "the follow-up did not repeat the motion, so it was judged as a run of its own"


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
    return judging | {"follow_up": dict(_stated_keys(follow_up)) | follow_up}


def _stated_keys(follow_up: dict[str, Any]) -> Iterator[tuple[str, object]]:
    """Yield the keys that the obstacle and the notes state in words."""
    if isinstance(obstacle := follow_up.get("obstacle"), str):
        if obstacle == _UNREPEATED:  # Other obstacles can begin with the same words.
            yield "obstacle_kind", "unrepeated"
        for beginning, kind in _OBSTACLE_KINDS.items():
            if obstacle.startswith(beginning):
                yield "obstacle_kind", kind
    notes = follow_up.get("notes")
    if isinstance(notes, list | tuple) and any(str(note).startswith(_OWN_RUN) for note in notes):
        yield "is_own_run", True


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
