"""Keys of a study that address the same values of a scenario.

Rule 1: the more specific key wins, in whichever order the keys are given: `board.hip.imu` over
        `board.*.imu`, and a key over the table that contains it. Two `--set` options keep their
        order, as in `decmesh run`.
Rule 2: a varied key that another varied key overrides completely is an error. Any other key that
        is overridden completely, and any varied key without effect, gets a warning.

Rule 2 compares resolved scenarios, so it also covers keys that override each other under different
names, such as `kd_s` and `kd_nm_s_rad`.
"""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from copy import deepcopy
from functools import lru_cache
from typing import Any

from decmesh.option_names import WARNING, spelled
from decmesh.scenario.chain.expansion import MODULES_KEY
from decmesh.scenario.notes import key_notes
from decmesh.scenario.option_setting import OptionSetting, spelled_settings
from decmesh.scenario.settings import (
    ALL_LINKS,
    LINK,
    NAMED_BY,
    WILDCARD,
    apply_setting,
    protocol_key,
    value_of,
)
from decmesh.scenario.uses import STUDY
from decmesh.studies.study.design import DesignError, KeyGroup, Point, ValueRange, VariedKey
from decmesh.studies.study.protocol_parameters import dropped_parameters
from decmesh.studies.study.source import StudySource, load_source, tables_of, written
from module_agent.firmware.config import Source
from protocol.robot.scenario import ScenarioError

PROBES = 4
"""Values of a varied key that are tried, spread evenly from its first to its last."""
Part = frozenset[object] | None
"""The names or list indices that one part of a key selects; None selects all."""
Pattern = tuple[Part, ...]


class SettingOrder:
    """The order, by rule 1, in which the settings of a run are applied."""

    def __init__(self, source: StudySource, settings: Sequence[str]) -> None:
        """Store the `settings` that apply to all runs."""
        self._settings = list(settings)
        self._tree: dict[str, Any] = {}
        self._written: dict[str, Any] = {}
        with suppress(ScenarioError, RecursionError):  # Loading a run reports the error.
            self._written = written(source).tree
            self._tree = deepcopy(self._written)
            for setting in sorted(settings, key=lambda text: not text.startswith(MODULES_KEY)):
                list(apply_setting(self._tree, setting))

    def for_point(self, point: Point) -> list[str]:
        """Return the common settings and those of a point, to be applied from first to last."""
        ordered = self._ordered(point)
        return [*ordered, *dropped_parameters(self._written, point, ordered).settings]

    def notes_for(self, point: Point) -> Sequence[str]:
        """Return the notes on the values that the run of a point leaves out."""
        return dropped_parameters(self._written, point, self._ordered(point)).notes

    def _ordered(self, point: Point) -> list[str]:
        ordered = list(self._settings)
        for key, value in point.items():
            new = f"{key}={value}"
            later: list[str] = []
            for old in ordered:
                if self._follows(old, new) or any(self._overlap(old, moved) for moved in later):
                    later.append(old)
            ordered = [*(old for old in ordered if old not in later), new, *later]
        return ordered

    def same_key(self, setting: str, other: str) -> bool:
        """Return whether two settings address the same values, even under different names."""
        return self._pattern(setting) == self._pattern(other)

    def _overlap(self, setting: str, other: str) -> bool:
        parts = zip(self._pattern(setting), self._pattern(other), strict=False)
        return all(a is None or b is None or a & b for a, b in parts)

    def _follows(self, setting: str, other: str) -> bool:
        """Return whether `setting` must be applied after `other`."""
        a, b = self._pattern(setting), self._pattern(other)
        if a == b or not self._overlap(setting, other):
            return False
        if _within(a, b) or _within(b, a):
            return _within(a, b)
        # One board's table and a key of all boards: the table wins only if it has that key.
        if len(a) > len(b):
            return not _contains(other, a[len(b) :])
        return len(a) < len(b) and _contains(setting, b[len(a) :])

    def _pattern(self, setting: str) -> Pattern:
        key, _, text = (part.strip() for part in setting.partition("="))
        if key == "election" and isinstance(value := value_of(text), str):
            key = f"election.{protocol_key(value)}"
        first, *inner = key.split(".")
        parts = [
            None if name == WILDCARD else frozenset[object]({name}) for name in (first, *inner)
        ]
        if first == LINK and inner and not inner[0].lstrip("-").isdecimal():
            name = inner[0] if len(inner) > 1 else WILDCARD
            joints = frozenset(name.replace("_", "-").split("-"))
            return (
                parts[0],
                None if name in (WILDCARD, ALL_LINKS) else frozenset({joints}),
                parts[-1],
            )
        if first in NAMED_BY and inner:
            parts[1] = self._entries(first, inner[0]) or parts[1]
        return tuple(parts)

    def _entries(self, table: str, name: str) -> frozenset[object]:
        """Return the indices of the boards or events that a name, an index or `*` selects."""
        entries = self._tree.get(table)
        if not isinstance(entries, list):
            return frozenset()
        return frozenset(
            i
            for i, entry in enumerate(entries)
            if name in (WILDCARD, str(i), str(i - len(entries)))
            or (isinstance(entry, dict) and entry.get(NAMED_BY[table]) == name)
        )


def _within(inner: Pattern, outer: Pattern) -> bool:
    """Return whether `outer` addresses every value that `inner` addresses."""
    parts = zip(inner, outer, strict=False)
    return len(inner) >= len(outer) and all(
        b is None or (a is not None and a <= b) for a, b in parts
    )


def _contains(setting: str, path: Pattern) -> bool:
    """Return whether the value of a setting is a table that has an entry at `path`."""
    values = [value_of(setting.partition("=")[2].strip())]
    for part in path:
        tables = [value for value in values if isinstance(value, dict)]
        values = [table[key] for table in tables for key in table if part is None or key in part]
    return bool(values)


def replaced_settings(
    source: StudySource, settings: Sequence[str], runs: Iterable[Sequence[str]]
) -> Iterator[str]:
    """Warn of each `--set` that a built-in study replaces. `runs` has the settings of each run."""
    order = SettingOrder(source, settings)
    added = {option for run in runs for option in run if option not in settings}
    # Seeds count up from the user's `run.seed`, so they do not override it.
    added = {option for option in added if not option.startswith("run.seed=")}
    for setting in settings:
        if any(order.same_key(setting, option) for option in added):
            yield f"warning: --set {setting} is overridden, because this study sets the key itself"


def overlap_warnings(
    source: StudySource, settings: Sequence[str], given: Sequence[KeyGroup]
) -> list[str]:
    """Apply rule 2 and return its warnings. Raises `DesignError`."""
    check = _EffectCheck(source, settings, given)
    return [*check.varied_keys(), *check.settings(), *check.unused_keys()]


class _EffectCheck:
    """A check that finds keys without effect by resolving the scenario at a few points."""

    def __init__(
        self, source: StudySource, settings: Sequence[str], given: Sequence[KeyGroup]
    ) -> None:
        self._source, self._settings = source, tuple(settings)
        self._order = SettingOrder(source, settings)
        self._probes = {varied.key: _probes(varied) for keys in given for varied in keys}
        self._first = {key: values[0] for key, values in self._probes.items()}
        self._points = [self._first, {key: values[-1] for key, values in self._probes.items()}]
        self._points += [
            self._first | {varied.key: self._probes[varied.key][i] for varied in keys}
            for keys in given
            for i in range(1, PROBES)
        ]
        self._imported: set[Source] = set()
        self._digest = lru_cache(maxsize=None)(self._resolve)

    def varied_keys(self) -> Iterator[str]:
        """Warn of each varied key without effect. Raises `DesignError` if another is the cause."""
        for key, value in self._first.items():
            others = [other for other in self._first if other != key]
            causes = [
                other
                for other in others
                if self._order.same_key(f"{key}={value}", f"{other}={self._first[other]}")
            ]
            if not causes and self._has_effect(key) is not False:
                continue
            causes = causes or [other for other in others if self._has_effect(key, without=other)]
            if causes:
                raise DesignError(
                    f"{key} has no effect, because {' and '.join(causes)} overrides it; vary only"
                    " one of them"
                )
            if len(set(self._probes[key])) > 1:
                cause = self._cause_of(key)
                yield f"{spelled(WARNING)}{spelled('--vary')} {key} has no effect; {cause}"

    def settings(self) -> Iterator[str]:
        """Warn of each `--set` that a varied key overrides."""
        for setting in self._settings:
            if isinstance(setting, OptionSetting) and setting.key == MODULES_KEY:
                continue  # The study has added it (`size_settings`).
            same = [k for k, v in self._first.items() if self._order.same_key(setting, f"{k}={v}")]
            if same or (
                self._changes(setting, self._points) is False and self._changes(setting, [{}])
            ):
                causes = same or [
                    key
                    for key, value in self._first.items()
                    if self._changes(setting, [{key: value}]) is False
                ]
                names = " and ".join(causes or self._first)
                yield (
                    f"{spelled(WARNING)}{spelled_settings([setting], quote=str)} has no effect,"
                    f" because {spelled('--vary')} {names} overrides it"
                )

    def unused_keys(self) -> list[str]:
        """Return the notes about unused keys that hold before any variation and at every probe."""
        settings, notes = self._settings, []
        for point in {(), *(tuple(point.items()) for point in self._points)}:
            if self._digest(settings, point) is not None:
                tables = tables_of(self._source, self._order.for_point(dict(point)))
                notes.append([*map(str, key_notes(tables, STUDY))])
        return [note for note in next(iter(notes), ()) if all(note in other for other in notes)]

    def _cause_of(self, key: str) -> str:
        for setting in self._settings:
            if self._has_effect(key, without=setting):
                return f"{spelled_settings([setting], quote=str)} overrides it"
        return "all its values give the same run, because the scenario overrides or ignores the key"

    def _has_effect(self, key: str, without: str | None = None) -> bool | None:
        """Return whether a varied key matters, with `without` removed; None if unknown."""
        settings = tuple(setting for setting in self._settings if setting != without)
        values = dict.fromkeys(self._probes[key])

        def digests(point: Point) -> set[bytes | None]:
            point = {name: value for name, value in point.items() if name != without}
            points = [point | {key: value} for value in values]
            if len(values) == 1:
                points.append({name: value for name, value in point.items() if name != key})
            return {self._digest(settings, tuple(probe.items())) for probe in points}

        return _any_differ(map(digests, self._points))

    def _changes(self, setting: str, points: Sequence[Point]) -> bool | None:
        """Return whether a `--set` matters at any of these points; None if unknown."""
        both = self._settings, tuple(other for other in self._settings if other != setting)
        return _any_differ(
            {self._digest(settings, tuple(point.items())) for settings in both} for point in points
        )

    def _resolve(
        self, settings: tuple[str, ...], point: tuple[tuple[str, str], ...]
    ) -> bytes | None:
        """Return the digest of a run, or None if its scenario is invalid."""
        ordered = SettingOrder(self._source, settings).for_point(dict(point))
        try:
            return load_source(self._source, ordered, self._may_import).digest
        except ScenarioError:
            return None

    def _may_import(self, source: Source) -> bool:
        new = source not in self._imported
        self._imported.add(source)
        return new


def _any_differ(comparisons: Iterable[set[bytes | None]]) -> bool | None:
    """Return whether any set has several digests; None if all scenarios were invalid."""
    result = None
    for digests in comparisons:
        if len(digests) > 1:
            return True
        if digests != {None}:
            result = False
    return result


def _probes(varied: VariedKey) -> list[str]:
    fractions, values = [i / (PROBES - 1) for i in range(PROBES)], varied.values
    if isinstance(values, ValueRange):
        return [values.at(fraction) for fraction in fractions]
    return [values[round(fraction * (len(values) - 1))] for fraction in fractions]
