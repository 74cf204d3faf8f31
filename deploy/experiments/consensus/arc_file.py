"""Files of arcs: who hears whom, a line each.

    ankle knee        the ankle hears the knee: the paper's (i, j)
    knee ankle 1,3    only in rounds 1 and 3 of a schedule
    knee hip   2-4    # up to the longest round that is named; then it starts again

Boards have any names without spaces. What follows # is for people.
"""

from collections.abc import Iterator
from pathlib import Path

from deploy.experiments.consensus.graphs import Arc, Topology
from deploy.experiments.consensus.width import unheard

FORM = "expected RECEIVER SENDER [ROUNDS] on each line, e.g. 'knee hip 1,3-5'"
ARCS_MAX, ROUNDS_MAX = 100_000, 1_000
NAMED_MAX = 3


def read_arcs(path: Path) -> Topology:
    """Read a strongly connected network. Raises OSError, and ValueError in one line."""
    lines = path.read_text(encoding="utf-8").splitlines()
    indices: dict[str, int] = {}
    arcs: dict[tuple[int, int], Arc] = {}
    for number, line in enumerate(lines, 1):
        words = line.partition("#")[0].split()
        if not words:
            continue
        try:
            listener, speaker, rounds = _parts(words)
        except ValueError as error:
            raise ValueError(f"{path}:{number}: {error}") from None
        hears, heard = (indices.setdefault(name, len(indices)) for name in (listener, speaker))
        if (hears, heard) in arcs:
            raise ValueError(
                f"{path}:{number}: duplicate arc '{listener} {speaker}'; list each arc once"
            )
        arcs[hears, heard] = Arc(heard, hears, rounds)
    if not arcs:
        raise ValueError(f"{path}: no arcs; {FORM}")
    if len(arcs) > ARCS_MAX:
        raise ValueError(f"{path}: {len(arcs):,} arcs exceed the limit of {ARCS_MAX:,}")
    found = Topology(path.stem, len(indices), arcs=tuple(arcs.values()), labels=tuple(indices))
    _check_connected(path, found)
    return found


def _parts(words: list[str]) -> tuple[str, str, tuple[int, ...]]:
    """Take a line apart. Raises ValueError."""
    match words:
        case [listener]:
            raise ValueError(f"no sender given for {listener}; {FORM}")
        case [listener, speaker, *rest] if len(rest) <= 1:
            if listener == speaker:
                raise ValueError(
                    f"arc from {listener} to itself; self-loops are implicit, so remove this line"
                )
            return listener, speaker, tuple(_rounds(rest[0])) if rest else ()
        case _:
            raise ValueError(f"too many fields ({len(words)}); {FORM}")


def _rounds(text: str) -> Iterator[int]:
    """Read `1,3-5`. Raises ValueError."""
    for part in text.split(","):
        first, _, last = part.partition("-")
        try:
            start, end = int(first), int(last or first)
        except ValueError:
            raise ValueError(f"invalid rounds {text!r}; {FORM}") from None
        if not 1 <= start <= end <= ROUNDS_MAX:
            raise ValueError(
                f"invalid rounds {text!r}; use ascending ranges within 1 to {ROUNDS_MAX:,}"
            )
        yield from range(start, end + 1)


def _check_connected(path: Path, topology: Topology) -> None:
    """See that everybody can hear of everybody. Raises ValueError, which says who cannot."""
    missing = unheard(topology)
    if missing is None:
        return
    speaker, boards = missing
    names = [topology.labels[board] for board in boards[:NAMED_MAX]]
    if len(boards) > NAMED_MAX:
        names.append(f"{len(boards) - NAMED_MAX} more")
    who, label = ", ".join(names), topology.labels[speaker]
    raise ValueError(
        f"{path}: not strongly connected: no path from {label} to {who}; add an arc such as "
        f"'{names[0]} {label}'"
    )
