"""A running robot for Foxglove and viewers like it, over their WebSocket.

Rule 1: it says what `run.mcap` says to viewers, on the same channels, at the page's rate.
Rule 2: whoever can reach the port may watch, for that protocol has no token; nobody can do anything
        to the robot there. So it is served on this machine alone, and only when asked for.
"""

import time
from typing import Any, Self

import msgspec

from decmesh.extras import missing_extra
from decmesh.failure import FailedError
from decmesh.live.running_robot import RunningRobot
from decmesh.live.server import LOOPBACK
from decmesh.live.view import STATES, TROUBLE
from decmesh.recording.mcap import topics, viewer_schema, viewers
from decmesh.recording.mcap.log_time import log_time_ns
from protocol.process.exit_codes import ExitCode

NOBODY_S, NEWS_WITHIN_S = 0.2, 1.0
"""How often it looks for viewers, and how long it waits for news of a robot that stands still."""


class FoxgloveServer:
    """Serves one robot until its run is over. A context: on leaving it, the port is free."""

    def __init__(self, name: str, port: int) -> None:
        """`port`: 0 is any that is free. Raises `FailedError`."""
        try:
            import foxglove  # noqa: PLC0415 - an extra: 19 MB that few need
            from foxglove.websocket import Capability  # noqa: PLC0415 - as above
        except ImportError as error:
            raise missing_extra("foxglove", "--foxglove") from error
        # Kept, for channels are served as long as somebody holds it.
        context = self._context = foxglove.Context()
        self._channels = {
            topic: foxglove.Channel(topic, schema=kind.schema(()), context=context)
            for topic, kind in viewer_schema.CHANNELS.items()
        }
        try:
            self._server = foxglove.start_server(
                name=name, host=LOOPBACK, port=port, capabilities=[Capability.Time], context=context
            )
        except RuntimeError as error:
            why = str(error).removeprefix("FoxgloveError: ")
            line = f"cannot serve Foxglove on port {port}: {why}; choose another --port"
            raise FailedError(ExitCode.NO_NETWORK, line) from error

    @property
    def address(self) -> str:
        """What to open in Foxglove."""
        return f"ws://{LOOPBACK}:{self._server.port}"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        self._server.stop()

    def show(self, robot: RunningRobot) -> None:
        """Tell whoever watches how the robot is, until it is over."""
        points = events = 0
        while not robot.over:
            if not any(channel.has_sinks() for channel in self._channels.values()):
                time.sleep(NOBODY_S)
                continue
            news = robot.news(points, events, NEWS_WITHIN_S)
            points, events = news["number"], events + len(news["events"])
            status = robot.status
            for event in news["events"]:
                at_ns = log_time_ns(event.tick, status["tick_s"])
                level = viewers.WARNING if event.kind == TROUBLE else viewers.INFORMATION
                self._say(topics.LOG, viewers.log(at_ns, level, event.words), at_ns)
            self._show(status)

    def _show(self, status: dict[str, Any]) -> None:
        boards = status["boards"]
        body = viewers.Skeleton(
            [board["joint"] for board in boards], status["segments"], status["parents"]
        )
        support = status.get("support", {"tilt_rad": 0.0, "translation_m": 0.0})
        base = support["tilt_rad"], support["translation_m"], 0.0
        if foot := status.get("foot"):
            base = foot["tilt_rad"], foot["forward_m"], foot["up_m"]
        now = viewers.Stance(
            log_time_ns(status["tick"], status["tick_s"]),
            status["angles_rad"],
            status["rates_rad_s"],
            status["torques_nm"],
            status["lengths_m"],
            *base,
        )
        looks = [(STATES.get(board["state"], 0), int(board["enabled"])) for board in boards]
        if now.can_be_drawn:
            self._server.broadcast_time(now.time_ns)
            self._say(topics.TRANSFORMS, viewers.transforms(body, now), now.time_ns)
            self._say(topics.JOINT_STATES, viewers.joint_states(body, now), now.time_ns)
        # Each time, for somebody may have begun to look just now.
        scene = viewers.scene(body, now.lengths_m, looks)
        self._say(topics.SCENE, viewers.at(now.time_ns, scene), now.time_ns)

    def _say(self, topic: str, message: Any, at_ns: int) -> None:
        self._channels[topic].log(msgspec.json.encode(message), log_time=at_ns)
