"""The tables of exit codes, and of the ways for a run to end."""

from deploy.codegen.markdown import attribute_docs, table
from plant_server.session.termination import RUN_ENDS
from protocol.process.exit_codes import ExitCode, refused
from protocol.wire.enrolment import EnrolmentVerdict


def exit_codes() -> str:
    """Give every exit code with what it means."""
    docs = attribute_docs(ExitCode)
    rows = [(int(code), docs[code.name]) for code in ExitCode]
    refusals = [
        (refused(verdict), f"The plant rejected the board: {_in_words(verdict)}.")
        for verdict in EnrolmentVerdict
        if verdict is not EnrolmentVerdict.ACCEPTED
    ]
    return table(("code", "meaning"), sorted([*rows, *refusals]))


def run_ends() -> str:
    """Give every way for a run to end; the first row that fits counts."""
    header = ("`ending` in summary.json", "boards", "code", "meaning")
    return table(
        header, [(f"`{row.ending}`", row.boards, int(row.code), row.meaning) for row in RUN_ENDS]
    )


def _in_words(verdict: EnrolmentVerdict) -> str:
    return verdict.name.lower().replace("_", " ")
