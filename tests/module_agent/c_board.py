"""Helpers that compile the C board with a pipe transport and run scripts against it."""

import shutil
import subprocess
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from struct import pack, unpack_from
from typing import Any

import pytest

from decmesh.conformance.script import Cue, Input, Reaction, Reply, Step
from protocol.wire.enrolment import decode_request

SOURCES = Path(__file__).parents[2] / "module_agent" / "c"
EXCLUDED_SOURCES = (
    "hal_zenoh.c",
    "hal_zenoh_c.c",
    "hal_zenoh_pico.c",
    "python.c",
    "python_cycle.c",
    "python_lockstep.c",
    "python_timing.c",
)
STRICT = ("-std=c11", "-pedantic", "-Wall", "-Wextra", "-Wshadow", "-Wconversion", "-Werror")
SANITIZED = ("-O0", "-g", "-fsanitize=address,undefined", "-fno-sanitize-recover=all")
NOTHING, OBSERVATION, END, REPLY, LINK = range(5)
"""Kinds of input record, numbered as in `hal_kind_t`."""
TORQUE, STALLED, ENROL, TO_LINK = range(4)
"""Destinations of the board's frames, numbered as in `hal_pipe.c`."""
TRACE, INPUT_REQUEST = 254, 255
WAIT_NS = 100_000_000
KINDS = {Cue.OBSERVE: OBSERVATION, Cue.END: END, Cue.ENROL: REPLY}
COMPILER = shutil.which("cc")
needs_compiler = pytest.mark.skipif(COMPILER is None, reason="needs a C compiler")

Output = dict[int, bytes]
"""Output frames by destination."""


def compile_board(folder: Path, *options: str) -> Path:
    """Compile the board with the pipe transport. Warnings are errors."""
    program = folder / "board"
    sources = [str(path) for path in SOURCES.glob("*.c") if path.name not in EXCLUDED_SOURCES]
    command = ["cc", *STRICT, "-ffp-contract=off", *options, *sources, "-o", str(program), "-lm"]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
    return program


def run_records(program: Path, board_file: Path, records: bytes) -> Iterator[Output]:
    """Feed records to the C board. Yield its initial output, then its output per record."""
    return _split_output(run_messages(program, board_file, records))


def run_messages(program: Path, board_file: Path, records: bytes) -> list[tuple[int, bytes]]:
    """Feed records to the C board. Return the destination and payload of all its messages."""
    result = subprocess.run([program, board_file], input=records, capture_output=True, check=False)
    assert b"Sanitizer" not in result.stderr, result.stderr.decode()
    assert b"runtime error" not in result.stderr, result.stderr.decode()
    messages, offset = [], 0
    while offset < len(result.stdout):
        destination, size = unpack_from("<BH", result.stdout, offset)
        messages.append((destination, result.stdout[offset + 3 : offset + 3 + size]))
        offset += 3 + size
    return messages


def record(kind: int, at_ns: int, payload: bytes = b"") -> bytes:
    """Encode one input record. The kind `NOTHING` only advances the time."""
    return pack("<BqH", kind, at_ns, len(payload)) + payload


def run_script(program: Path, board_file: Path, steps: Sequence[Step]) -> Iterator[Reply]:
    """Run a script on the C board. Yield its reply to each step, until it exits."""
    outputs = run_records(program, board_file, b"".join(_records(steps)))
    request, last = next(outputs)[ENROL], b""
    for step in steps:
        output = next(outputs, None)
        if output is None:
            yield Reply(Reaction.EXITS)
            return
        if step.expected.reaction is Reaction.STALLS:
            output = next(outputs)
        yield _reply(step, output, request=request, last=last)
        request, last = output.get(ENROL, request), output.get(TORQUE, last)


def _records(steps: Sequence[Step]) -> Iterator[bytes]:
    """Encode a script. Time advances only where the board must detect a missing frame."""
    now_ns = 0
    for (cue, frame, link), due in steps:
        if cue in (Cue.RECEIVE, *KINDS):
            yield record(KINDS.get(cue, LINK + link), now_ns, frame)
        if cue not in (Cue.RECEIVE, *KINDS) or due.reaction is Reaction.STALLS:
            now_ns += WAIT_NS
            yield record(NOTHING, now_ns)


def _split_output(messages: list[tuple[int, bytes]]) -> Iterator[Output]:
    """Split the board's standard output at its requests for more input."""
    output: Output = {}
    for destination, payload in messages:
        if destination == INPUT_REQUEST:
            yield output
            output = {}
        else:
            output[destination] = payload


def _reply(step: Step, output: Output, *, request: bytes, last: bytes) -> Reply:
    cue, due = step.given.cue, step.expected.reaction
    if due is Reaction.STALLS and STALLED in output:
        return Reply(Reaction.STALLS, (), output[STALLED])
    if cue not in (Cue.RECEIVE, *KINDS):
        return Reply()
    if TORQUE in output:
        links = tuple(
            output[destination] for destination in sorted(output) if destination >= TO_LINK
        )
        repeated = output[TORQUE] == last
        return (
            Reply(Reaction.RETRANSMITS)
            if repeated
            else Reply(Reaction.SENDS, links, output[TORQUE])
        )
    if cue is Cue.ENROL:
        return Reply(Reaction.REQUESTS, (), request)
    if ENROL in output and decode_request(output[ENROL]).incarnation == 0:
        return Reply(Reaction.RE_ENROLS)
    return Reply(Reaction.IGNORES if due is Reaction.IGNORES else Reaction.WAITS)


def read_steps(steps: Iterable[list[Any]]) -> list[Step]:
    """Decode the steps that `to_json` has written."""
    return [_read_step(Cue(cue), *rest) for cue, *rest in steps]


def _read_step(cue: Cue, *rest: Any) -> Step:
    link, frame, *due = rest if cue is Cue.RECEIVE else (0, *rest)
    given = Input(cue, bytes.fromhex(frame), link)
    if not due:
        return Step(given, Reply())
    reaction, *output = due
    links = tuple(map(bytes.fromhex, output[0])) if reaction == Reaction.SENDS else ()
    return Step(
        given, Reply(Reaction(reaction), links, bytes.fromhex(output[-1] if output else ""))
    )
