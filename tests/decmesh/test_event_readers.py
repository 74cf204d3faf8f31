"""Every consumer of events handles every event type.

mypy reports a `match` that omits a type. These tests call each consumer with generated events of
every type.
"""

import ast
import json
import re
from collections.abc import Iterator
from dataclasses import replace
from functools import cache
from itertools import islice
from pathlib import Path
from zlib import decompress

import pytest
from hypothesis import HealthCheck, assume, given, settings
from hypothesis import strategies as st
from msgspec import to_builtins

from decmesh.launch.twin import Twin
from decmesh.metrics.injected.event_timeline import event_entries, timeline
from decmesh.recording.mcap import channels, messages
from decmesh.recording.mcap.channel import encode_all
from decmesh.recording.replay.engine import Replay
from decmesh.recording.trajectory import Trajectory
from decmesh.verdict.analysis import RunAnalysis
from module_agent.assembly import SANDBOXED
from plant_server.session.control import Control
from plant_server.session.record import COMPLETE, Outcome, TickRecord
from plant_server.session.watch import PlantWatch
from plant_server.spool.spool import SpoolWriter, read_spool
from protocol.robot.event_properties import properties_of
from protocol.robot.event_text import EventFormatter
from protocol.robot.events import COMMANDS, EVENTS, Consequence, FrameWaived, check_event, values_of
from protocol.robot.named_events import event_from_fields
from protocol.robot.scenario import Scenario
from protocol.wire.control_requests import encode_control_request
from protocol.wire.frames import FRAME_BYTES_MAX
from tests.decmesh.recordings import run
from tests.protocol.events_drawn import events_of_kind

REJECTIONS = {
    **dict.fromkeys(("sensor", "stacked_sensor", "protected_sensor"), " has no "),
    "load": "invalid segment|cannot remove|too fast for",
    "swap": "too fast for",
    "attach": "is not a socket",
    "sideways_push": "needs two legs",
}
"""The commands that the robot may reject, with a pattern of the error message."""
PROPERTY_SETTINGS = settings(
    max_examples=10,
    deadline=None,
    derandomize=True,
    suppress_health_check=[HealthCheck.function_scoped_fixture],
)
EVERY_EVENT = pytest.mark.parametrize("tag", EVENTS)
ROOT = Path(__file__).parents[2]


@cache
def short() -> Trajectory:
    return run("paper", "run.duration_s=0.1")


def scenario() -> Scenario:
    return short().scenario


@EVERY_EVENT
@PROPERTY_SETTINGS
@given(data=st.data())
def test_every_event_can_be_formatted_and_summarised(tag: str, data: st.DataObject) -> None:
    event = data.draw(events_of_kind(EVENTS[tag], 3))
    check_event(event, scenario().joints, scenario().adjacency)
    trajectory = replace(short(), events=[(7, event)])
    text = EventFormatter.from_scenario(scenario()).event(event)
    assert text
    listed = [] if tag == "link_request" else [text]  # Its commands are listed instead.
    assert [entry.text for entry in event_entries(trajectory)] == listed
    timeline(trajectory)
    faults = RunAnalysis(trajectory).summary["faults"]
    assert bool(faults) == (tag in ("fault", "full_disk_fault"))


@pytest.mark.parametrize("tag", COMMANDS)
@PROPERTY_SETTINGS
@given(data=st.data())
def test_the_properties_of_every_command_agree_with_its_fields_and_its_interval(
    tag: str, data: st.DataObject
) -> None:
    """A subclass matches the case of its base, so mypy cannot check its properties."""
    command = data.draw(events_of_kind(EVENTS[tag], 3))
    found = properties_of(command)
    assert found.ticks == getattr(command, "ticks", 0)
    assert found.stimulus == getattr(command, "stimulus", None)
    assert bool(found.reference) == hasattr(command, "reference_rad")
    assert bool(found.force) == any(name.endswith("_n") for name in command.__struct_fields__)
    intervals = RunAnalysis(replace(short(), events=[(7, command)])).fault_log.intervals
    if found.force or found.reference or found.stimulus:
        assert [each.first_tick for each in intervals] == [7]
    elif intervals:
        assert found.is_fault


@EVERY_EVENT
@PROPERTY_SETTINGS
@given(data=st.data())
def test_every_event_round_trips_through_spool_and_mcap(
    tag: str, data: st.DataObject, tmp_path_factory: pytest.TempPathFactory
) -> None:
    event = data.draw(events_of_kind(EVENTS[tag], 3))
    path = tmp_path_factory.mktemp("spool") / "run.spool"
    state = ((0.0,) * 3,) * 2
    with SpoolWriter(path, scenario()) as writer:
        record = TickRecord(0, *state, (0.0,) * 3, (b"",) * 3, (event,))
        writer.append(record, None)
        writer.close(Outcome(1, *state, COMPLETE, 0.0))
    assert read_spool(path).ticks == [record]
    (message,) = channels.EVENT.decode(encode_all([messages.event_message(0, event, scenario())]))
    assert event_from_fields(message.what, to_builtins(message), scenario()) == event


@pytest.mark.parametrize("tag", COMMANDS)
@PROPERTY_SETTINGS
@given(data=st.data())
def test_every_client_command_is_applied_or_rejected(tag: str, data: st.DataObject) -> None:
    """All boards are plugged in, and not every board has every sensor."""
    event = data.draw(events_of_kind(EVENTS[tag], 3))
    twin = Twin(scenario())
    request = encode_control_request(json.dumps(values_of(event)), 0)
    assume(len(request) <= FRAME_BYTES_MAX or tag == "attach")
    control = Control(twin.lockstep, PlantWatch(scenario().joints))
    reply = json.loads(decompress(control.answer(request)))
    applied = [*twin.tick().events, *twin.tick().events]
    if tag == "plug":
        assert "is plugged in already" in reply["refused"]
    elif "refused" in reply:
        assert re.search(REJECTIONS[tag], reply["refused"])
    else:
        assert event in applied


@EVERY_EVENT
@PROPERTY_SETTINGS
@given(data=st.data())
def test_a_replay_applies_every_event_except_consequences(tag: str, data: st.DataObject) -> None:
    event = data.draw(events_of_kind(EVENTS[tag], 3))
    first, second = islice(Twin(scenario()).run(), 2)
    replay = Replay(scenario(), SANDBOXED)
    replay.step(first)
    replayed = replay.step(second._replace(events=(event,))).record
    if isinstance(event, Consequence | FrameWaived):
        return  # Consequences are recomputed, and a frame is waived only between neighbours.
    assert event in replayed.events


def names(node: ast.AST) -> set[str]:
    """Return the classes named in the `match` patterns below a node."""
    return {
        inner.cls.id
        for inner in ast.walk(node)
        if isinstance(inner, ast.MatchClass) and isinstance(inner.cls, ast.Name)
    }


def incomplete(tree: ast.AST) -> Iterator[str]:
    """Yield the subject of every `match` on events that does not end in `assert_never`.

    A `match` on the result of `begin` is exempt: it covers only the two plugging commands.
    """
    for node in ast.walk(tree):
        if not isinstance(node, ast.Match) or ".begin(" in ast.unparse(node.subject):
            continue
        last = ast.unparse(node.cases[-1])
        if names(node) & MEMBERS and "assert_never" not in last:
            yield ast.unparse(node.subject)


MEMBERS = {kind.__name__ for kind in EVENTS.values()}
CASE = re.compile(r"^\s+case\b", re.MULTILINE)


@pytest.mark.slow
def test_every_match_on_events_ends_in_assert_never() -> None:
    packages = ("protocol", "module_agent", "plant_server", "deploy")
    files = [path for package in packages for path in (ROOT / package).rglob("*.py")]
    sources = {path: path.read_text(encoding="utf-8") for path in files}
    trees = {path: ast.parse(text) for path, text in sources.items() if CASE.search(text)}
    violations = {path: list(incomplete(tree)) for path, tree in trees.items()}
    assert {path: subjects for path, subjects in violations.items() if subjects} == {}
    assert sum(bool(names(tree) & MEMBERS) for tree in trees.values()) >= 5, (
        "the search finds consumers"
    )


def test_a_match_with_a_silent_default_is_detected() -> None:
    code = "match event:\n    case Push():\n        pass\n    case _:\n        pass"
    assert list(incomplete(ast.parse(code))) == ["event"]
