"""The verdict and the warnings of a run in words, for the terminal, the report and the page."""

from collections.abc import Iterable, Iterator, Sequence

from decmesh.metrics.judging.judgement import Reason, status_for
from decmesh.metrics.judging.kinds import RunVerdict, VerdictKind
from protocol.counts import counted

SHOWN_PER_KIND = 8


def verdict_text(
    reasons: Sequence[Reason], warnings: Iterable[RunVerdict] = (), requirements: int = 0
) -> str:
    """Return the status and the `main_reason`, e.g. `FAIL: the body fell at 1.2 s [fall]`."""
    return f"{status_for(reasons).name}: {main_reason(reasons, warnings, requirements)}"


def main_reason(
    reasons: Sequence[Reason], warnings: Iterable[RunVerdict] = (), requirements: int = 0
) -> str:
    """Explain a status by the reasons that its gate counts, or a pass by what was checked."""
    if not reasons:
        met = f" and met {counted(requirements, 'requirement')}" if requirements else ""
        messages = {warning.kind: warning.message for warning in warnings}
        late, kinds = messages.get(VerdictKind.LATE_FAULT), ", ".join(messages)
        caveat = f", but {late.partition('; ')[0]}" if late else ""
        return f"the robot stood{met}{caveat}" + (f" (not counted: {kinds})" if kinds else "")
    first, *others = reasons
    text = first.message
    if first.kind is not None:  # The warning's own line has its causes and its fix.
        text = _with_kind(text.partition("; ")[0], first.kind)
    return f"{text} (and {counted(len(others), 'more reason')})" if others else text


def warning_lines(warnings: Iterable[RunVerdict]) -> Iterator[str]:
    """Yield each warning with the kind that `--allow` takes, at most `SHOWN_PER_KIND` of a kind."""
    messages: dict[str, list[str]] = {}
    for warning in warnings:
        messages.setdefault(warning.kind, []).append(warning.message)
    for kind, lines in messages.items():
        yield from (_with_kind(line, kind) for line in lines[:SHOWN_PER_KIND])
        if len(lines) > SHOWN_PER_KIND:
            yield f"{len(lines) - SHOWN_PER_KIND} more of the kind {kind}; see summary.json"


def _with_kind(message: str, kind: str) -> str:
    return f"{message} [{kind}]"
