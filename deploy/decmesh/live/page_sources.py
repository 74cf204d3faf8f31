"""What the page can show: nothing yet, a running robot, or recordings beside each other."""

from collections.abc import Callable, Sequence
from threading import Event
from typing import Any

from decmesh.failure import FailedError
from decmesh.live.live_timeline import LiveTimeline, local_spool
from decmesh.live.recorded_run import RecordedRun
from decmesh.live.recorded_timeline import recorded_routes
from decmesh.live.running_robot import RunningRobot
from decmesh.live.server import Routes
from protocol.process.exit_codes import ExitCode

NEWS_WITHIN_S = 1.0
"""So long the page waits for news of a robot that stands still."""
STALE_ROUTES: Routes = dict.fromkeys(
    ("GET epochs", "GET epoch", "GET range", "GET figures"),
    lambda _request: {"refused": "this run is no longer shown"},
)
"""A timeline's request can arrive just after the exhibit has changed, which is no error."""


class NothingYet:
    """A run is to begin, or its recording is being written."""

    def __init__(self, words: str) -> None:
        self.words = words
        self.routes = STALE_ROUTES

    def about(self) -> Any:
        """What is waited for."""
        return {"kind": "nothing", "words": self.words}

    def now(self, _wanted: dict[str, int]) -> Any:
        """There is nothing to be seen."""
        return {"over": True}

    def obey(self, _words: str) -> str:
        """Refuse: there is no robot."""
        raise FailedError(ExitCode.REFUSED, "no robot is running")


class LiveSource:
    """A running robot, to which the page may do things."""

    def __init__(self, name: str, robot: RunningRobot, obey: Callable[[str], str]) -> None:
        self.name = name
        self.robot = robot
        self.obey = obey
        self.routes = {**STALE_ROUTES, **LiveTimeline(local_spool(robot.terminal.rig)).routes}
        self.seen = Event()
        """Whether a page has shown it."""

    def about(self) -> Any:
        """What does not change while it runs."""
        status = self.robot.status
        one = {"name": self.name, "tick_s": status["tick_s"], "curves": self.robot.curves}
        one["sockets"] = [board["joint"] for board in status["boards"] if board.get("socket")]
        one["trunk"] = status["segments"][status["trunk"]]
        return {"kind": "live", "realtime": "realtime" in status, "robots": [one]}

    def now(self, wanted: dict[str, int]) -> Any:
        """What is new to the page, which has so many points and events."""
        points, events = wanted.get("points", 0), wanted.get("events", 0)
        found = self.robot.news(points, events, NEWS_WITHIN_S)
        if points:  # It has drawn what it was given first.
            self.seen.set()
        return found


class RecordedSource:
    """Recordings beside each other, in step by their time."""

    def __init__(self, runs: Sequence[RecordedRun]) -> None:
        self.runs = runs
        self.routes: Routes = {**STALE_ROUTES, **recorded_routes(runs)}

    def about(self) -> Any:
        """All that there is to be plotted and to jump to."""
        return {
            "kind": "recorded",
            "robots": [
                {
                    "index": index,
                    "name": run.name,
                    "tick_s": run.run.tick_s,
                    "start_tick": run.run.start_tick,
                    "ticks": run.run.ticks,
                    "epoch_ticks": run.run.scenario.election.period_ticks,
                    "sockets": [run.run.joints[i] for i in sorted(run.run.scenario.sockets)],
                    "curves": run.curves,
                    "events": run.events(),
                }
                for index, run in enumerate(self.runs)
            ],
        }

    def now(self, wanted: dict[str, int]) -> Any:
        """Every run at the time of a tick of the first."""
        time_s = wanted.get("tick", 0) * self.runs[0].run.tick_s
        return {"robots": [run.at(round(time_s / run.run.tick_s)) for run in self.runs]}

    def obey(self, _words: str) -> str:
        """Refuse: what is over cannot be changed."""
        raise FailedError(
            ExitCode.REFUSED, "a recording is read-only; commands need a running robot"
        )
