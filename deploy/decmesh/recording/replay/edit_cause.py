"""Edits of the simulation as the cause of a replay that differs."""

from collections.abc import Mapping, Sequence
from typing import Any

from plant_server.spool.facts import BACKENDS, BOARD_EDITS, EDITS
from protocol.edits import active_edits, board_edits, edits_id, edits_text
from protocol.process.streams import one_line


def edit_cause(facts: Mapping[str, Any], emulated: Sequence[str] = ()) -> str | None:
    """Return a message if a run and this process differ in their edits.

    `emulated` names the joints whose chips ran mailbox firmware.
    """
    recorded, local = facts.get(EDITS, {}), active_edits()
    causes = []
    if names := recorded.keys() - local.keys():
        causes.append(f"the run had {edits_text(names)}, which this replay lacks")
    if names := local.keys() - recorded.keys():
        causes.append(f"this replay has {edits_text(names)}, which the run lacked")
    if names := {name for name in local.keys() & recorded.keys() if local[name] != recorded[name]}:
        causes.append(f"{edits_text(names)} has changed since the run")
    explained = edits_id(board_edits()), edits_id(board_edits(recorded))
    boards = facts.get(BOARD_EDITS, {})
    if joints := [joint for joint, edit in boards.items() if edit not in explained]:
        causes.append(f"the firmware of {', '.join(joints)} had an edit that this replay lacks")
    if causes:
        return f"{_line('; '.join(causes))}; replay with the sources of the run"
    unreached = [*emulated]
    if facts.get("mode") == "processes":  # A board may come from another installation.
        in_c = [joint for joint, backend in facts.get(BACKENDS, {}).items() if backend == "C"]
        unreached += [joint for joint in in_c if joint not in (*boards, *emulated)]
    if unreached and (edits := board_edits()):
        return _line(f"the firmware of {', '.join(unreached)} ran without {edits_text(edits)}")
    return None


def _line(cause: str) -> str:
    return f"likely cause: {one_line(cause):.600}"
