"""The Foxglove server, against a client written from RFC 6455 and the protocol's specification.

The client shares neither code nor a WebSocket library with the server.
"""

import json
import socket
import sys
from contextlib import ExitStack
from urllib.parse import urlsplit

import pytest

from decmesh.failure import FailedError
from decmesh.live.foxglove_server import FoxgloveServer
from decmesh.live.foxglove_socket import FoxgloveSocket
from tests.decmesh.recording.mcap.test_viewers import FOR_VIEWERS

TEXT, BINARY, CLOSE = 1, 2, 8


class Client:
    def __init__(self, stack, address, path=None, subprotocol="foxglove.sdk.v1"):
        url = urlsplit(address)
        self.socket = stack.enter_context(socket.create_connection((url.hostname, url.port), 60))
        self.stream = stack.enter_context(self.socket.makefile("rb"))
        self.socket.sendall(
            f"GET {path or url.path} HTTP/1.1\r\nHost: {url.netloc}\r\nUpgrade: websocket\r\n"
            "Connection: Upgrade\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
            f"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Protocol: {subprotocol}\r\n"
            "Origin: https://viewer.example\r\n\r\n".encode()
        )
        self.status = int(self.stream.readline().split()[1])
        self.headers = []
        while line := self.stream.readline().strip():
            self.headers.append(line.decode())
        if self.status == 101:
            self.info = self.receive_json()
            self.channels = {each["topic"]: each for each in self.receive_json()["channels"]}

    def receive(self, opcode=BINARY):
        first, length = self.stream.read(2)
        assert first == 0x80 | opcode
        if length >= 126:
            length = int.from_bytes(self.stream.read(2 if length == 126 else 8))
        return self.stream.read(length)

    def receive_json(self):
        return json.loads(self.receive(TEXT))

    def receive_data(self):
        """Return the subscription ID, the time and the message."""
        data = self.receive()
        assert data[0] == 1
        number, time_ns = (int.from_bytes(field, "little") for field in (data[1:5], data[5:13]))
        return number, time_ns, json.loads(data[13:])

    def send(self, request):
        data = json.dumps(request).encode()
        assert len(data) < 126
        self.socket.sendall(bytes([0x80 | TEXT, 0x80 | len(data), 0, 0, 0, 0]) + data)

    def synchronise(self):
        """Wait for earlier requests. The protocol acknowledges none, but answers invalid ones."""
        self.send({"op": "unknown"})
        assert "unknown" in self.receive_json()["message"]

    def subscribe(self, number, topic):
        self.send(subscription(number, self.channels[topic]["id"]))
        self.synchronise()


def subscription(number, channel):
    return {"op": "subscribe", "subscriptions": [{"id": number, "channelId": channel}]}


@pytest.fixture
def server():
    with FoxgloveSocket("robot", 0) as server:
        yield server


@pytest.fixture
def stack():
    """The clients' sockets, which close before the server."""
    with ExitStack() as stack:
        yield stack


@pytest.mark.parametrize(
    "path", ["/", "//", "/wrong", "/{short}", "/{token}x", "/x/{token}", "/?{token}", "/{other}"]
)
def test_a_client_without_the_token_gets_nothing(server, stack, path, caplog):
    with FoxgloveSocket("other", 0) as second:
        token, other = (urlsplit(each.address).path[1:] for each in (server, second))
    client = Client(stack, server.address, path.format(token=token, short=token[:-1], other=other))
    assert (client.status, client.stream.read()) == (404, b"Not found.")
    assert not [record for record in caplog.records if record.exc_info]


@pytest.mark.parametrize("ending", ["", "/"])
@pytest.mark.parametrize("subprotocol", ["foxglove.sdk.v1", "foxglove.websocket.v1"])
def test_the_printed_address_advertises_the_channels(server, stack, subprotocol, ending):
    client = Client(stack, server.address + ending, subprotocol=subprotocol)
    assert f"Sec-WebSocket-Protocol: {subprotocol}" in client.headers
    assert client.info.pop("sessionId")
    assert client.info == {"op": "serverInfo", "name": "robot", "capabilities": ["time"]}
    assert {topic: each["schemaName"] for topic, each in client.channels.items()} == FOR_VIEWERS
    for channel in client.channels.values():
        assert (channel["encoding"], channel["schemaEncoding"]) == ("json", "jsonschema")
        assert json.loads(channel["schema"])["title"] == channel["schemaName"]


def test_a_viewer_receives_the_time_and_its_subscriptions(server, stack):
    client = Client(stack, server.address)
    assert not server.has_subscribers
    client.subscribe(0, "/log")
    assert server.has_subscribers
    server.publish("/tf", {}, 1)
    server.publish("/log", {"message": "é"}, 2**40)
    assert client.receive_data() == (0, 2**40, {"message": "é"})
    client.send({"op": "unsubscribe", "subscriptionIds": [0]})
    client.synchronise()
    assert not server.has_subscribers
    server.publish("/log", {}, 3)
    server.publish_time(258)
    assert client.receive() == bytes([2, 2, 1, 0, 0, 0, 0, 0, 0])


def test_an_invalid_request_gets_an_error_and_changes_nothing(server, stack):
    client = Client(stack, server.address)
    client.subscribe(7, "/log")
    log, scene = (client.channels[topic]["id"] for topic in ("/log", "/scene"))
    pairs = (7, scene), (8, log), (8, 99), (-1, scene), (2**32, scene)
    for request in ([], {"op": "subscribe"}, *(subscription(*pair) for pair in pairs)):
        client.send(request)
        assert client.receive_json()["level"] == 2
    server.publish("/scene", {}, 1)
    server.publish("/log", {}, 2)
    assert client.receive_data() == (7, 2, {})


@pytest.mark.slow
def test_a_stalled_viewer_loses_old_messages_and_delays_no_other(server, stack):
    stalled, reading = Client(stack, server.address), Client(stack, server.address)
    for client in stalled, reading:
        client.subscribe(1, "/log")
    count = 4000  # 64 MB, far more than the backlog and the socket buffers hold.
    for number in range(count):
        server.publish("/log", "x" * 16_000, number)
        assert reading.receive_data()[1] == number
    times = [stalled.receive_data()[1]]
    while times[-1] < count - 1:
        times.append(stalled.receive_data()[1])
    assert times[-1024:] == list(range(count - 1024, count))
    assert times[-1025] < count - 1025


@pytest.mark.slow
def test_closing_sends_the_last_message_and_survives_a_stalled_viewer():
    with ExitStack() as stack:
        with FoxgloveSocket("robot", 0) as server:
            stalled, reading = Client(stack, server.address), Client(stack, server.address)
            stalled.subscribe(1, "/scene")
            reading.subscribe(1, "/log")
            for number in range(200):
                server.publish("/scene", "x" * 100_000, number)
            server.publish("/log", "last", 200)
        assert reading.receive_data() == (1, 200, "last")
        assert reading.receive(CLOSE) == (1001).to_bytes(2)


def test_a_port_in_use_is_rejected(server):
    with pytest.raises(FailedError, match="Address already in use; choose another --port"):
        FoxgloveServer("robot", urlsplit(server.address).port or 0)


def test_the_missing_library_is_named(monkeypatch):
    monkeypatch.delitem(sys.modules, "decmesh.live.foxglove_socket")
    monkeypatch.setitem(sys.modules, "websockets.asyncio.server", None)
    with pytest.raises(FailedError, match="--foxglove needs the websockets package"):
        FoxgloveServer("robot", 0)
