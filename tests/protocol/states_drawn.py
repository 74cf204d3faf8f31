"""The firmware's states as the wire specification shows them.

`python -m tests.protocol.states_drawn` prints the tables, and redraws the picture with Graphviz.
"""

import subprocess
from collections.abc import Iterator, Sequence
from hashlib import sha256
from pathlib import Path

from protocol.robot.states import (
    BASIC_DRIVING,
    DRIVING,
    FAIL_OPERATIONAL,
    TRANSITIONS,
    FaultCode,
    State,
    Transition,
)

PICTURE = Path(__file__).parents[2] / "protocol" / "states.svg"
GROUP, BASIC_GROUP, OPERATIONAL_GROUP = "driving", "cluster_basic", "cluster_operational"
ENDS = {BASIC_GROUP: "extrapolating", OPERATIONAL_GROUP: "predicting"}
"""Graphviz connects only nodes, so each group has a member at which its arrows aim."""
STYLE = """\
graph [compound=true fontname="sans-serif" labeljust=l style=rounded color=gray50]
graph [pad=0.2 nodesep=0.4 ranksep=0.3]
node [fontname="sans-serif" shape=box style="rounded,filled" fillcolor="#e8f0fa"]
edge [fontname="sans-serif" fontsize=12]"""


def table() -> str:
    """Return the table of transitions, numbered like the diagram's arrows."""
    rows = [
        f"| {number} | {', '.join(map(_name, row.before))} | {_name(row.after)} | {row.cause} |"
        for number, row in enumerate(TRANSITIONS, 1)
    ]
    return "\n".join(["| # | from | to | when |", "|---|---|---|---|", *rows])


def diagram() -> str:
    """Return a Graphviz state diagram in which the driving states form one group.

    Each fail-operational state connects to every other driving state, so those arrows are merged.
    """
    basic = [arrow for arrow in _arrows() if not set(arrow[1:]) & set(FAIL_OPERATIONAL)]
    within = [line for arrow in basic if (line := _format_arrow(arrow, inside=True))]
    around = [line for arrow in _arrows() if (line := _format_arrow(arrow, inside=False))]
    return "\n".join(
        [
            "digraph states {",
            STYLE,
            f"{GROUP} [peripheries=2]",
            f'subgraph cluster_{GROUP} {{ label="within {GROUP}"',
            f'subgraph {BASIC_GROUP} {{ label="both modes"',
            *dict.fromkeys(within),
            "}",
            f'subgraph {OPERATIONAL_GROUP} {{ label="fail-operational"',
            *_among_fail_operational(),
            "}",
            _edge(BASIC_GROUP, OPERATIONAL_GROUP, _between(BASIC_DRIVING, FAIL_OPERATIONAL)),
            _edge(OPERATIONAL_GROUP, BASIC_GROUP, _between(FAIL_OPERATIONAL, BASIC_DRIVING)),
            "}",
            *dict.fromkeys(around),
            "}",
        ]
    )


def diagram_mark() -> str:
    """Return the comment by which the picture names the diagram that it shows."""
    return f"<!-- diagram {sha256(diagram().encode()).hexdigest()} -->"


def _edge(before: str, after: str, label: object) -> str:
    """Format an arrow. One that has a group as its end stops at the group's border."""
    borders = [f"{key}={end}" for key, end in (("ltail", before), ("lhead", after)) if end in ENDS]
    attributes = " ".join([f'label=" {label} "', *borders, f"minlen={1 + bool(borders)}"])
    return f"{ENDS.get(before, before)} -> {ENDS.get(after, after)} [{attributes}]"


def fault_codes() -> str:
    rows = [f"| {code} | {code.title} |" for code in FaultCode]
    return "\n".join(["| code | cause |", "|---|---|", *rows])


Arrow = tuple[int, State, State]


def _arrows() -> Iterator[Arrow]:
    for number, row in enumerate(TRANSITIONS, 1):
        for before in row.before:
            yield number, before, row.after


def _format_arrow(arrow: Arrow, *, inside: bool) -> str:
    """Format one arrow, or return "" if it belongs on the other side of the group's border."""
    number, before, after = arrow
    both = before in DRIVING and after in DRIVING
    if both is not inside:
        return ""
    if both:
        return _edge(_name(before), _name(after), number)
    if before in DRIVING:
        assert set(DRIVING) <= set(_row(number).before), "must start in all driving states"
        return _edge(GROUP, _name(after), number)
    if after in DRIVING:
        numbers = _between([before], BASIC_DRIVING), _between([before], FAIL_OPERATIONAL)
        return _edge(_name(before), GROUP, ", ".join(numbers))
    return _edge(_name(before), _name(after), number)


def _among_fail_operational() -> Iterator[str]:
    for number, before, after in _arrows():
        if before in FAIL_OPERATIONAL and after in FAIL_OPERATIONAL:
            yield _edge(_name(before), _name(after), number)


def _between(sources: Sequence[State], targets: Sequence[State]) -> str:
    """Return the range of the transitions that lead from every source to every target."""
    numbers = [n for n, before, after in _arrows() if before in sources and after in targets]
    assert len(numbers) == len(sources) * len(targets), "must connect all states of both groups"
    assert len(set(numbers)) == numbers[-1] - numbers[0] + 1, "must be consecutive"
    return f"{numbers[0]} to {numbers[-1]}"


def _row(number: int) -> Transition:
    return TRANSITIONS[number - 1]


def _name(state: State) -> str:
    return state.name.lower()


if __name__ == "__main__":
    print(table(), fault_codes(), sep="\n\n")
    picture = subprocess.check_output(["dot", "-Tsvg"], input=diagram(), text=True)
    PICTURE.write_text(f"{picture}{diagram_mark()}\n", encoding="utf-8")
