"""Our board in C without a network: compiled by what compiler there is, and played scripts to."""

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
FOR_OTHERS = ("hal_zenoh.c", "hal_zenoh_c.c", "hal_zenoh_pico.c", "python.c")
STRICT = ("-std=c11", "-pedantic", "-Wall", "-Wextra", "-Wshadow", "-Wconversion", "-Werror")
SANITIZED = ("-O1", "-g", "-fsanitize=address,undefined", "-fno-sanitize-recover=all")
NOTHING, OBSERVATION, END, REPLY, LINK = range(5)
"""What the board is given, as `hal_kind_t` has it."""
TORQUE, STALLED, ENROL, TO_LINK = range(4)
"""Destinations of its frames, as `hal_pipe.c` numbers them."""
TRACE, ASKS_FOR_MORE = 254, 255
WAIT_NS = 100_000_000
KINDS = {Cue.OBSERVE: OBSERVATION, Cue.END: END, Cue.ENROL: REPLY}
COMPILER = shutil.which("cc")
needs_compiler = pytest.mark.skipif(COMPILER is None, reason="there is no C compiler")

Said = dict[int, bytes]
"""By place."""


def compiled(folder: Path, *options: str) -> Path:
    """Compile the board for a network of pipes; no warning passes."""
    program = folder / "board"
    sources = [str(path) for path in SOURCES.glob("*.c") if path.name not in FOR_OTHERS]
    command = ["cc", *STRICT, "-ffp-contract=off", *options, *sources, "-o", str(program), "-lm"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return program


def told(program: Path, board_file: Path, given: bytes) -> Iterator[Said]:
    """Give a board in C all of these records; what it says at first, and to each of them."""
    done = subprocess.run([program, board_file], input=given, capture_output=True, check=False)
    assert b"Sanitizer" not in done.stderr, done.stderr.decode()
    assert b"runtime error" not in done.stderr, done.stderr.decode()
    return _parts(done.stdout)


def record(kind: int, at_ns: int, payload: bytes = b"") -> bytes:
    """Something that the board is given; `NOTHING`: what time it is."""
    return pack("<BqH", kind, at_ns, len(payload)) + payload


def played(program: Path, board_file: Path, steps: Sequence[Step]) -> Iterator[Reply]:
    """Play a script to the board in C; what it makes of each step, until it leaves."""
    parts = told(program, board_file, b"".join(_records(steps)))
    request, last = next(parts)[ENROL], b""
    for step in steps:
        said = next(parts, None)
        if said is None:
            yield Reply(Reaction.LEAVES)
            return
        if step.due.reaction is Reaction.STALLS:
            said = next(parts)
        yield _reply(step, said, request=request, last=last)
        request, last = said.get(ENROL, request), said.get(TORQUE, last)


def _records(steps: Sequence[Step]) -> Iterator[bytes]:
    """Time goes by only where a board has to notice that something is missing."""
    now_ns = 0
    for (cue, frame, link), due in steps:
        if cue in (Cue.HEAR, *KINDS):
            yield record(KINDS.get(cue, LINK + link), now_ns, frame)
        if cue not in (Cue.HEAR, *KINDS) or due.reaction is Reaction.STALLS:
            now_ns += WAIT_NS
            yield record(NOTHING, now_ns)


def _parts(told: bytes) -> Iterator[Said]:
    """What was said each time before the board asked for more."""
    at = 0
    said: Said = {}
    while at < len(told):
        place, size = unpack_from("<BH", told, at)
        if place == ASKS_FOR_MORE:
            yield said
            said = {}
        else:
            said[place] = told[at + 3 : at + 3 + size]
        at += 3 + size


def _reply(step: Step, said: Said, *, request: bytes, last: bytes) -> Reply:
    cue, due = step.given.cue, step.due.reaction
    if due is Reaction.STALLS and STALLED in said:
        return Reply(Reaction.STALLS, (), said[STALLED])
    if cue not in (Cue.HEAR, *KINDS):
        return Reply()
    if TORQUE in said:
        links = tuple(said[place] for place in sorted(said) if place >= TO_LINK)
        again = said[TORQUE] == last
        return Reply(Reaction.SAYS_AGAIN) if again else Reply(Reaction.SAYS, links, said[TORQUE])
    if cue is Cue.ENROL:
        return Reply(Reaction.ASKS, (), request)
    if ENROL in said and decode_request(said[ENROL]).incarnation == 0:
        return Reply(Reaction.BEGINS_ANEW)
    return Reply(Reaction.IGNORES if due is Reaction.IGNORES else Reaction.WAITS)


def read_steps(steps: Iterable[list[Any]]) -> list[Step]:
    """Read the steps that `to_json` has written."""
    return [_read_step(Cue(cue), *rest) for cue, *rest in steps]


def _read_step(cue: Cue, *rest: Any) -> Step:
    link, frame, *due = rest if cue is Cue.HEAR else (0, *rest)
    given = Input(cue, bytes.fromhex(frame), link)
    if not due:
        return Step(given, Reply())
    reaction, *said = due
    links = tuple(map(bytes.fromhex, said[0])) if reaction == Reaction.SAYS else ()
    return Step(given, Reply(Reaction(reaction), links, bytes.fromhex(said[-1] if said else "")))
