"""MQTT through a mosquitto broker: quality of service 0, a topic for each directed pair."""

import select
import socket
import time
from collections import deque
from typing import Any

from paho.mqtt.client import Client, MQTTMessage
from paho.mqtt.enums import CallbackAPIVersion

from tests.bench.job import POLL_INTERVAL_S, JobSetup, partners


class Mqtt:
    """A single-threaded client that reads messages until the requested frame has arrived."""

    def __init__(self, setup: JobSetup, role: int) -> None:
        others = partners(role, setup.boards)
        self._received: dict[str, deque[bytes]] = {f"{other}/{role}": deque() for other in others}
        self._from = {other: self._received[f"{other}/{role}"] for other in others}
        self._topics = {other: f"{role}/{other}" for other in others}
        self._subscribed = 0
        client = self._client = Client(CallbackAPIVersion.VERSION2, client_id=str(role))
        client.on_message = self._on_message
        client.on_subscribe = self._on_subscribe
        while True:
            try:
                client.connect("127.0.0.1", setup.port, keepalive=600)
            except ConnectionRefusedError:
                time.sleep(POLL_INTERVAL_S)
            else:
                break
        link = client.socket()
        assert link is not None
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._link = link
        while not client.is_connected():
            self._read()
        for topic in self._received:
            client.subscribe(topic)
        while self._subscribed < len(self._received):
            self._read()

    def put(self, receiver: int, frame: bytes) -> None:
        """Publish a frame."""
        self._client.publish(self._topics[receiver], frame)

    def get(self, sender: int) -> bytes:
        """Wait for a frame."""
        received = self._from[sender]
        while not received:
            self._read()
        return received.popleft()

    def close(self) -> None:
        """Disconnect from the broker."""
        self._client.disconnect()

    def _read(self) -> None:
        select.select([self._link], [], [], 1.0)
        self._client.loop_read()
        if self._client.want_write():
            self._client.loop_write()

    def _on_message(self, _client: Client, _user: Any, message: MQTTMessage) -> None:
        self._received[message.topic].append(message.payload)

    def _on_subscribe(self, *_args: Any) -> None:
        self._subscribed += 1


open_endpoint = Mqtt
