"""Suggestions for a wrong dotted key, such as `run.duration_s` for `duration`."""

import re
from collections.abc import Sequence
from difflib import SequenceMatcher

from decmesh.scenario.key_completion import USUAL_JOINTS, setting_keys
from decmesh.scenario.settings import KeyPathError
from protocol.arithmetic.functions import ordered_sum

SUGGESTIONS_MAX = 3
SIMILARITY_MIN = 0.72
PARTS_MAX, PART_LENGTH_MAX = 8, 60
"""Longer keys resemble no valid one, and would be slow to compare."""
SYNONYMS = {
    "time": "duration",
    "dt": "tick",
    "timestep": "tick",
    "latency": "delay",
    "drop": "loss",
    "packet_loss": "loss",
    "te": "period",
    "t_e": "period",
    "epoch": "period",
    "boot": "startup",
}
_UNIT = re.compile(
    r"(_(per|sqrt|[mun]?s|s2|sec|seconds|[cm]?m|m2|nm?|rad|deg|k?g|[km]?hz|ppm|ticks|percent))+$"
)


def did_you_mean(names: Sequence[str]) -> str:
    """Return the question that offers `names`."""
    return f"did you mean {' or '.join(map(repr, names))}?"


def unknown_key(key: str, error: KeyPathError, joints: Sequence[str]) -> str:
    """Return the message for a key whose path does not exist."""
    similar = keys_to_suggest(key, error, joints)
    return f"unknown key {key!r}" + (f"; {did_you_mean(similar)}" if similar else str(error))


def keys_to_suggest(key: str, error: KeyPathError, joints: Sequence[str]) -> list[str]:
    """Return the similar keys that replace an error's advice; none if that is more specific."""
    lacks_entry = error.lacks_entry and re.match(r"(event|socket)\.[^.]+\.", key)
    return [] if error.has_suggestion or lacks_entry else similar_keys(key, joints)


def similar_names(name: str, choices: Sequence[str]) -> list[str]:
    """Return the keys of one table that best match a wrong name, if any is close."""
    return _best({choice: _name_score(name, choice) for choice in choices})


def similar_keys(key: str, joints: Sequence[str] = USUAL_JOINTS) -> list[str]:
    """Return the valid keys of `--set` that best match a wrong one, if any is close."""
    *tables, name = key.split(".")
    if len(tables) > PARTS_MAX:
        return []
    scores = {}
    for valid in setting_keys():
        *valid_tables, valid_name = valid.split(".")
        if score := _name_score(name, valid_name):
            score += 0.3 * ordered_sum(
                max((_similarity(table, other) for other in valid_tables), default=0.0)
                for table in tables
            )
            score += 0.3 * (valid.startswith("board.") and bool(set(tables) & set(joints)))
            score -= 0.2 * valid.startswith(("event.", "body.", "socket.")) + 0.01 * ("*" in valid)
            scores[_with_entry(valid, tables, joints)] = score
    best = _best(scores)
    return [] if key in best else best


def _with_entry(valid: str, tables: list[str], joints: Sequence[str]) -> str:
    """Return a valid key for the board, link or event that the wrong key selects."""
    first, _, rest = valid.partition(".")
    known = {part for key in setting_keys() for part in key.split(".")}
    for position, entry in enumerate(tables):
        follows_list = position == 1 and _similarity(tables[0], first) > 0.0
        if first == "board" and (entry in joints or (follows_list and entry not in known)):
            return valid.replace("*", entry, 1)
        if first == "link" and "-" in entry:
            return f"link.{entry}.{rest}"
        if first == "event" and follows_list and (entry == "*" or entry.isdecimal()):
            return f"event.{entry}.{rest.partition('.')[2]}"
    return valid


def _best(scores: dict[str, float]) -> list[str]:
    top = max(scores.values(), default=0.0)
    return [name for name, score in scores.items() if score == top > 0.0][:SUGGESTIONS_MAX]


def _name_score(name: str, valid: str) -> float:
    """Return up to 1 for the same name, less for another unit or a typo, and 0 if unrelated."""
    name = name[:PART_LENGTH_MAX].lower().replace("-", "_")
    if name == valid:
        return 1.0
    stem, valid_stem = _UNIT.sub("", name), _UNIT.sub("", valid)
    if valid_stem.replace("_", "") in (stem.replace("_", ""), SYNONYMS.get(stem)):
        return 0.95
    is_part = set(stem.split("_")) <= set(valid_stem.split("_"))
    return max(0.75 * is_part, 0.9 * _similarity(name, valid), 0.9 * _similarity(stem, valid_stem))


def _similarity(one: str, other: str) -> float:
    ratio = SequenceMatcher(None, one[:PART_LENGTH_MAX].lower(), other).ratio()
    return ratio if ratio >= SIMILARITY_MIN else 0.0
