"""Print the README's state table and diagram: `python -m tests.protocol.states_drawn`."""

from collections.abc import Iterator, Sequence

from protocol.robot.states import (
    BASIC_DRIVING,
    DRIVING,
    FAIL_OPERATIONAL,
    TRANSITIONS,
    FaultCode,
    State,
    Transition,
)

GROUP, BASIC_GROUP, OPERATIONAL_GROUP = "driving", "both_modes", "fail_operational"


def table() -> str:
    """Return the table of transitions, numbered like the diagram's arrows."""
    rows = [
        f"| {number} | {', '.join(map(_name, row.before))} | {_name(row.after)} | {row.cause} |"
        for number, row in enumerate(TRANSITIONS, 1)
    ]
    return "\n".join(["| # | from | to | when |", "|---|---|---|---|", *rows])


def diagram() -> str:
    """Return a Mermaid state diagram in which the driving states form one group.

    Each fail-operational state connects to every other driving state, so those arrows are merged.
    """
    basic = [arrow for arrow in _arrows() if not set(arrow[1:]) & set(FAIL_OPERATIONAL)]
    within = [line for arrow in basic if (line := _format_arrow(arrow, inside=True))]
    around = [line for arrow in _arrows() if (line := _format_arrow(arrow, inside=False))]
    entering = _between(BASIC_DRIVING, FAIL_OPERATIONAL)
    leaving = _between(FAIL_OPERATIONAL, BASIC_DRIVING)
    return "\n".join(
        [
            "stateDiagram-v2",
            "    [*] --> boot",
            f"    state {GROUP} {{",
            f"        state {BASIC_GROUP} {{",
            *(f"            {line}" for line in dict.fromkeys(within)),
            "        }",
            f"        state {OPERATIONAL_GROUP} {{",
            *(f"            {line}" for line in _among_fail_operational()),
            "        }",
            f"        {BASIC_GROUP} --> {OPERATIONAL_GROUP} : {entering}",
            f"        {OPERATIONAL_GROUP} --> {BASIC_GROUP} : {leaving}",
            "    }",
            *(f"    {line}" for line in dict.fromkeys(around)),
        ]
    )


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
        return f"{_name(before)} --> {_name(after)} : {number}"
    if before in DRIVING:
        assert set(DRIVING) <= set(_row(number).before), "must start in all driving states"
        return f"{GROUP} --> {_name(after)} : {number}"
    if after in DRIVING:
        numbers = _between([before], BASIC_DRIVING), _between([before], FAIL_OPERATIONAL)
        return f"{_name(before)} --> {GROUP} : {', '.join(numbers)}"
    return f"{_name(before)} --> {_name(after)} : {number}"


def _among_fail_operational() -> Iterator[str]:
    for number, before, after in _arrows():
        if before in FAIL_OPERATIONAL and after in FAIL_OPERATIONAL:
            yield f"{_name(before)} --> {_name(after)} : {number}"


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
    print(table(), f"```mermaid\n{diagram()}\n```", fault_codes(), sep="\n\n")
