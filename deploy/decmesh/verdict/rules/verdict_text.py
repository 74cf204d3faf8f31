"""The verdict and the warnings of a run in words, for the terminal, the report and the page."""

from collections.abc import Iterable, Iterator, Sequence

from decmesh.metrics.network.leaderless import Leaderless
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.records.judgement import Reason, status_for
from decmesh.verdict.records.kinds import Category, RunWarning, WarningKind
from decmesh.verdict.rules.leaderless_text import leaderless_text, with_leaderless
from protocol.counts import counted

SHOWN_PER_KIND = 8
ONLY_THE_RUN = "this covers only the run"


def verdict_text(
    reasons: Sequence[Reason],
    warnings: Iterable[RunWarning] = (),
    requirements: int = 0,
    *,
    leaderless: Sequence[Leaderless] = (),
    follow_ups: Sequence[FollowUp | None] = (),
    verbose: bool = False,
) -> str:
    """Return the status and the `main_reason`, e.g. `FAIL: the body fell at 1.2 s [fall]`."""
    reason = main_reason(reasons, warnings, requirements, leaderless=leaderless, verbose=verbose)
    return f"{status_for(reasons).name}: {with_scope(reason, reasons, *follow_ups)}"


def with_scope(text: str, reasons: Sequence[Reason], *follow_ups: FollowUp | None) -> str:
    """Append that a verdict covers only the run, or only a shortened follow-up.

    A run with a fatal or unfinished ending cannot be followed up, so its text stays as it is.
    """
    if any(each.category in (Category.FATAL, Category.UNFINISHED) for each in reasons):
        return text
    if not all(each and each.simulated_s for each in follow_ups):
        return f"{text}; {ONLY_THE_RUN}"
    if short_s := [each.simulated_s for each in follow_ups if each and each.ended_early]:
        return f"{text}; this covers only {min(short_s):g} s beyond the run"
    return text


def main_reason(
    reasons: Sequence[Reason],
    warnings: Iterable[RunWarning] = (),
    requirements: int = 0,
    *,
    leaderless: Sequence[Leaderless] = (),
    verbose: bool = False,
) -> str:
    """Explain a status by the reasons that its gate counts, or a pass by what was checked."""
    if not reasons:
        met = f" and met {counted(requirements, 'requirement')}" if requirements else ""
        findings = {warning.kind: warning.finding for warning in warnings}
        caveats = [f"had {leaderless_text(leaderless)}"] if leaderless else []
        if late := findings.get(WarningKind.LATE_FAULT):
            caveats.append(late)
        caveat = f", but {', and '.join(caveats)}" if caveats else ""
        if verbose and findings:
            return f"the robot stood{met}{caveat} (not counted: {', '.join(findings)})"
        has_failures = WarningKind.FAILED_ELECTIONS in findings
        despite = " despite failed elections" if has_failures and not leaderless else ""
        return f"the robot stood{met}{despite}{caveat}{_other_warnings_text(findings)}"
    first, *others = reasons
    text = first.message
    if first.kind is not None:  # The warning's own line has its causes and its fix.
        text = _with_kind(first.finding, first.kind)
    text += f" (and {counted(len(others), 'more reason')})" if others else ""
    return with_leaderless(text, leaderless)


def _other_warnings_text(kinds: Iterable[str]) -> str:
    """Name the warnings of a pass, except failed elections, which its sentence has."""
    others = [kind for kind in kinds if kind != WarningKind.FAILED_ELECTIONS]
    return f"; see the warning{'s' * (len(others) > 1)} [{', '.join(others)}]" if others else ""


def warning_lines(warnings: Iterable[RunWarning]) -> Iterator[list[str]]:
    """Yield the lines of each warning, for at most `SHOWN_PER_KIND` of a kind."""
    by_kind: dict[str, list[RunWarning]] = {}
    for warning in warnings:
        by_kind.setdefault(warning.kind, []).append(warning)
    for kind, alike in by_kind.items():
        yield from map(_lines, alike[:SHOWN_PER_KIND])
        if len(alike) > SHOWN_PER_KIND:
            yield [f"{len(alike) - SHOWN_PER_KIND} more of the kind {kind}; see summary.json"]


def _lines(warning: RunWarning) -> list[str]:
    """End the first line with the kind that `--allow` takes. Elections can have many causes."""
    if warning.kind != WarningKind.FAILED_ELECTIONS or len(warning.causes) <= 1:
        return [_with_kind(warning.message, warning.kind)]
    heading = _with_kind(warning.finding, warning.kind)
    return [*filter(None, [heading, *warning.causes, warning.advice])]


def _with_kind(message: str, kind: str) -> str:
    return f"{message} [{kind}]"
