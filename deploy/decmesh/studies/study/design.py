"""The runs of a study, from what is to vary in it.

    election.period_s=0.05,0.1,0.2                  one by one
    link.loss=0:0.5:0.1                             from, to, step
    board.hip.servo.kd_s=0.01:1:x2                  each twice the one before
    election.period_s=0.1,0.2 election.rounds=2,4   in step with each other
    link.loss=0:0.5                                 anything between, to be drawn

Rule 1: whatever is given separately is crossed; keys that are given together go in step.
Rule 2: where samples are drawn, ranges are drawn from, each in its steps if it has some; lists are
        crossed with them.
Rule 3: a value is a text that `--set` takes, so that each run can be had again.
"""

import re
from collections.abc import Iterator, Sequence
from decimal import Decimal
from itertools import chain, product
from math import isfinite, log, prod
from typing import Literal, NamedTuple

from decmesh.scenario.settings import NUMBER, QUOTED, value_of

RUNS_MAX = 1_000_000
_RANGE = re.compile(rf"({NUMBER}):({NUMBER})(?::(x?)({NUMBER}))?")
_BEFORE_KEY = r"\s+(?=[\w.*-]+=)"
INTEGER_MAX = 2**63 - 1
"""The largest integer that a table column holds."""

Sampling = Literal["latin", "random"]
Point = dict[str, str]
"""What is set for a run, by key."""


class DesignError(ValueError):
    """What was asked for cannot be; the message is what the user should read."""


class ValueRange(NamedTuple):
    """Values from one number to another."""

    low: float
    high: float
    steps: tuple[str, ...]
    """All of them; none: anything between. Of steps that are factors, small ones are as dense as
    large ones, also where they are drawn from."""

    def at(self, share: float) -> str:
        """The value at a share of the way from low to high, as it is typed."""
        if self.steps:
            return self.steps[min(int(share * len(self.steps)), len(self.steps) - 1)]
        return f"{self.low + share * (self.high - self.low):.6g}"


class VariedKey(NamedTuple):
    """A key and its values."""

    key: str
    values: ValueRange | tuple[str, ...]


Together = Sequence[VariedKey]
"""Keys that were given together."""


def read(text: str) -> list[VariedKey]:
    """Read what is to vary together, one key or several. Raises `DesignError`."""
    return [_varied(part) for part in _split(text.strip(), _BEFORE_KEY)]


def step_warnings(given: Sequence[Together]) -> Iterator[str]:
    """Describe each range whose step is so large that it has only one value."""
    for key, values in chain(*given):
        if isinstance(values, ValueRange) and len(values.steps) == 1:
            yield (
                f"warning: --vary {key}: the step exceeds the range from {values.low:g} to"
                f" {values.high:g}, so the only value is {values.steps[0]}; the order is"
                " LOW:HIGH:STEP"
            )


def seed_key(given: Sequence[Together]) -> str | None:
    """Return the varied key that sets the seed, if any: `run.seed`, or a `run` table with it."""
    for key, values in chain(*given):
        tables = (
            map(value_of, values) if key == "run" and not isinstance(values, ValueRange) else ()
        )
        if key == "run.seed" or any(isinstance(one, dict) and "seed" in one for one in tables):
            return key
    return None


def check_run_count(runs: int) -> None:
    """Raise `DesignError` if a study has too many runs."""
    if runs > RUNS_MAX:
        raise DesignError(
            f"{runs:,} runs exceed the limit of {RUNS_MAX:,}; use fewer values, samples or seeds"
        )


def cell_of(text: str) -> str | float:
    """Return a varied value for a result row: a number or string, or else the text as typed."""
    value = value_of(text)
    number = isfinite(value) if isinstance(value, float) else False
    integer = isinstance(value, int) and abs(value) <= INTEGER_MAX
    return value if number or integer or isinstance(value, str) else text


def constructor_settings(given: Sequence[Together], settings: Sequence[str]) -> list[str]:
    """Return the first value of each varied `params` key, and of the keys that select a class.

    A class and its parameters are valid only together, so the base scenario is checked with them.
    """
    varied = [one for keys in given for one in keys]
    keys = [*(one.key for one in varied), *(text.partition("=")[0] for text in settings)]
    if not any("params" in key.split(".") for key in keys):
        return []
    return [
        f"{key}={values.at(0.0) if isinstance(values, ValueRange) else values[0]}"
        for key, values in varied
        if key == "election" or {"params", "controller", "rule", "protocol"} & {*key.split(".")}
    ]


def points(
    given: Sequence[Together],
    samples: int | None = None,
    sampling: Sampling = "latin",
    seed: int = 1,
    *,
    runs_per_point: int = 1,
) -> list[Point]:
    """Cross all that was given separately; with samples, draw from all ranges at once.

    Raises `DesignError`.
    """
    _insist_on_once(given)
    grid = given
    if samples is not None:
        grid = [[one for one in keys if not isinstance(one.values, ValueRange)] for keys in given]
    lengths = [len(_values(keys[0])) for keys in grid if keys]
    check_run_count(prod(lengths) * (samples or 1) * runs_per_point)
    parts = [_in_step(keys) for keys in grid if keys]
    if samples is not None:
        parts.insert(0, _samples(ranges_of(given), samples, sampling, seed))
    return [{key: value for one in row for key, value in one.items()} for row in product(*parts)]


def ranges_of(given: Sequence[Together]) -> dict[str, ValueRange]:
    """All ranges, by their keys. Raises `DesignError` if there is none."""
    found = {one.key: one.values for one in chain(*given) if isinstance(one.values, ValueRange)}
    if not found:
        raise DesignError("no range to sample from; add --vary KEY=LOW:HIGH")
    return found


def searched(given: Sequence[Together]) -> dict[str, ValueRange]:
    """The ranges to search through, where nothing else may vary. Raises `DesignError`."""
    _insist_on_once(given)
    found = ranges_of(given)
    if lists := [one.key for one in chain(*given) if one.key not in found]:
        raise DesignError(
            f"{lists[0]}: optimisation needs a range instead of a list; use KEY=LOW:HIGH"
        )
    return found


def axes(given: Sequence[Together], *, in_samples: bool) -> list[str]:
    """Keys over which to look at the runs: one of those that go in step stands for all of them."""
    found = []
    for keys in given:
        lists = [key for key, values in keys if not isinstance(values, ValueRange)]
        ranges = [key for key, values in keys if isinstance(values, ValueRange)]
        found += [*ranges, *lists[:1]] if in_samples else [keys[0].key]
    return found


def _insist_on_once(given: Sequence[Together]) -> None:
    keys = [one.key for one in chain(*given)]
    if twice := [key for key in keys if keys.count(key) > 1]:
        raise DesignError(f"{twice[0]} is given twice; vary each key only once")


def _split(text: str, separator: str) -> list[str]:
    """Split at a pattern, except within quotes, lists and tables. Raises `DesignError`."""
    parts, start, depth = [], 0, 0
    for token in re.finditer(rf"(?<!\w)(?:{QUOTED})|[\[\]{{}}]|({separator})", text):
        depth = max(0, depth + (token[0] in ("[", "{")) - (token[0] in ("]", "}")))
        if token[1] and not depth:
            parts.append(text[start : token.start()])
            start = token.end()
    if depth:
        raise DesignError(f"{text!r}: a bracket is not closed; close it or quote the value")
    return [*parts, text[start:]]


def _varied(text: str) -> VariedKey:
    key, separator, values = (part.strip() for part in text.partition("="))
    if not separator or not values.strip(", "):
        raise DesignError(f"{text!r}: expected KEY=VALUES, such as link.loss=0,0.1,0.3")
    found = _RANGE.fullmatch(values)
    if found is None:
        return VariedKey(key, tuple(filter(None, map(str.strip, _split(values, ",")))))
    return VariedKey(key, _range(text, *found.groups()))


def _range(text: str, first: str, last: str, times: str | None, by: str | None) -> ValueRange:
    if not all(isfinite(float(number)) for number in (first, last, by or 0)):
        raise DesignError(f"{text!r}: invalid range; a number is too large")
    if not float(first) < float(last):
        order = "LOW:HIGH" if by is None else "LOW:HIGH:STEP"
        raise DesignError(f"{text!r}: invalid range; LOW must be less than HIGH in {order}")
    low, high = (Decimal(number) if float(number) else Decimal(0) for number in (first, last))
    if by is None:
        return ValueRange(float(low), float(high), ())
    if times and not (low > 0 and float(by) > 1):
        raise DesignError(f"{text!r}: a geometric range needs a factor above 1 and a start above 0")
    if not times and float(by) <= 0:
        raise DesignError(f"{text!r}: the step must be positive")
    step = Decimal(by)
    count = (log(high) - log(low)) / log(step) if times else (high - low) / step
    if count > RUNS_MAX:
        raise DesignError(f"{text!r}: more than {RUNS_MAX:,} values; use a larger step")
    numbers = range(int(float(count) + 1e-9) + 1)
    values = [low * step**i if times else low + i * step for i in numbers]
    written = tuple(
        f"{float(value):.6g}" if times else f"{value.normalize():f}" for value in values
    )
    return ValueRange(float(low), float(high), written)


def _values(varied: VariedKey) -> tuple[str, ...]:
    key, values = varied
    if not isinstance(values, ValueRange):
        return values
    if not values.steps:
        raise DesignError(f"{key}: the range has no step; use LOW:HIGH:STEP or add --samples")
    return values.steps


def _in_step(keys: Together) -> list[Point]:
    """The first value of each key together, then the second, and so on."""
    columns = {one.key: _values(one) for one in keys}
    counts = {key: len(values) for key, values in columns.items()}
    if len(set(counts.values())) > 1:
        told = ", ".join(f"{key} has {count}" for key, count in counts.items())
        raise DesignError(
            f"keys within one --vary change together and need the same number of values; {told}"
        )
    return [
        dict(zip(columns, values, strict=True)) for values in zip(*columns.values(), strict=True)
    ]


def _samples(
    ranges: dict[str, ValueRange], samples: int, sampling: Sampling, seed: int
) -> list[Point]:
    """Points in all ranges at once: each evenly filled, or each wherever it falls."""
    from scipy.stats import qmc  # noqa: PLC0415 - a second that no worker need spend

    engine = qmc.LatinHypercube(len(ranges), rng=seed)
    shares = (
        engine.random(samples) if sampling == "latin" else engine.rng.random((samples, len(ranges)))
    )
    return [
        {key: values.at(share) for (key, values), share in zip(ranges.items(), row, strict=True)}
        for row in shares.tolist()
    ]
