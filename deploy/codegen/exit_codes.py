"""Tables of exit codes and termination reasons."""

from deploy.codegen.markdown import attribute_docs, table
from plant_server.session.termination import RUN_ENDS
from protocol.process.exit_codes import ExitCode, rejection_code
from protocol.wire.enrolment import EnrolmentVerdict


def exit_codes() -> str:
    """Return the table of exit codes and their meanings."""
    docs = attribute_docs(ExitCode)
    rows = [(int(code), docs[code.name]) for code in ExitCode]
    rejections = [
        (rejection_code(verdict), f"The plant rejected the board: {_verdict_text(verdict)}.")
        for verdict in EnrolmentVerdict
        if verdict is not EnrolmentVerdict.ACCEPTED
    ]
    return table(("code", "meaning"), sorted([*rows, *rejections]))


def run_ends() -> str:
    """Return the table of termination reasons. The first matching row applies."""
    header = ("`ending` in summary.json", "boards", "code", "meaning")
    return table(
        header, [(f"`{row.ending}`", row.boards, int(row.code), row.meaning) for row in RUN_ENDS]
    )


def _verdict_text(verdict: EnrolmentVerdict) -> str:
    return verdict.name.lower().replace("_", " ")
