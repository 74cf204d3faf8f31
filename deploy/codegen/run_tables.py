"""Tables about runs: built-in scenarios, recorded channels, exit codes and termination reasons."""

from decmesh.recording.mcap.channels import channels as channels_of
from decmesh.recording.mcap.channels import signal_channels
from decmesh.scenario.summaries import SUMMARIES
from deploy.codegen.markdown import attribute_docs, table
from plant_server.session.termination import RUN_ENDS
from protocol.process.exit_codes import ExitCode, rejection_code
from protocol.robot.structure import in_line
from protocol.wire.enrolment import EnrolmentVerdict

JOINTS, ADJACENCY = ["knee", "hip"], in_line(2).adjacency
"""Two example neighbours. Only the channels of the first are listed."""


def channels() -> str:
    """Return the table of all channels, marking those that exist in only one mode."""
    signals = signal_channels(JOINTS, ())
    lockstep = channels_of(JOINTS, ADJACENCY, emulated={0}) | signals
    realtime = channels_of(JOINTS, ADJACENCY, in_realtime=True) | signals
    both = {topic for topic in lockstep if realtime.get(topic) is lockstep[topic]}
    entries = [(topic, "" if topic in both else "lockstep", lockstep[topic]) for topic in lockstep]
    entries += [(topic, "realtime", realtime[topic]) for topic in realtime if topic not in both]
    rows = [
        (f"`{topic}`", mode, kind.description, ", ".join(f"`{field}`" for field in kind.fields))
        for topic, mode, kind in entries
        if not topic.startswith(f"/{JOINTS[1]}/")
    ]
    return table(("channel", "mode", "content", "fields"), rows)


def scenarios() -> str:
    """Return the table of scenario names and summaries."""
    rows = [(f"`{name}`", summary) for name, summary in SUMMARIES.items()]
    return table(("scenario", "description"), rows)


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
