"""The verdict and the warnings of a run in words, for the terminal, the report and the page."""

import re
from collections.abc import Iterable, Iterator, Sequence

from decmesh.metrics.judging.judgement import Reason, status_for
from decmesh.metrics.judging.kinds import Category, RunVerdict, VerdictKind
from decmesh.metrics.judging.leaderless_text import leaderless_text, with_leaderless
from decmesh.metrics.network.leaderless import Leaderless
from protocol.counts import counted

SHOWN_PER_KIND = 8
ONLY_THE_RUN = "this covers only the run"
_CAUSES = re.compile(r"; (\d[\d,]* caused by [^;]*?)(?:; (.*))? \[failed-elections\]$")
_NEXT_CAUSE = re.compile(r", (\d[\d,]*|others|some) by ")
"""These two follow the wording of `FailedElections.text`."""


def verdict_text(
    reasons: Sequence[Reason],
    warnings: Iterable[RunVerdict] = (),
    requirements: int = 0,
    *,
    leaderless: Sequence[Leaderless] = (),
    is_followed: bool = True,
    verbose: bool = False,
) -> str:
    """Return the status and the `main_reason`, e.g. `FAIL: the body fell at 1.2 s [fall]`."""
    reason = main_reason(reasons, warnings, requirements, leaderless=leaderless, verbose=verbose)
    return f"{status_for(reasons).name}: {with_scope(reason, reasons, is_followed=is_followed)}"


def with_scope(text: str, reasons: Sequence[Reason], *, is_followed: bool) -> str:
    """Add that a verdict lacks a follow-up, unless the run has ended in a way that allows none."""
    has_ended = any(each.category in (Category.FATAL, Category.UNFINISHED) for each in reasons)
    return text if is_followed or has_ended else f"{text}; {ONLY_THE_RUN}"


def main_reason(
    reasons: Sequence[Reason],
    warnings: Iterable[RunVerdict] = (),
    requirements: int = 0,
    *,
    leaderless: Sequence[Leaderless] = (),
    verbose: bool = False,
) -> str:
    """Explain a status by the reasons that its gate counts, or a pass by what was checked."""
    if not reasons:
        met = f" and met {counted(requirements, 'requirement')}" if requirements else ""
        messages = {warning.kind: warning.message for warning in warnings}
        caveats = [f"had {leaderless_text(leaderless)}"] if leaderless else []
        if late := messages.get(VerdictKind.LATE_FAULT):
            caveats.append(late.partition("; ")[0])
        caveat = f", but {', and '.join(caveats)}" if caveats else ""
        if verbose and messages:
            return f"the robot stood{met}{caveat} (not counted: {', '.join(messages)})"
        has_failures = VerdictKind.FAILED_ELECTIONS in messages
        despite = " despite failed elections" if has_failures and not leaderless else ""
        return f"the robot stood{met}{despite}{caveat}{_other_warnings_text(messages)}"
    first, *others = reasons
    text = first.message
    if first.kind is not None:  # The warning's own line has its causes and its fix.
        text = _with_kind(text.partition("; ")[0], first.kind)
    text += f" (and {counted(len(others), 'more reason')})" if others else ""
    return with_leaderless(text, leaderless)


def _other_warnings_text(kinds: Iterable[str]) -> str:
    """Name the warnings of a pass, except failed elections, which its sentence has."""
    others = [kind for kind in kinds if kind != VerdictKind.FAILED_ELECTIONS]
    return f"; see the warning{'s' * (len(others) > 1)} [{', '.join(others)}]" if others else ""


def warning_lines(warnings: Iterable[RunVerdict]) -> Iterator[str]:
    """Yield each warning with the kind that `--allow` takes, at most `SHOWN_PER_KIND` of a kind."""
    messages: dict[str, list[str]] = {}
    for warning in warnings:
        messages.setdefault(warning.kind, []).append(warning.message)
    for kind, lines in messages.items():
        yield from (_with_kind(line, kind) for line in lines[:SHOWN_PER_KIND])
        if len(lines) > SHOWN_PER_KIND:
            yield f"{len(lines) - SHOWN_PER_KIND} more of the kind {kind}; see summary.json"


def with_cause_lines(warning: str) -> str:
    """Give each counted cause of failed elections its own line, in one of the `warning_lines`."""
    if (match := _CAUSES.search(warning)) is None:
        return warning
    heading = _with_kind(warning[: match.start()], VerdictKind.FAILED_ELECTIONS.value)
    causes = _NEXT_CAUSE.sub(r"\n\1 caused by ", match[1])
    causes = causes.replace("some caused by several", "some had several of these causes")
    return "\n".join(filter(None, [heading, causes, match[2]]))


def _with_kind(message: str, kind: str) -> str:
    return f"{message} [{kind}]"
