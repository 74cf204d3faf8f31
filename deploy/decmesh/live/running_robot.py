"""A running robot as the page sees it: asked for its status again and again, the newest counts.

Rule 1: it costs the robot next to nothing. A page is never what the plant waits for, and the time
        that an answer takes is a small share of the time until the next question.
Rule 2: what nobody has fetched in time is replaced by what is newer, so a page that hangs changes
        nothing, for nobody.
"""

import time
from collections import deque
from math import degrees
from threading import Condition, Thread
from types import TracebackType
from typing import Any, Self

from decmesh.launch.control_client import ControlClient, LiveError
from decmesh.live.curves import Point, curves, drawn
from decmesh.live.view import (
    EVENT,
    TROUBLE,
    BoardView,
    Curves,
    EventView,
    FootView,
    LinkView,
    RobotView,
    RoundView,
    SegmentView,
    foot_view,
)
from decmesh.recording.event_text import EventFormatter, Trouble, faults_in_words
from plant_server.body.foot_state import FootState
from protocol.robot.events import Admission, event_of
from protocol.robot.hardware import FootSpec

ASK_EVERY_S, ASK_UNWATCHED_EVERY_S = 1 / 30, 0.5
WATCHED_FOR_S = 3.0
"""So long after its last request a page may still be there."""
SHARE_MAX = 0.1
"""Of its time, that is spent on asking."""
LAST_ANSWER_WITHIN_S = 1.0
"""So long it waits for an answer that is under way when nobody wants to know it."""
POINTS_KEPT = 30 * 120


class RunningRobot:
    """Follows one robot by a thread of its own, until its plant is gone.

    A context: on leaving it, nobody asks any more, and the connection can be closed.
    """

    def __init__(self, terminal: ControlClient) -> None:
        self.terminal = terminal
        self.over = False
        """The plant is gone, or nobody wants to know."""
        self.status = terminal.status()
        self.wording = EventFormatter(
            [board["joint"] for board in self.status["boards"]],
            self.status["segments"],
            self.status["tick_s"],
        )
        self.curves = curves_of(self.status)
        self._news = Condition()
        self._points: deque[Point] = deque(maxlen=POINTS_KEPT)
        self._events: list[EventView] = []
        self._events_seen = 0
        """How many the plant had recorded when it was asked for them last."""
        self._number = 0
        """How many points there have been."""
        self._watched_s = 0.0
        self._take(self.status)
        self._thread = Thread(target=self._follow, name="status", daemon=True)
        self._thread.start()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        self._end()
        self._thread.join(LAST_ANSWER_WITHIN_S)

    def _end(self) -> None:
        with self._news:
            self.over = True
            self._news.notify_all()

    def news(self, after: int, events_after: int, patience_s: float) -> dict[str, Any]:
        """What has come after so many points and events; waits until there is something."""
        with self._news:
            self._watched_s = time.monotonic()
            self._news.wait_for(lambda: self._number > after or self.over, patience_s)
            new = min(max(self._number - after, 0), len(self._points))
            return {
                "over": self.over,
                "number": self._number,
                "robots": [view_of(self.status, self.wording.tick_s)],
                "points": list(self._points)[len(self._points) - new :],
                "events": self._events[events_after:],
            }

    def _follow(self) -> None:
        while not self.over:
            began_s = time.monotonic()
            try:
                status = self.terminal.status()
                events = self._newest_events(status)
            except LiveError:
                self._end()
                return
            with self._news:
                self._events += events
                self._take(status)
                self._news.notify_all()
            now_s = time.monotonic()
            watched = now_s - self._watched_s < WATCHED_FOR_S
            every_s = ASK_EVERY_S if watched else ASK_UNWATCHED_EVERY_S
            pause_s = max(every_s - (now_s - began_s), (now_s - began_s) / SHARE_MAX)
            with self._news:
                self._news.wait_for(lambda: self.over, pause_s)

    def _newest_events(self, status: dict[str, Any]) -> list[EventView]:
        """Events that have come since; a line for those that came too fast to be seen.

        That boards were there from the start is no news.
        """
        if status["events"] == self._events_seen:
            return []
        told = self.terminal.newest_events()
        new, self._events_seen = told["recorded"] - self._events_seen, told["recorded"]
        newest = [(tick, event_of(values, strict=False)) for tick, values in told["newest"][-new:]]
        found = [
            EventView(tick, self.wording.event(event), kind)
            for tick, event in newest
            if tick >= 0 or not isinstance(event, Admission)
            for kind in [TROUBLE if isinstance(event, Trouble) else EVENT]
        ]
        if new > len(newest):
            found.insert(0, EventView(newest[0][0], f"{new - len(newest)} more events"))
        return found

    def _take(self, status: dict[str, Any]) -> None:
        before, self.status = self.status, status
        if status["tick"] != before["tick"] or self._number == 0:
            self._points.append(point_of(status, before))
            self._number += 1


def curves_of(status: dict[str, Any]) -> list[Curves]:
    """What is plotted of a robot over time."""
    return curves(
        status["segments"],
        [board["joint"] for board in status["boards"]],
        [(link["from"], link["to"]) for link in _links(status)],
        in_realtime="realtime" in status,
        with_bus="bus" in status,
    )


def _links(status: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the links in the order of a recording, so that playback keeps their colours."""
    index = {board["joint"]: i for i, board in enumerate(status["boards"])}
    return sorted(status["links"], key=lambda link: (index[link["from"]], index[link["to"]]))


def point_of(status: dict[str, Any], before: dict[str, Any]) -> Point:
    """The time, and the values of all curves at it."""
    boards = [status["boards"][place] for place in drawn(len(status["boards"]))]
    return [
        status["tick"] * status["tick_s"],
        *[degrees(status["orientations_rad"][place]) for place in drawn(len(status["segments"]))],
        *[_error_deg(board) for board in boards],
        *[board.get("torque_nm") for board in boards],
        *(_missed(status, before) if "realtime" in status else _lost(status, before)),
        *([_bus_load(status["bus"], before["bus"])] if "bus" in status else []),
    ]


def _bus_load(now: dict[str, Any], before: dict[str, Any]) -> float | None:
    """Return the mean load since the previous status, in percent."""
    elapsed_s = now["elapsed_s"] - before["elapsed_s"]
    return 100.0 * (now["busy_s"] - before["busy_s"]) / elapsed_s if elapsed_s > 0.0 else None


def _error_deg(board: dict[str, Any]) -> float | None:
    """What the election compares: how far the controlled variable is from its reference."""
    if "controlled_rad" not in board:
        return None
    return abs(degrees(board["controlled_rad"] - board["reference_rad"]))


def _lost(status: dict[str, Any], before: dict[str, Any]) -> list[float | None]:
    """Return each link's loss since the previous status in percent; None if a board is absent."""
    now, then = (
        {board["joint"]: board.get("answered_tick") for board in one["boards"]}
        for one in (status, before)
    )
    found: list[float | None] = []
    links, earlier = _links(status), _links(before)
    for place in drawn(len(links)):
        link = links[place]
        last, first = now[link["to"]], then[link["to"]]
        sending = now[link["from"]] is not None and then[link["from"]] is not None
        if not sending or last is None or first is None or last <= first:
            found.append(None)
            continue
        heard = link["heard"] - earlier[place]["heard"]
        found.append(100.0 * min(max(1.0 - heard / (last - first), 0.0), 1.0))
    return found


def _missed(status: dict[str, Any], before: dict[str, Any]) -> list[float | None]:
    """Of the deadlines that each board had since the status before, the share that it missed."""
    found: list[float | None] = []
    for place in drawn(len(status["boards"])):
        now, then = status["realtime"][place], before["realtime"][place]
        periods = now["periods"] - then["periods"]
        missed = now["missed"] - then["missed"]
        found.append(100.0 * missed / periods if periods > 0 else None)
    return found


def view_of(status: dict[str, Any], tick_s: float) -> RobotView:
    """A robot as its plant sees it."""
    notes = [*status["to_do"]]
    if status["waits_for"] and status["late"]:
        notes.append(f"tick {status['tick']} is waiting for {', '.join(status['late'])}")
    if not status.get("begun", True) and status["missing"]:
        notes.append(f"not started; waiting for {', '.join(status['missing'])}")
    return RobotView(
        tick=status["tick"],
        time_s=status["tick"] * tick_s,
        segments=[
            SegmentView(name, *ends)
            for name, ends in zip(status["segments"], status["segments_m"], strict=True)
        ],
        com_m=status["com_m"],
        tilt_deg=degrees(status.get("support", {}).get("tilt_rad", 0.0)),
        boards=[_board(status, board) for board in status["boards"]],
        links=[_link(link, tick_s) for link in status["links"]],
        notes=notes,
        held=status["held"],
        pace=status["pace"],
        foot=_foot(status),
    )


def _foot(status: dict[str, Any]) -> FootView | None:
    foot = status.get("foot")
    if foot is None:
        return None
    return foot_view(
        FootSpec(foot["ahead_m"], foot["behind_m"]),
        FootState._make(foot[name] for name in FootState._fields),
        status.get("support", {}).get("translation_m", 0.0),
    )


def _board(status: dict[str, Any], board: dict[str, Any]) -> BoardView:
    joint, election = board["joint"], board["election"]
    notes = [
        f"{broken['sensor']} {broken['fault']}"
        for broken in status["sensor_faults"]
        if broken["joint"] == joint
    ]
    if board["fault"]:
        notes.append(f"fault {board['fault']['code']}: {board['fault']['name']}")
    if board.get("socket"):
        notes.append("empty socket" if board["module"] is None else f"module {board['module']}")
    if board["plugging"] and not board.get("incarnation"):
        notes.append("plug pending")
    if board["plug_failure"]:
        notes.append(f"could not be plugged in: {board['plug_failure']}")
    return BoardView(
        joint=joint,
        state=board["state"],
        enabled=board["enabled"],
        torque_nm=board.get("torque_nm"),
        controlled_deg=degrees(board["controlled_rad"]) if "controlled_rad" in board else None,
        reference_deg=degrees(board["reference_rad"]),
        epoch=election and election["epoch"],
        rounds=[
            RoundView(number, candidate, degrees(error_rad))
            for number, error_rad, candidate in (election["rounds"] if election else ())
        ],
        notes=notes,
    )


def _link(link: dict[str, Any], tick_s: float) -> LinkView:
    faults = link["faults"]
    words = faults_in_words(faults, tick_s) if faults else ""
    if link["one_way"] and not words:
        words = "no frames received"
    look = "cut" if faults.get("cut") else "lossy" if words else "flowing"
    return LinkView(link["from"], link["to"], look, words)
