"""Events round-trip through every encoding, and invalid ones are rejected with a reason.

Values are drawn from the event types, so these invariants cover a new type automatically.
"""

from contextlib import suppress
from math import inf, nan
from typing import Any, get_args

import msgpack
import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from protocol.robot.events import (
    ANY,
    COMMANDS,
    EVENTS,
    PERFECT,
    BetweenTicks,
    BoardCommand,
    Command,
    Consequence,
    Event,
    EventError,
    LinkChange,
    LinkOrder,
    LinkParameters,
    LinkRepair,
    Midway,
    ReferenceOrder,
    applies_to,
    check_event,
    command_of,
    decode_board_command,
    encode_board_command,
    event_of,
    meaning_of,
    tag_of,
    values_of,
    with_changes,
)
from protocol.robot.sensors import Readings
from protocol.robot.structure import in_line
from protocol.wire.frames import (
    FRAME_BYTES_MAX,
    INCARNATION_MAX,
    NO_TICK,
    TICK_MAX,
    Neighbour,
    Observation,
    decode,
    encode,
)
from tests.protocol.events_drawn import ALL, BOARD_COMMANDS, annotated_fields

INVARIANT = settings(max_examples=200, deadline=None, derandomize=True)
JOINTS = ["ankle", "knee", "hip"]
ADJACENCY = in_line(len(JOINTS)).adjacency


@INVARIANT
@given(ALL)
def test_every_event_round_trips(event: Event) -> None:
    """Covers plain values, JSON and msgpack."""
    assert event_of(values_of(event)) == event
    for codec in (msgspec.json, msgspec.msgpack):
        encoded = codec.encode(event)
        assert event_of(codec.decode(encoded)) == event
    assert msgpack.unpackb(msgpack.packb(event, default=values_of))[0] == tag_of(event)


def test_every_event_has_one_phase_and_documented_fields() -> None:
    members = [*get_args(BetweenTicks), *get_args(Midway), *get_args(Consequence)]
    assert set(members) == set(EVENTS.values())
    assert len(members) == len(set(members)) == len(EVENTS), "each event has one tag and one phase"
    assert set(COMMANDS.values()) == set(get_args(Command))
    for kind in members:
        assert kind.__doc__, kind
        for hint in annotated_fields(kind).values():
            assert meaning_of(hint), kind


@INVARIANT
@given(ALL)
def test_out_of_range_value_is_rejected(event: Event) -> None:
    """Tries each number just below its minimum, just above its maximum, and non-finite."""
    tag, *values = values_of(event)
    for index, hint in enumerate(annotated_fields(type(event)).values()):
        for meta in hint.__metadata__:
            invalid = [meta.ge - 1] if meta.ge is not None else []
            invalid += [meta.le + 1] if meta.le is not None else []
            invalid += [meta.lt] if meta.lt is not None else []
            invalid += [nan, inf] if invalid and isinstance(values[index], float) else []
            for value in invalid:
                modified = [*values]
                modified[index] = value
                with pytest.raises(EventError, match=tag):
                    event_of([tag, *modified])


@pytest.mark.parametrize("tag", EVENTS)
def test_wrong_field_count_is_rejected(tag: str) -> None:
    fields = EVENTS[tag].__struct_fields__
    for values in ([0] * (len(fields) - 1), [0] * (len(fields) + 1)):
        with pytest.raises(EventError, match=tag):
            event_of([tag, *values])


@pytest.mark.parametrize("tag", [tag for tag in EVENTS if tag not in COMMANDS])
def test_plant_only_event_is_rejected_as_a_command(tag: str) -> None:
    with pytest.raises(EventError, match=f"'{tag}'; expected one of link, heal"):
        command_of([tag, 1])


VALID: list[list[Any]] = [
    ["link", [], {"loss": 0.2}],
    ["link", [[0, 1]], {"loss": 0, "cut": 1, "delay_ticks": 31, "jitter_ticks": 31.0}],
    ["link", [[0, 1], [1, 0], [2, 1]], dict.fromkeys(LinkParameters._fields, 0.0)],
    ["heal", []],
    ["heal", [[2, 1]]],
    ["reference", 2, -0.1],
    ["push", 0, -40.0, 100],
    ["wrench", 2, 0.3, 10.0, -5.0, 2.0, ["raised-cosine", 0.5, None]],
    ["tilt", -0.1, ["prts", 80, 0.25, 3, 0.01, 0]],
    ["translation", 0.05, ["sines", [0.5, 1], [], 5, 1.0, 3]],
    ["sensor", 1, "encoder", "stuck", 0.0, 500],
    ["sensor", 1, "all", "ok", 0, 0],
    ["sensor", 2, "imu", "delayed", 30.0, 0],
    ["sensor", 2, "imu", "intermittent", 0.5, 0],
    ["sensor", 2, "imu", "drift", -0.01, 0],
    ["motor", 1, "weak", 0.25, 100, True],
    ["unplug", 0],
    ["plug", 2],
]

INVALID: list[tuple[Any, str]] = [
    ([], "expected [kind, ...]"),
    (None, "expected [kind, ...]"),
    ({}, "expected [kind, ...]"),
    ("unplug", "expected [kind, ...]"),
    ([["unplug"], 1], "expected [kind, ...]"),
    (["dance"], "unknown kind 'dance'; expected one of link, heal"),
    (["x" * 400], "unknown kind 'xxx"),
    (["unplug"], "unplug: ['unplug'] has the wrong length; use a length of at least 2"),
    (["unplug", "knee"], "unplug: board: 'knee' is not a whole number"),
    (["unplug", 1, 2], "has the wrong length; use a length of at most"),
    (["unplug", 3], "unknown board 3; the body has ankle, knee, hip"),
    (["plug", -1], "plug: board: -1 is too small; use at least 0"),
    (["plug", True], "plug: board: true is not a whole number"),
    (["link", [[0, 2]], {"loss": 0.1}], "ankle and hip have no link"),
    (["link", [[1, 1]], {"loss": 0.1}], "knee and knee have no link"),
    (["link", [[0, 3]], {"loss": 0.1}], "unknown board 3"),
    (["link", [[True, False]], {"loss": 0.1}], "link: pairs: true is not a whole number"),
    (["link", [[0]], {"loss": 0.1}], "link: pairs: [0] has the wrong length"),
    (["link", [0, 1], {"loss": 0.1}], "link: pairs: 0 is not a list"),
    (["link", "all", {"loss": 0.1}], "link: pairs: 'all' is not a list"),
    (["link", [], {}], "link: changes: {} has the wrong length; use a length of at least 1"),
    (["link", [], {"lose": 0.1}], "'lose'; expected one of loss, burst_start"),
    (["link", [], {"loss": "0.1"}], "link: changes: '0.1' is not a number"),
    (["link", [], {"loss": True}], "link: changes: true is not a number"),
    *((["link", [], {"loss": value}], f"link: loss: {value} is") for value in (-0.1, 1.1, nan)),
    (["link", [], {"cut": 0.5}], "link: cut: 0.5 is not a whole number"),
    (["link", [], {"delay_ticks": 1.5}], "link: delay_ticks: 1.5 is not a whole number"),
    *(
        (["link", [], {"jitter_ticks": value}], f"link: jitter_ticks: {value} is")
        for value in (-1.0, 32.0, inf, nan)
    ),
    (["heal", [[2, 0]]], "hip and ankle have no link"),
    (["reference", 3, 0.0], "unknown board 3"),
    (["reference", 0, "5deg"], "reference: reference_rad: '5deg' is not a number"),
    *((["reference", 0, value], f"reference_rad: {value} is") for value in (3.3, -3.3, nan)),
    (["push", 3, 40.0, 10], "unknown board 3"),
    *((["push", 0, 1.0, ticks], f"push: ticks: {ticks} is too") for ticks in (0, -1, 10**8)),
    (["push", 0, 1.0, True], "push: ticks: true is not a whole number"),
    (["push", 0, 1.0, 1.5], "push: ticks: 1.5 is not a whole number"),
    (["wrench", 3, 0.3, 1.0, 0.0, 0.0, ["ramp", 0.5, 0.01, 1.0]], "unknown board 3"),
    (["tilt", 0.8, ["ramp", 0.5, 0.01, 1.0]], "tilt: size_rad: 0.8 is too large; use at most 0.7"),
    (["tilt", nan, ["ramp", 0.5, 0.01, 1.0]], "tilt: size_rad: nan is not a finite number"),
    (["tilt", 0.1, ["ramp", 0.001, 0.01, 1.0]], "tilt: stimulus: a ramp of 0.001 s is shorter"),
    (["tilt", 0.1, ["ramp", nan, 0.01, 1.0]], "tilt: stimulus: nan is not a finite number"),
    (["tilt", 0.1, ["square", 1.0]], "tilt: stimulus: 'square' is not a valid choice"),
    (["translation", 0.1, "prts"], "translation: stimulus: 'prts' is not a list"),
    (["sensor", 3, "encoder", "off", 0.0, 0], "unknown board 3"),
    (
        ["sensor", 0, "nose", "off", 0.0, 0],
        "'nose' is not a valid choice; expected one of encoder, gyro",
    ),
    (
        ["sensor", 0, "x" * 400, "off", 0.0, 0],
        "xxx… is not a valid choice; expected one of encoder",
    ),
    (
        ["sensor", 0, "imu", "drunk", 0.0, 0],
        "'drunk' is not a valid choice; expected one of ok, off",
    ),
    (["sensor", 0, "all", "offset", 0.1, 0], "offset cannot affect all sensors"),
    (["sensor", 0, "foot", "drift", 0.4, 0], "at most ±0.3 m per second"),
    (["motor", 3, "off", 0.0, 0], "unknown board 3"),
    (["motor", 0, "dead", 0.0, 0], "expected one of ok, off, weak, stuck, jammed"),
    (["motor", 0, "off", 0.5, 0], "off takes no share"),
    (["motor", 0, "ok", 0.0, 0, True], "cannot be protected"),
    *((["motor", 0, "weak", share, 0], f"share: {share} is") for share in (-0.1, 1.1, nan)),
    (["sensor", 0, "imu", "stuck", 1.0, 0], "stuck takes no amount"),
    (["sensor", 0, "imu", "stuck", nan, 0], "stuck takes no amount"),
    *(
        (["sensor", 0, "imu", fault, amount, 0], f"{fault} takes 1 to 10000 whole ticks")
        for fault in ("slow", "delayed")
        for amount in (0.0, -1.0, 1.5, 1e9, nan, inf)
    ),
    *(
        (["sensor", 0, "imu", "intermittent", amount, 0], "intermittent takes a probability")
        for amount in (-0.1, 1.1, nan)
    ),
    *((["sensor", 0, "imu", "off", 0.0, ticks], f"ticks: {ticks} is too") for ticks in (-1, 10**8)),
]


@pytest.mark.parametrize("values", VALID, ids=str)
def test_valid_command_is_accepted(values: list[Any]) -> None:
    check_event(command_of(values), JOINTS, ADJACENCY)


@pytest.mark.parametrize(("values", "message"), INVALID, ids=str)
def test_invalid_command_is_rejected_with_its_reason(values: Any, message: str) -> None:
    with pytest.raises(EventError) as rejected:
        check_event(command_of(values), JOINTS, ADJACENCY)
    assert message in str(rejected.value)
    assert len(str(rejected.value)) < 200
    assert "\n" not in str(rejected.value)


JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(max_size=5),
    lambda inner: (
        st.lists(inner, max_size=4)
        | st.dictionaries(st.sampled_from(LinkParameters._fields) | st.text(max_size=3), inner)
    ),
    max_leaves=6,
)


@INVARIANT
@given(st.builds(lambda t, rest: [t, *rest], st.sampled_from([*EVENTS]), st.lists(JSON)) | JSON)
def test_arbitrary_json_raises_only_event_error(values: Any) -> None:
    with suppress(EventError):
        check_event(event_of(values), JOINTS, ADJACENCY)
    with suppress(EventError):
        check_event(event_of(values, strict=False), JOINTS, ADJACENCY)


@INVARIANT
@given(BOARD_COMMANDS)
def test_board_command_round_trips(command: BoardCommand) -> None:
    assert decode_board_command(encode_board_command(command)) == command


@INVARIANT
@given(st.dictionaries(st.sampled_from(LinkParameters._fields), st.sampled_from([0, 1, 1.0])))
def test_accepted_link_change_is_a_valid_board_command(changes: dict[str, float]) -> None:
    """Integers in a JSON command are converted to floats."""
    if changes:
        check_event(LinkChange((), changes), JOINTS, ADJACENCY)
    command = LinkOrder(0, with_changes(PERFECT, changes))
    assert decode_board_command(encode_board_command(command)) == command


@INVARIANT
@given(st.binary(max_size=120))
def test_random_bytes_do_not_crash_the_command_decoder(payload: bytes) -> None:
    decoded = decode_board_command(payload)
    assert decoded is None or isinstance(decoded, BoardCommand)


def _link(**changes: Any) -> list[Any]:
    return [1, 0, PERFECT._replace(**changes)]


@pytest.mark.parametrize(
    "fields",
    [
        1,
        "abc",
        {},
        [],
        [2],
        [2, nan],
        [2, inf],
        [2, 3.3],
        [2, 0.1, 0.1],
        [2, "0.1"],
        [2.5, 0.1],
        [True, 0, PERFECT],
        [3, 0.1],
        [None, 0.1],
        [[2], 0.1],
        [1, 0, 0.1],
        [1, 0, [*PERFECT, 0.0]],
        [1, 0, PERFECT[:-1]],
        [1, ANY - 1, PERFECT],
        [1, 0.5, PERFECT],
        [1, 0, *PERFECT],
        _link(loss=nan),
        _link(loss=-0.1),
        _link(loss=1.1),
        _link(cut=0.5),
        _link(delay_ticks=32.0),  # The mask of consumed frames would overflow.
        _link(delay_ticks=1e9),
        _link(jitter_ticks=0.5),
        _link(jitter_ticks=inf),
        _link(loss=True),
    ],
    ids=str,
)
def test_invalid_board_command_decodes_to_none(fields: Any) -> None:
    assert decode_board_command(msgpack.packb(fields)) is None


@pytest.mark.parametrize(
    "payload",
    [
        b"\xc1",
        b"\x91" * 100,
        b"\xdd\xff\xff\xff\xff",
        encode_board_command(ReferenceOrder(0.1))[:-1],
        encode_board_command(ReferenceOrder(0.1)) + b"\x01",
    ],
    ids=bytes.hex,
)
def test_malformed_msgpack_decodes_to_none(payload: bytes) -> None:
    assert decode_board_command(payload) is None


def test_an_observation_with_the_longest_command_fits_a_frame() -> None:
    command = encode_board_command(LinkOrder(1999, PERFECT))
    longest = 2**64 - 1
    readings = Readings(*(1e-300,) * len(Readings._fields))
    observation = Observation(
        longest, longest, longest, readings, command, (Neighbour(INCARNATION_MAX, TICK_MAX, 1),) * 2
    )
    payload = encode(observation)
    assert len(payload) <= FRAME_BYTES_MAX
    assert decode(Observation, payload) == observation
    ordinary = observation._replace(neighbours=(Neighbour(1, NO_TICK, 1),) * 2)
    assert len(encode(ordinary)) < len(payload)


def test_link_command_applies_to_the_listed_links_or_to_all() -> None:
    assert applies_to(LinkRepair(()), 0, 1)
    assert applies_to(LinkChange(((0, 1),), {"cut": 1.0}), 0, 1)
    assert not applies_to(LinkChange(((0, 1),), {"cut": 1.0}), 1, 0)
