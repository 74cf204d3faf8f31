"""The claims that the tolerance table and the loss curves support, as a `[tolerate]` table.

A row supports a share of its shortest failure, or of its longest passed outage if that is shorter.
It needs this margin because the search samples, and a claim's runs start at other times. An unplug
supports the figure of its own table, which has a margin already and is what the user must confirm.
A claim has its weakest row's limit, so a row without evidence excludes every claim that covers it.
The rows of a claim are those that `decmesh test` will select, since both ask `claim_space`.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from decmesh.scenario.specification import ENTRIES_MAX
from decmesh.tolerance.plans.claims import ClaimError, parse_claim
from decmesh.tolerance.plans.faults import Target, row_label
from decmesh.tolerance.plans.kinds import FAULT_KINDS
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.searches.claim_spaces import ClaimSpace, TimedSpace, claim_space
from decmesh.tolerance.searches.loss import RATES
from decmesh.tolerance.searches.results import StressResult, ToleranceRow, fails_with_one_tick
from protocol.counts import first_names

MARGIN = 0.5
"""The largest share of a result that is claimed."""
RUNS_MIN = 25
"""A row with fewer runs was cut short. No default budget of `paper` or `biped` is that small."""
LIMITS_MS = tuple(step * 10**power for power in range(6) for step in (1, 2, 5))
"""Limits are rounded down to these, so that similar parts share a claim."""
OUTAGE_KINDS = (
    ("cut", "one-way"),
    ("cut-all",),
    ("flap",),
    ("unplug",),
    ("sensor",),
    ("motor", "motor-off", "motor-stuck"),
)
"""The first kind of each group includes the others, which only serve rows that it cannot claim."""
AT_REST = "runs of this search had the robot at rest"
NAMES_MAX = 4
"""The omitted rows that are named for one reason."""
RowKey = tuple[str, str]
"""The fault and the target of a row."""


class Candidate(NamedTuple):
    """A claim whose rows all support its limit."""

    name: str
    limit_ms: int
    rows: frozenset[RowKey]


def suggested_claims(result: StressResult, subject: Subject) -> dict[str, str]:
    """Return the limit of each claim. The test must be complete, and pass without added faults."""
    rows = {(row.fault, row.target): row for row in _conclusive(result.tolerance)}
    claims = dict(_loss_claims(result, subject))
    for kinds in OUTAGE_KINDS:
        claimed: set[RowKey] = set()
        for kind in kinds:
            for each in _fewest(list(_candidates(kind, rows, subject)), claimed):
                claims[each.name] = _duration(each.limit_ms)
                claimed |= each.rows
    return dict(list(claims.items())[:ENTRIES_MAX])


def omitted_rows(result: StressResult, subject: Subject, claims: Mapping[str, str]) -> list[str]:
    """Return a line for each reason why the suggested `claims` cover no fault of some rows."""
    if not claims:
        return []
    rows = {(row.fault, row.target): row for row in _conclusive(result.tolerance)}
    covered = {(each.kind, each.name) for name in claims for each in _targets(name, subject)}
    labels = defaultdict[str, list[str]](list)
    for row in result.tolerance:
        if (row.fault, row.target) not in covered:
            reason = _omission(row, rows, subject, is_full=len(claims) == ENTRIES_MAX)
            labels[reason].append(row_label(row.fault, row.target))
    for kind, loss in (("loss", result.loss), ("bursts", result.bursts)):
        if loss is not None and kind not in claims:
            labels[AT_REST if loss.rested else "no high enough rate was confirmed"].append(kind)
    return [
        f"No claim for {first_names(names, NAMES_MAX)}: {why}." for why, names in labels.items()
    ]


def _omission(
    row: ToleranceRow, rows: Mapping[RowKey, ToleranceRow], subject: Subject, *, is_full: bool
) -> str:
    """Return why a row has no claim. `rows` are the conclusive ones."""
    if fails_with_one_tick(row):
        return "even a single tick fails"
    if (row.fault, row.target) not in rows:
        return AT_REST if row.rested or _is_searched(row) else "the search needs more runs"
    if is_full:
        return f"a table has at most {ENTRIES_MAX} claims"
    targets = _targets(f"{row.fault} {row.target}", subject)
    if kinds := {each.kind for each in targets if (each.kind, each.name) not in rows}:
        return f"such a claim also needs a full search of the {' and '.join(sorted(kinds))} rows"
    return "no long enough outage passed with each of the claim's fault types"


def _loss_claims(result: StressResult, subject: Subject) -> Iterator[tuple[str, str]]:
    for kind, loss in (("loss", result.loss), ("bursts", result.bursts)):
        if loss is None or loss.tolerated is None or loss.rested:
            continue
        rate = max((rate for rate in RATES if rate <= MARGIN * loss.tolerated), default=None)
        if rate and _space(kind, limit := f"{100 * rate:.3g}%", subject):
            yield kind, limit


def _conclusive(rows: list[ToleranceRow]) -> Iterator[ToleranceRow]:
    """Yield the rows that were searched in full, on a robot that moved.

    A claim is unconfirmed if any of its runs rests, and a row can miss such a run by chance. Rest
    in one row therefore excludes all, except that holders can rest while the others move.
    """
    resting = {row.holder for row in rows if row.rested}
    for row in rows:
        rests = False in resting or row.holder in resting
        if _is_searched(row) and not rests:
            yield row


def _is_searched(row: ToleranceRow) -> bool:
    lacks_figure = FAULT_KINDS[row.fault].is_swap and row.passes_at_s is None
    return row.runs >= RUNS_MIN and row.coverage >= 1.0 and not lacks_figure


def _candidates(
    kind: str, rows: Mapping[RowKey, ToleranceRow], subject: Subject
) -> Iterator[Candidate]:
    """Yield the supported claims of one kind, the plainest names first."""
    parts = list(dict.fromkeys(target.name for target in _targets(kind, subject)))
    patterns = dict.fromkeys([*parts, *(pattern for part in parts for pattern in _patterns(part))])
    for name in (kind, *(f"{kind} {pattern}" for pattern in patterns)):
        targets = _targets(name, subject)
        supported_ms = min((_supported_ms(target, rows) for target in targets), default=0.0)
        is_exact = all(target.traits.is_swap for target in targets)
        limits_ms = [int(supported_ms)] if is_exact else LIMITS_MS
        limit_ms = max((limit for limit in limits_ms if limit <= supported_ms), default=0)
        if limit_ms and _space(name, _duration(limit_ms), subject):
            keys = frozenset((target.kind, target.name) for target in targets)
            yield Candidate(name, limit_ms, keys)


def _patterns(part: str) -> Iterator[str]:
    """Yield patterns for a part and its likes: on both legs, on one board, or of one sensor."""
    for name in (part, re.sub(r"\b(left|right)_", "*_", part)):
        yield name
        joint, dot, sensor = name.partition(".")
        if dot:
            yield from (f"{joint}.*", f"*.{sensor}")


def _supported_ms(target: Target, rows: Mapping[RowKey, ToleranceRow]) -> float:
    """Return the outage that a target's row supports with each of its fault types, or 0."""
    if (row := rows.get((target.kind, target.name))) is None:
        return 0.0
    if target.traits.is_swap:
        return round(1e3 * (row.passes_at_s or 0.0), 6)
    passed = [outage for outage in row.outages if not outage.failed]
    limits_s = [
        max((each.duration_s for each in passed if each.sensor_fault == fault), default=0.0)
        for fault in target.sensor_faults or (None,)
    ]
    if row.fails_at_s is not None:
        limits_s.append(row.fails_at_s)
    return round(1e3 * MARGIN * min(limits_s), 6)


def _fewest(candidates: list[Candidate], claimed: Iterable[RowKey]) -> list[Candidate]:
    """Choose few claims that give each row not yet `claimed` its highest limit, lowest first."""
    by_limit = sorted(candidates, key=lambda each: each.limit_ms)
    highest = {row: each.limit_ms for each in by_limit for row in each.rows}
    missing, chosen = set(highest).difference(claimed), []

    def served(claim: Candidate) -> set[RowKey]:
        return {row for row in claim.rows & missing if highest[row] == claim.limit_ms}

    while missing:
        chosen.append(best := max(candidates, key=lambda each: len(served(each))))
        missing -= served(best)
    return [each for each in by_limit if each in chosen]


def _targets(name: str, subject: Subject) -> list[Target]:
    """Return the targets of a claim, which do not depend on its limit."""
    space = _space(name, _duration(LIMITS_MS[-1]), subject)
    return space.targets if isinstance(space, TimedSpace) else []


def _space(name: str, limit: str, subject: Subject) -> ClaimSpace | None:
    """Return the faults of a claim; None if it is invalid, e.g. shorter than a tick."""
    try:
        return claim_space(parse_claim(f"{name}={limit}"), subject)
    except ClaimError:
        return None


def _duration(time_ms: int) -> str:
    return f"{time_ms}ms" if time_ms % 1000 else f"{time_ms // 1000}s"
