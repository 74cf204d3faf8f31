"""The read-only part of the Foxglove WebSocket protocol, behind a token in the URL.

Specification: https://github.com/foxglove/ws-protocol/blob/main/docs/spec.md. Foxglove's SDK
accepts any client that reaches its port, so it is not used.

1. A handshake without the token is rejected before any message. The origin is not checked, because
   viewers also run as web pages.
2. Publishing never waits for a viewer. A slow viewer loses its oldest messages.
3. One thread runs an event loop, and only that thread changes the viewers.
"""

import asyncio
import json
import logging
import os
import socket
import struct
import threading
import time
from collections import deque
from contextlib import suppress
from http import HTTPStatus
from typing import Annotated, Self

import msgspec
from websockets.asyncio.server import ServerConnection, serve
from websockets.exceptions import ConnectionClosed
from websockets.http11 import Request, Response
from websockets.typing import Subprotocol

from decmesh.failure import FailedError
from decmesh.live.access_token import AccessToken
from decmesh.live.server import LOOPBACK
from decmesh.recording.mcap.viewer_schema import CHANNELS
from protocol.process.exit_codes import ExitCode

SUBPROTOCOLS = Subprotocol("foxglove.sdk.v1"), Subprotocol("foxglove.websocket.v1")
"""Two names for the same messages. Some viewers offer only one of them."""
MESSAGE_DATA, TIME = 1, 2
"""The opcodes of binary messages."""
ERROR_LEVEL = 2
BACKLOG_MAX = 1024
"""The number of messages that may wait for one viewer."""
REQUEST_BYTES_MAX = 65_536
CLOSE_TIMEOUT_S = 1.0
TOPICS = dict(enumerate(CHANNELS, start=1))
"""The topics by channel ID."""

LOGGER = logging.getLogger(__name__)
# Anything can connect to the port; that must not print tracebacks in the user's terminal.
LOGGER.addFilter(lambda record: record.msg != "opening handshake failed")


class Subscription(msgspec.Struct, rename="camel"):
    """A channel, and the ID with which the viewer wants its messages."""

    id: Annotated[int, msgspec.Meta(ge=0, lt=2**32)]
    channel_id: int


class Subscribe(msgspec.Struct, tag_field="op", tag="subscribe"):
    """A request to start subscriptions."""

    subscriptions: list[Subscription]


class Unsubscribe(msgspec.Struct, tag_field="op", tag="unsubscribe", rename="camel"):
    """A request to end subscriptions."""

    subscription_ids: list[int]


REQUESTS: msgspec.json.Decoder[Subscribe | Unsubscribe] = msgspec.json.Decoder(
    Subscribe | Unsubscribe
)


class Viewer:
    """The subscriptions and the unsent messages of one client."""

    def __init__(self, connection: ServerConnection) -> None:
        self.connection = connection
        self.subscriptions: dict[str, int] = {}
        """The subscription IDs by topic."""
        self._backlog: deque[bytes] = deque(maxlen=BACKLOG_MAX)
        self._has_backlog, self.is_served = asyncio.Event(), asyncio.Event()
        """`is_served` is set while nothing waits to be sent."""
        self.is_served.set()

    def enqueue(self, message: bytes) -> None:
        """Add a message to the backlog. If that is full, its oldest message is dropped."""
        self._backlog.append(message)
        self._has_backlog.set()
        self.is_served.clear()

    async def send_backlog(self) -> None:
        """Send messages as fast as the client accepts them, until the connection closes."""
        with suppress(ConnectionClosed):
            while await self._has_backlog.wait():
                while self._backlog:
                    await self.connection.send(self._backlog.popleft())
                self._has_backlog.clear()
                self.is_served.set()

    async def receive_requests(self) -> None:
        """Apply the client's requests, and answer invalid ones with an error status."""
        async for text in self.connection:
            try:
                request = REQUESTS.decode(text)
            except (msgspec.DecodeError, RecursionError, UnicodeDecodeError) as error:
                await self._send_error(f"expected subscribe or unsubscribe: {error}")
                continue
            if isinstance(request, Subscribe):
                for subscription in request.subscriptions:
                    await self._subscribe(subscription)
            else:
                self.subscriptions = {
                    topic: number
                    for topic, number in self.subscriptions.items()
                    if number not in request.subscription_ids
                }

    async def _subscribe(self, subscription: Subscription) -> None:
        topic = TOPICS.get(subscription.channel_id)
        if topic is None:
            await self._send_error(f"channel {subscription.channel_id} is not advertised")
        elif topic in self.subscriptions or subscription.id in self.subscriptions.values():
            await self._send_error(f"{topic} or ID {subscription.id} is in use; unsubscribe first")
        else:
            self.subscriptions[topic] = subscription.id

    async def _send_error(self, message: str) -> None:
        await self.connection.send(_json(op="status", level=ERROR_LEVEL, message=message))


class FoxgloveSocket:
    """A server of the viewer channels. It serves while it is used as a context manager."""

    def __init__(self, name: str, port: int) -> None:
        """Bind the server. Port 0 selects a free port. Raises `FailedError`."""
        try:
            self._listener = socket.create_server((LOOPBACK, port))
        except OSError as error:
            reason = os.strerror(error.errno or 0)
            message = f"cannot serve Foxglove on port {port}: {reason}; choose another --port"
            raise FailedError(ExitCode.NO_NETWORK, message) from error
        self._token = AccessToken()
        self.address = f"ws://{LOOPBACK}:{self._listener.getsockname()[1]}/{self._token.text}"
        """The URL to open in a viewer."""
        self._greeting = _greeting(name)
        self._viewers: frozenset[Viewer] = frozenset()
        """Replaced and never modified, so that the publishing thread can read it."""
        self._loop, self._stopping = asyncio.new_event_loop(), asyncio.Event()
        self._thread = threading.Thread(target=self._run, name="foxglove", daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_error: object) -> None:
        self._loop.call_soon_threadsafe(self._stopping.set)
        self._thread.join()

    @property
    def has_subscribers(self) -> bool:
        """Whether any viewer subscribes to a channel."""
        return any(viewer.subscriptions for viewer in self._viewers)

    def is_subscribed(self, topic: str) -> bool:
        """Return whether any viewer subscribes to `topic`."""
        return any(topic in viewer.subscriptions for viewer in self._viewers)

    def publish(self, topic: str, message: object, time_ns: int) -> None:
        """Send a message as JSON to the subscribers of `topic`."""
        payload = msgspec.json.encode(message)
        self._loop.call_soon_threadsafe(self._enqueue_message, topic, payload, time_ns)

    def publish_time(self, time_ns: int) -> None:
        """Set the clock of every viewer."""
        self._loop.call_soon_threadsafe(self._enqueue_time, time_ns)

    def _enqueue_message(self, topic: str, payload: bytes, time_ns: int) -> None:
        for viewer in self._viewers:
            if (number := viewer.subscriptions.get(topic)) is not None:
                viewer.enqueue(struct.pack("<BIQ", MESSAGE_DATA, number, time_ns) + payload)

    def _enqueue_time(self, time_ns: int) -> None:
        for viewer in self._viewers:
            viewer.enqueue(struct.pack("<BQ", TIME, time_ns))

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(self._serve())

    async def _serve(self) -> None:
        server = await serve(
            self._serve_viewer,
            sock=self._listener,
            subprotocols=SUBPROTOCOLS,
            process_request=self._check_token,
            compression=None,
            ping_interval=None,  # A suspended viewer stays connected.
            max_size=REQUEST_BYTES_MAX,
            server_header=None,
            logger=LOGGER,
        )
        await self._stopping.wait()
        with suppress(TimeoutError):  # The last messages tell why the run has ended.
            served = (viewer.is_served.wait() for viewer in self._viewers)
            await asyncio.wait_for(asyncio.gather(*served), CLOSE_TIMEOUT_S)
        server.close()
        with suppress(TimeoutError):
            await asyncio.wait_for(server.wait_closed(), CLOSE_TIMEOUT_S)
        # A viewer that has stopped reading never completes the closing handshake.
        for viewer in self._viewers:
            viewer.connection.transport.abort()

    def _check_token(self, connection: ServerConnection, request: Request) -> Response | None:
        if self._token.resource(request.path.partition("?")[0] + "/") is None:
            return connection.respond(HTTPStatus.NOT_FOUND, "Not found.")
        return None

    async def _serve_viewer(self, connection: ServerConnection) -> None:
        with suppress(ConnectionClosed):
            for message in self._greeting:
                await connection.send(message)
            viewer = Viewer(connection)
            self._viewers |= {viewer}
            sender = asyncio.create_task(viewer.send_backlog())
            try:
                await viewer.receive_requests()
            finally:
                self._viewers -= {viewer}
                sender.cancel()


def _greeting(name: str) -> tuple[str, str]:
    """Return the messages that open every connection."""
    channels = [
        {
            "id": number,
            "topic": topic,
            "encoding": "json",
            "schemaName": CHANNELS[topic].name,
            "schemaEncoding": "jsonschema",
            "schema": _json(**CHANNELS[topic].schema(())),
        }
        for number, topic in TOPICS.items()
    ]
    # A viewer that reconnects discards its data if the session ID has changed.
    info = _json(op="serverInfo", name=name, capabilities=["time"], sessionId=str(time.time_ns()))
    return info, _json(op="advertise", channels=channels)


def _json(**fields: object) -> str:
    return json.dumps(fields)
