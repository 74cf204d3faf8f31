"""Notes on inherited boards, events, link faults and requirements that a file or a setting drops.

A list replaces the inherited one, so adding a fault can remove those that made a scenario fail.
An empty list clears on purpose, and so do a built-in scenario and the result of `explain`.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import accumulate, chain, pairwise
from pathlib import Path
from typing import Any, NamedTuple

from pydantic import TypeAdapter

from decmesh.option_names import spelled
from decmesh.scenario.board_changes import BOARD
from decmesh.scenario.event_series import occurrences
from decmesh.scenario.messages.pasted_text import plain_syntax
from decmesh.scenario.option_setting import flag_of, spelled_settings
from decmesh.scenario.problems import SET
from decmesh.scenario.reading import SCENARIOS, extended
from decmesh.scenario.requirements import normalised
from decmesh.scenario.schema.event_tables import (
    SERIES_EVENTS_MAX,
    AnyEvent,
    InitialLinkFaultTable,
    NamedLinkFaultTable,
)
from decmesh.scenario.settings import SAME_EVENTS, joints_of, value_of
from decmesh.scenario.user_code.precedence import precedence_notes
from protocol.counts import first_names

Layers = Sequence[tuple[Path | str, dict[str, Any]]]
"""The own tables of each file, base first, and then those of settings, each with its option."""
EXPLAINED_HEADER = "# The smallest failing scenario that decmesh explain found"
JOINTS_SHOWN = 8
_EVENT_ADAPTER: TypeAdapter[AnyEvent] = TypeAdapter(AnyEvent, config={"defer_build": True})


class _Layer(NamedTuple):
    """The keys that one file or one setting specifies."""

    origin: Path | str
    """The file, or the option of the setting."""
    tree: dict[str, Any]

    @property
    def file(self) -> Path | None:
        return self.origin if isinstance(self.origin, Path) else None

    @property
    def is_built_in(self) -> bool:
        return self.file is not None and self.file.parent == SCENARIOS

    @property
    def is_explained(self) -> bool:
        if self.file is None or not self.file.is_file():
            return False
        return self.file.read_text("utf-8", errors="replace").startswith(EXPLAINED_HEADER)

    @property
    def name(self) -> str:
        if isinstance(self.origin, str):
            return spelled(self.origin)
        return self.origin.stem if self.is_built_in else str(self.origin)


def _events(entry: Any) -> Iterator[object]:
    table = _EVENT_ADAPTER.validate_python(entry)
    for event in occurrences(
        table.as_faults() if isinstance(table, NamedLinkFaultTable) else table
    ):
        yield dict(event) | {"do": SAME_EVENTS.get(event.do, event.do)}


StandardForm = Callable[[Any], Iterable[object]]
"""Makes the equivalent spellings of an entry equal. A series gives one value per occurrence."""
LISTS: dict[str, tuple[str, StandardForm]] = {
    "event": ("event", _events),
    "link": ("link fault", lambda entry: [InitialLinkFaultTable.model_validate(entry)]),
    "require": ("requirement", lambda entry: [normalised(entry)]),
}
"""By key: the name of an entry, and its standard form."""


def setting_layers(settings: Sequence[str]) -> Layers:
    """Return a layer for each setting that replaces a whole list."""
    parts = ((flag_of(setting), *setting.partition("=")[::2]) for setting in settings)
    return [
        _list_layer(flag, name, value_of(text.strip()))
        for flag, key, text in parts
        if (name := plain_syntax(key).strip()) in (BOARD, *LISTS)
    ]


def assigned_layers(keys: Sequence[str], tree: dict[str, Any]) -> Layers:
    """Return a layer for each list among the keys that a script has set in `tree`."""
    return [_list_layer(SET, key, tree.get(key)) for key in keys if key in (BOARD, *LISTS)]


def _list_layer(option: str, key: str, value: object) -> tuple[str, dict[str, Any]]:
    return option, {key: value if isinstance(value, list) else []}


def replaced_list_notes(sources: Layers, tree: dict[str, Any]) -> Iterator[str]:
    """Yield a line for each list that drops inherited entries. `tree` is the merged result."""
    if not (files := [(path, own) for path, own in sources if isinstance(path, Path)]):
        return
    yield from precedence_notes(files, tree)
    layers = [_Layer(*source) for source in sources]
    yield from dropped_board_notes(layers)
    for key in LISTS:
        yield from _notes(key, layers, tree.get(key))


def dropped_board_notes(files: Layers, *, only_partial: bool = False) -> Iterator[str]:
    """Yield a line for each list of boards that drops inherited ones. `files` starts with the base.

    With `only_partial`, a list must also repeat an inherited joint, as if to change that board.
    """
    layers = [_Layer(*file) for file in files]
    trees = list(accumulate((layer.tree for layer in layers), extended))
    joints = [joints_of(tree) for tree in trees]
    for index, new in enumerate(layers[1:], start=1):
        if new.is_built_in or not isinstance(new.tree.get(BOARD), list):
            continue
        inherited, listed = joints[index - 1 : index + 1]
        remaining = {*listed, *joints[-1]}  # A later list may have restored a board.
        dropped = [joint for joint in inherited if joint not in remaining]
        kept = [joint for joint in inherited if joint in listed]
        if dropped and listed and (kept or not only_partial) and not new.is_explained:
            base = next(layer for layer in reversed(layers[:index]) if layer.file)
            names = first_names(dropped, JOINTS_SHOWN)
            example = f"{BOARD}.{(kept or inherited)[-1]}"
            as_setting = spelled_settings([f"{example}.KEY=VALUE"], quote=str)
            form = f"[{example}] instead of [[board]]" if new.file else as_setting
            yield (
                f"the boards of {new.name} replace those of {base.name} and drop {names}; to change"
                f" one board and keep the others, write {form}"
            )


def _notes(key: str, layers: Sequence[_Layer], final: object) -> Iterator[str]:
    """Yield the notes on one list. `layers` starts with the base, and `final` is the result."""
    owners: list[int] = []
    for index, layer in enumerate(layers):
        if key in layer.tree:
            has_entries = isinstance(layer.tree[key], list) and layer.tree[key]
            owners = [*owners, index] if has_entries else []
    noun, standard_form = LISTS[key]
    for old_index, new_index in pairwise(owners):
        old, new = layers[old_index], layers[new_index]
        if new.is_built_in:
            continue
        count = min(  # A later list or a script may have restored the entries.
            _dropped(old.tree[key], later, standard_form)
            for later in (new.tree[key], layers[owners[-1]].tree[key], final)
            if isinstance(later, list)
        )
        if count and not new.is_explained:
            base = next(layer for layer in reversed(layers[:new_index]) if layer.file)
            inherited = base.name if old.file else f"an earlier {old.name}"
            place = f"`decmesh scenarios {old.name}`" if old.is_built_in else old.name
            entries, them = (noun, "it") if count == 1 else (f"{noun}s", "them")
            yield (
                f"the {noun}s of {new.name} replace {count:,} {entries} of {inherited}; copy {them}"
                f" from {place if old.file else 'there'} to keep {them}"
            )


def _dropped(old: list[Any], new: list[Any], standard_form: StandardForm) -> int:
    """Count the entries of `old` that `new` does not repeat in full."""
    repeated = Counter(chain.from_iterable(_identities(new, standard_form)))
    count = 0
    for identities in _identities(old, standard_form):
        if all(repeated[identity] > 0 for identity in identities):
            repeated.subtract(identities)
        else:
            count += 1
    return count


def _identities(entries: list[Any], standard_form: StandardForm) -> Iterator[list[str]]:
    """Yield the comparable values of each entry.

    A replaced list is never validated, so it can have invalid entries and any number of series.
    """
    expanded = 0
    for entry in entries:
        identities = [repr(entry)]
        if expanded <= SERIES_EVENTS_MAX:
            with suppress(ValueError, TypeError, AttributeError):
                identities = list(map(repr, standard_form(entry)))
        expanded += len(identities) - 1
        yield identities
