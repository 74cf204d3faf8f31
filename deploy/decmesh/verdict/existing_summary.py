"""The verdict of a run whose spool lacks its follow-up and its options of judgement.

A full disk, for example, leaves such a spool. Judging it again could turn a failure into a pass: a
robot that fell 2 s into its follow-up stands in every tick of the spool. So the summary that the
run wrote takes precedence. Its verdict becomes a fact of the recording, so that every reader of the
recovered file reaches it too.
"""

import json
from dataclasses import replace
from pathlib import Path

import msgspec

from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records import gates
from decmesh.verdict.records.follow_up import FACT, KeptVerdict, stored_judging
from decmesh.verdict.results import FinishedRun
from decmesh.verdict.summary import Summary, reasons_in, requirements_in, warnings_in

IDENTITY = "logical_sha256", "wall_s"
"""The keys that identify a run. A repeat with other options differs only in its wall time."""


def with_existing_verdict(run: FinishedRun, summary_file: Path) -> FinishedRun | None:
    """Return a run with the verdict of a summary; None unless that has a verdict of this run."""
    try:
        existing = json.loads(summary_file.read_bytes())
        if any(existing[key] != run.summary[key] for key in IDENTITY):
            return None
        kept = _verdict_in(existing)
    except OSError, LookupError, RecursionError, TypeError, ValueError, msgspec.ValidationError:
        return None
    if kept == _verdict_in(run.summary):
        return run
    facts = run.recording.facts
    strict = not all(map(gates.DEFAULT.counts, kept.reasons))
    stored = msgspec.structs.replace(stored_judging(facts), strict=strict, kept=kept)
    analysis = RunAnalysis(
        replace(run.recording, facts=facts | {FACT: msgspec.to_builtins(stored)})
    )
    return run._replace(recording=analysis.judged_recording, summary=analysis.summary)


def _verdict_in(summary: Summary) -> KeptVerdict:
    """Extract the verdict. The round trip through JSON checks the types of its values."""
    unchecked = KeptVerdict(
        tuple(reasons_in(summary)),
        tuple(warnings_in(summary)),
        tuple((result, result.caveat) for result in requirements_in(summary)),
    )
    return msgspec.json.decode(msgspec.json.encode(unchecked), type=KeptVerdict)
