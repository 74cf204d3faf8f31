"""The JSON result file: every repeat of every figure, with the machine and the settings."""

import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from math import inf
from pathlib import Path
from typing import Any, Self

from tests.bench.registry import Figures, Ratio
from tests.bench.spread import Spread, spread

FORMAT = 1


@dataclass(slots=True)
class Entry:
    """The figures of one contender by repeat number. Failed repeats are absent."""

    repeats: dict[int, Figures] = field(default_factory=dict)

    @property
    def figures(self) -> list[str]:
        """Names of its figures, the main one first."""
        return list({name: None for figures in self.repeats.values() for name in figures})

    def values(self, figure: str) -> dict[int, float]:
        """Return a figure's values by repeat number."""
        return {n: figures[figure] for n, figures in self.repeats.items() if figure in figures}

    def spread(self, figure: str) -> Spread:
        """Return the median and range of a figure."""
        return spread(list(self.values(figure).values()))


@dataclass(slots=True)
class RatioResult:
    """The measured ratios between two contenders."""

    figure: str
    """The figure that was divided, which determines whether more is better."""
    values: list[float]

    def spread(self) -> Spread:
        """Return the median and range."""
        return spread(self.values)


@dataclass(slots=True)
class GroupResult:
    """The results of one group, and the reasons why contenders are missing."""

    title: str
    load: list[float] = field(default_factory=list)
    """One-minute load average before and after the group."""
    seconds: float = 0.0
    entries: dict[str, Entry] = field(default_factory=dict)
    missing: dict[str, str] = field(default_factory=dict)
    ratios: dict[str, RatioResult] = field(default_factory=dict)

    def compute_ratios(self, ratios: Sequence[Ratio]) -> None:
        """Compute each ratio from values of the same repeat."""
        for name, numerator, denominator, figure, inverted, in_points in ratios:
            if numerator in self.entries and denominator in self.entries:
                divisors = self.entries[denominator].values(figure)
                values = self.entries[numerator].values(figure)
                compare = _points if in_points else _quotient
                if quotients := [
                    compare(value, divisors[n]) for n, value in values.items() if n in divisors
                ]:
                    self.ratios[name] = (
                        RatioResult("ratio", [1.0 / quotient for quotient in quotients])
                        if inverted
                        else RatioResult(figure, quotients)
                    )


@dataclass(slots=True)
class Results:
    """The results of a whole benchmark run."""

    machine: dict[str, Any]
    settings: dict[str, Any]
    groups: dict[str, GroupResult] = field(default_factory=dict)

    def write(self, path: Path) -> None:
        """Write the results as JSON."""
        path.write_text(json.dumps({"format": FORMAT, **asdict(self)}, indent=1) + "\n")

    @classmethod
    def read(cls, path: Path) -> Self:
        """Read a file made by `write`. Raises `OSError`, or `ValueError` for any other content."""
        try:
            tree = json.loads(path.read_bytes())
            assert tree.pop("format") == FORMAT
            groups = {name: _group(group) for name, group in tree.pop("groups").items()}
            return cls(groups=groups, **tree)
        except (AssertionError, ValueError, TypeError, KeyError, AttributeError) as error:
            raise ValueError(f"{path} is no result of the bench: {error}") from error


def _group(tree: dict[str, Any]) -> GroupResult:
    entries = {
        name: Entry({int(n): figures for n, figures in entry["repeats"].items()})
        for name, entry in tree.pop("entries").items()
    }
    ratios = {name: RatioResult(**ratio) for name, ratio in tree.pop("ratios").items()}
    return GroupResult(entries=entries, ratios=ratios, **tree)


def _points(share: float, other: float) -> float:
    return 100.0 * (share - other)


def _quotient(value: float, divisor: float) -> float:
    """Divide, also by a count or share of 0."""
    if divisor:
        return value / divisor
    return inf if value else 1.0
