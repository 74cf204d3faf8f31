"""Readable transcripts of faults: `hot_plug.txt` and `overlapping_*.txt` beside this file.

They list the plant's events, and each change in a board's torque frame or in its motor's output.
"""

from collections.abc import Iterator
from typing import NamedTuple

import pytest

from plant_server.session.record import TickRecord
from protocol.robot.event_text import EventFormatter
from protocol.robot.scenario import Scenario
from protocol.robot.states import State
from protocol.wire.frames import TorqueFrame, decode
from tests.decmesh.reference_runs import run_twin
from tests.transcripts.changes import Facts, describe_tick, only_changes
from tests.transcripts.stored import JOINTS, assert_matches, leaning_robot

LEGEND = """\
A tick is 1 ms. Each paragraph lists the plant's events, then what has changed for each board.
Elections end in ticks 2, 22, 42 and so on; the winner may move (y = 1). A board acts on samples
that are 10 ticks old, so it changes its state later than its frames stop or resume."""
STATES = {
    State.SYNCING: "is syncing: it fills its delay line and commands no torque",
    State.RUNNING: "is running",
    State.HOLDING: "is holding the last sample from above",
    State.EXTRAPOLATING: "is extrapolating that sample",
    State.RECKONING: "is reckoning: it treats the segments above as rigid",
}
ABSENT = "has no board"
FULL, LIMITED, NO_TORQUE = (
    f"motor applies {torque}" for torque in ("the command", "less than the command", "no torque")
)


class Story(NamedTuple):
    title: str
    events: tuple[str, ...]
    epochs: int
    watched: tuple[str, str]
    changes: dict[int, str]
    """The expected changes of the watched fact by tick, according to the manual's rules."""


STORIES = {
    "hot_plug.txt": Story(
        "The knee's board is unplugged in tick 5, and a new one is plugged in in tick 45.\n"
        "Meanwhile the ankle and the hip each elect themselves, and the knee is limp.",
        ('at_s=0.005, do="unplug", joint="knee"', 'at_s=0.045, do="plug", joint="knee"'),
        epochs=4,
        watched=("knee", "state"),
        changes={5: ABSENT, 45: STATES[State.SYNCING], 55: STATES[State.RUNNING]},
    ),
    "overlapping_link_faults.txt": Story(
        "Three faults of one link overlap. The end of the short cut in tick 25 does not end the\n"
        "long one, and the end of the long cut in tick 45 does not end the delay.",
        (
            'at_s=0.005, do="cut", link="knee-hip", duration_s=0.04',
            'at_s=0.015, do="cut", link="knee-hip", duration_s=0.01',
            'at_s=0.035, do="delay", link="knee-hip", delay_ms=2, duration_s=0.02',
        ),
        epochs=4,
        watched=("knee", "hip"),
        changes={
            5: "receives nothing from hip",
            47: "receives from hip 2 ticks late",
            55: "receives from hip on time and 2 ticks late",
            57: "receives from hip on time",
        },
    ),
    "overlapping_motor_faults.txt": Story(
        "The ankle's motor is weak, and within that time it is also off. The latest active fault\n"
        "applies, so the motor is weak again from tick 25. It stays weak under a new board.",
        (
            'at_s=0.005, do="motor", joint="ankle", fault="weak", share=0.001, duration_s=0.05',
            'at_s=0.015, do="motor", joint="ankle", fault="off", duration_s=0.01',
            'at_s=0.03, do="unplug", joint="ankle", duration_s=0.005',
        ),
        epochs=3,
        watched=("ankle", "motor"),
        changes={5: LIMITED, 15: NO_TORQUE, 25: LIMITED, 30: NO_TORQUE, 45: LIMITED, 55: FULL},
    ),
}


def describe_receipt(neighbour: str, mask: int) -> str:
    ages = [age for age in range(mask.bit_length()) if mask >> age & 1]
    times = " and ".join(f"{age} ticks late" if age else "on time" for age in ages)
    return f"receives from {neighbour} {times}" if ages else f"receives nothing from {neighbour}"


def facts_of(record: TickRecord, scenario: Scenario) -> Facts:
    facts = {}
    for board, (joint, answer) in enumerate(zip(JOINTS, record.answers, strict=True)):
        if not answer:
            facts |= {(joint, "state"): ABSENT, (joint, "motor"): NO_TORQUE}
            assert record.torques_nm[board] == 0.0
            continue
        frame, applied_nm = decode(TorqueFrame, answer), record.torques_nm[board]
        facts[joint, "state"] = STATES[State(frame.state)]
        for neighbour, receipt in zip(scenario.adjacency[board], frame.links, strict=True):
            name = JOINTS[neighbour]
            facts[joint, name] = describe_receipt(name, receipt.heard_mask)
        facts[joint, "y"] = f"has y = {frame.enabled}"
        assert abs(applied_nm) <= abs(frame.torque_nm)
        facts[joint, "motor"] = (
            NO_TORQUE if not applied_nm else FULL if applied_nm == frame.torque_nm else LIMITED
        )
    return facts


def changes_by_tick(scenario: Scenario) -> Iterator[tuple[TickRecord, Facts]]:
    """Yield each tick after the warm-up, with its changes."""
    records = (record for record in run_twin(scenario)[0] if record.tick >= 0)
    return only_changes((record, facts_of(record, scenario)) for record in records)


@pytest.mark.parametrize("name", STORIES)
def test_faults_match_their_transcript(name: str, pytestconfig: pytest.Config) -> None:
    story = STORIES[name]
    scenario = leaning_robot(", ".join(f"{{{event}}}" for event in story.events), story.epochs)
    ticks, formatter = list(changes_by_tick(scenario)), EventFormatter.from_scenario(scenario)
    watched = {record.tick: new[story.watched] for record, new in ticks[1:] if story.watched in new}
    assert watched == story.changes
    paragraphs = [
        story.title,
        "\n".join(["The scenario's events:", *(f"  {event}" for event in story.events)]),
        LEGEND,
        *(
            "\n".join(describe_tick(record, changes, formatter))
            for record, changes in ticks
            if record.events or changes
        ),
    ]
    assert_matches(name, paragraphs, pytestconfig)
