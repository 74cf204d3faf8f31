"""States, transitions, fault codes and counters, and their agreement with the README."""

import re
from itertools import product
from pathlib import Path

import pytest

from protocol.robot.states import (
    COUNTERS,
    ON_WIRE,
    TRANSITIONS,
    Counters,
    FaultCode,
    State,
    entered,
)
from protocol.wire import frames
from protocol.wire.frames import Reason
from tests.plant_server.plant import torque_frame
from tests.protocol import states_drawn

README = Path(frames.__file__).parents[1].joinpath("README.md").read_text(encoding="utf-8")
LEGAL = {(before, row.after) for row in TRANSITIONS for before in row.before}


def test_readme_shows_the_current_transitions() -> None:
    """To update the README, paste the output of `python -m tests.protocol.states_drawn`."""
    assert states_drawn.table() in README
    assert f"]({states_drawn.PICTURE.name})" in README
    assert states_drawn.diagram_mark() in states_drawn.PICTURE.read_text(encoding="utf-8")


def test_readme_lists_every_fault_code() -> None:
    assert states_drawn.fault_codes() in README


def test_numbers_on_the_wire_keep_their_meaning() -> None:
    """Covers the numbers of the first version and those appended since."""
    assert [(int(state), state.name) for state in ON_WIRE] == [
        (1, "SYNCING"),
        (2, "RUNNING"),
        (3, "HOLDING"),
        (4, "EXTRAPOLATING"),
        (5, "RECKONING"),
        (6, "SAFE"),
        (7, "FAULT"),
        (10, "ISOLATED"),
        (11, "PREDICTING"),
        (12, "RECONSTRUCTING"),
    ]
    assert [(int(code), code.title) for code in FaultCode] == [
        (1, "controller raised"),
        (2, "controller no torque"),
        (3, "election raised"),
        (4, "election no vote"),
    ]


@pytest.mark.parametrize(("before", "after"), list(product(State, State)))
def test_only_listed_transitions_are_allowed(before: State, after: State) -> None:
    if (before, after) in LEGAL:
        assert entered(before, after) is after
    else:
        with pytest.raises(AssertionError, match=f"from {before.name} to {after.name}"):
            entered(before, after)


@pytest.mark.parametrize("number", range(max(State) + 2))
def test_a_torque_frame_is_valid_only_with_a_state_on_the_wire(number: int) -> None:
    frame = torque_frame(0)._replace(state=number)
    received, error = frames.receive(frames.TorqueFrame, frames.encode(frame))
    assert received.state == number
    assert (error and error.reason) == (
        None if number in (*range(1, 8), 10, 11, 12) else Reason.RANGE
    )


def test_no_transition_is_listed_twice() -> None:
    pairs = [(before, row.after) for row in TRANSITIONS for before in row.before]
    assert len(pairs) == len(set(pairs))
    assert all(before is not after for before, after in pairs)


def test_every_state_can_be_reached_and_left() -> None:
    assert {after for _, after in LEGAL} == set(State) - {State.BOOT}
    assert {before for before, _ in LEGAL} == set(State)


def test_fault_state_leads_only_to_enrolling() -> None:
    assert [after for before, after in LEGAL if before is State.FAULT] == [State.ENROLLING]


def test_every_rejection_reason_has_a_counter() -> None:
    assert {name for name in COUNTERS if name.startswith("refused_")} == {
        f"refused_{reason}" for reason in Reason
    }
    assert Counters() == (0,) * len(COUNTERS)
    assert all(re.fullmatch(r"[a-z_]+", name) for name in COUNTERS)
