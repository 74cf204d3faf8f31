"""Upgrade of MCAP format 1, message by message.

Nothing is simulated, so every stored value survives even if a bug fix has changed the firmware
since. Fields that format 1 did not have are omitted unless they follow from the stored ones.
"""

import json
from collections import Counter
from collections.abc import Callable, Iterator
from typing import Any

import msgspec

from decmesh.upgrade import wire1
from decmesh.upgrade.origin import RECORDED_WIRE
from plant_server.spool.spool import recorded_scenario
from protocol.robot.events import MidwayDeparture, event_of
from protocol.robot.named_events import fields_with_names
from protocol.robot.scenario import Scenario
from protocol.wire.fields import fields
from protocol.wire.frames import NO_TICK, VERSION, LinkFrame

OLD_FORMAT = "1"
NEW_METADATA = {"format": "4", "wire": str(VERSION)}
Body = dict[str, Any]
Converted = Iterator[tuple[str, Body]]
"""Topics and messages in the current format."""
_LINK_TYPES = {field.name: field.type for field in fields(LinkFrame)}
_LINK_COMMAND = 1


class MessageUpgrade:
    """Converts the messages of one file. They must be passed in file order."""

    scenario: Scenario
    """Set by the first message."""

    def __init__(self) -> None:
        self._corrupt: Counter[tuple[str, str]] = Counter()
        self._converters: dict[str, Callable[[str, Body], Converted]] = {
            "decmesh.Scenario": self._scenario,
            "decmesh.Facts": _facts,
            "decmesh.PlantTick": self._with_joint_names,
            "decmesh.Timing": self._with_joint_names,
            "decmesh.Observation": _observation,
            "decmesh.Torque": _torque,
            "decmesh.LinkFrame": self._link,
            "decmesh.Epoch": _epoch,
            "decmesh.Event": self._event,
            "decmesh.BoardTiming": self._board_timing,
            "decmesh.Turn": _turn,
            "decmesh.LastWord": _forwarded_frame,
            "decmesh.Outcome": self._outcome,
        }

    def convert(self, schema: str, topic: str, data: bytes) -> Iterator[tuple[str, bytes]]:
        """Yield the topics and messages that replace one message."""
        if schema not in self._converters:
            yield topic, data
            return
        for new_topic, body in self._converters[schema](topic, msgspec.json.decode(data)):
            yield new_topic, msgspec.json.encode(body)

    def _scenario(self, topic: str, body: Body) -> Converted:
        self.scenario = recorded_scenario(body["resolved"].encode())
        yield topic, {**body, "resolved": json.loads(body["resolved"])}

    def _with_joint_names(self, topic: str, body: Body) -> Converted:
        for name in body.keys() & {"angles_rad", "rates_rad_s", "torques_nm", "answered_ns"}:
            body[name] = dict(zip(self.scenario.joints, body[name], strict=True))
        yield topic, body

    def _link(self, topic: str, body: Body) -> Converted:
        _, sender, _, receiver = topic.split("/")
        self._corrupt[sender, receiver] += body["fate"] == "corrupt"
        size = 0
        if "echo_tick" in body:
            sent = {**body, "heard_tick": body["echo_tick"]}
            values = [_LINK_TYPES[name](sent[name]) for name in wire1.LINK_FIELDS]
            size = len(wire1.pack(LinkFrame, values))
        yield topic, {**body, "frame_bytes": size}

    def _event(self, topic: str, body: Body) -> Converted:
        event, joints = event_of(json.loads(body.pop("event"))), self.scenario.joints
        yield topic, body | fields_with_names(event, self.scenario)
        if isinstance(event, MidwayDeparture) and self.scenario.realtime is None:
            # Format 1 has no message for the frames of a tick that the sender did not complete.
            void = {"tick": body["tick"], "fate": "void", "heard_tick": NO_TICK, "frame_bytes": 0}
            for neighbour in self.scenario.adjacency[event.board]:
                yield f"/{joints[event.board]}/link/{joints[neighbour]}", void

    def _board_timing(self, topic: str, body: Body) -> Converted:
        board = self.scenario.joints.index(topic.split("/")[1])
        for entry in body["ticks"]:
            arrivals = entry.pop("first_arrived_us"), entry.pop("second_arrived_us")
            entry["arrived_us"] = arrivals[: len(self.scenario.adjacency[board])]
        yield topic, body

    def _outcome(self, topic: str, body: Body) -> Converted:
        by_link = [
            {"sender": sender, "receiver": receiver, "reason": "corrupt", "frames": frames}
            for (sender, receiver), frames in self._corrupt.items()
            if frames
        ]
        yield "/refused", {"by_link": by_link, "by_network": body.pop("refused_by_network")}
        yield from self._with_joint_names(topic, body)


def _facts(topic: str, body: Body) -> Converted:
    yield topic, {**body, "all": {**json.loads(body["all"]), RECORDED_WIRE: wire1.OLD_VERSION}}


def _observation(topic: str, body: Body) -> Converted:
    if body["command_hex"]:
        kind, sender, *values = msgspec.msgpack.decode(bytes.fromhex(body["command_hex"]))
        command = (kind, sender, values) if kind == _LINK_COMMAND else (kind, *values)
        body["command_hex"] = msgspec.msgpack.encode(command).hex()
    yield topic, body


def _torque(topic: str, body: Body) -> Converted:
    body.pop("frame_hex", None)  # Another encoding of the same values.
    yield topic, body


def _epoch(topic: str, body: Body) -> Converted:
    for name in ("w_rad", "y"):
        body[name] = dict(zip(body["members"], body[name], strict=True))
    yield topic, body


def _turn(topic: str, body: Body) -> Converted:
    """Give each iteration its own frame: a full wire-1 trace does not fit a current frame."""
    body.pop("frame_hex", None)
    yield topic, {**body, "follow": 0}


def _forwarded_frame(topic: str, body: Body) -> Converted:
    (frame,) = wire1.upgrade_trace(bytes.fromhex(body["frame_hex"]))
    yield topic.removesuffix("last_word") + "heard", {**body, "frame_hex": frame.hex()}
