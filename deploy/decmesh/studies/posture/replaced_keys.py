"""Notes on the keys of the user's files that a posture study sets itself."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any

from decmesh.scenario.messages.unused_keys import unused_line
from decmesh.scenario.reading import SCENARIOS, read_layers, read_scenario
from decmesh.scenario.settings import value_at, value_of
from decmesh.studies.posture.excitation import SIZE_KEYS
from decmesh.studies.posture.run import PASSIVE, PostureCase

ALL_LINKS_LOSS = "link.loss"
REQUESTED = ("run.seed", ".stimulus", *SIZE_KEYS.values())
"""Seeds count up from the stated one, and only an explicit option replaces the other keys."""


def replaced_key_notes(
    source: str, settings: Sequence[str], cases: Sequence[PostureCase]
) -> Iterator[str]:
    """Yield a note about the stated values that no case keeps.

    The passive body replaces the motors by design, and built-in files are made for these studies.
    """
    used: dict[str, list[Any]] = {}
    for case in cases:
        if case.scenario == source and case.body != PASSIVE:
            for option in (option for option in case.settings if option not in settings):
                key, _, text = option.partition("=")
                used.setdefault(key, []).append(value_of(text))
    stated = {*_keys(tree) for path, tree in read_layers(source) if path.parent != SCENARIOS}
    tree = read_scenario(source).tree
    replaced = [
        key
        for key, values in used.items()
        if not key.endswith(REQUESTED)
        and _is_stated(key, stated)
        and any(value not in values for value in _values(tree, key))
    ]
    yield from unused_line(
        replaced,
        f"this study sets its own values for {source}",
        "use the study's options, or decmesh run",
    )


def _keys(tree: dict[str, Any]) -> Iterator[str]:
    """Yield the keys of a file's tables, and the names of its lists, which it replaces whole."""
    for name, value in tree.items():
        yield from (f"{name}.{key}" for key in value) if isinstance(value, dict) else [name]


def _is_stated(key: str, stated: set[str]) -> bool:
    return key in stated or key.partition(".")[0] in stated


def _values(tree: dict[str, Any], key: str) -> list[Any]:
    if key == ALL_LINKS_LOSS:
        return [link["loss"] for link in tree.get("link", ()) if "loss" in link]
    with suppress(KeyError):
        return [value_at(tree, key)]
    return []
