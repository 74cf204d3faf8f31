"""In realtime, traces wait in a bounded buffer per board."""

from types import BuiltinMethodType, SimpleNamespace
from unittest.mock import MagicMock, patch

from plant_server.process.network import PlantNetwork
from protocol.process.receive_queue import EVENTS_MAX
from protocol.wire import keys
from protocol.wire.wiring import Rig


def sample(number: int) -> SimpleNamespace:
    return SimpleNamespace(payload=SimpleNamespace(to_bytes=lambda: bytes([number])))


def test_a_flood_of_traces_displaces_only_its_own() -> None:
    session, joints, rig = MagicMock(), ["knee", "hip"], Rig("rig", "127.0.0.1", 7447, 2)
    with patch("zenoh.handlers.Callback", lambda function, **_: function):
        network = PlantNetwork(session, rig, joints, records=True, traces=True, realtime=True)
    callbacks = dict(call.args for call in session.declare_subscriber.call_args_list)
    knee, hip = (callbacks[keys.trace(rig.name, joint)] for joint in joints)
    assert isinstance(knee, BuiltinMethodType), "a Python callback costs more than the message"
    hip(sample(0))
    for number in range(200):
        knee(sample(number))
    taken = []
    for trace in network.traces():
        taken.append(trace)
        knee(sample(255))  # The flood continues.
    newest = [(0, bytes([number])) for number in range(200 - EVENTS_MAX, 200)]
    assert taken == [*newest, (1, b"\0")]
