"""The command `decmesh live`: a page on this machine to watch a robot, and to do things to it."""

import os
import time
from pathlib import Path
from threading import Thread
from typing import TYPE_CHECKING, Annotated, Any

import typer

from deploy.commands.live import RigOption
from deploy.commands.typed import TypedCommands
from deploy.failure import FailedError
from deploy.launch.folders import CLAIM
from protocol.process.exit_codes import ExitCode
from protocol.wire.terminals import GO_ON, PaceOrder

if TYPE_CHECKING:
    from deploy.live.recorded_run import RecordedRun
    from deploy.live.server import PageServer
    from protocol.wire.wiring import Rig

LOOK_EVERY_S = 0.1
YIELDING = 10
"""How nice a page is to the processes of its robot, on a machine where all cores are busy."""


def live(
    runs: Annotated[
        list[Path] | None,
        typer.Argument(metavar="RUN", help="Recordings to play back side by side."),
    ] = None,
    port: Annotated[int, typer.Option(help="Port to listen on; 0 selects a free port.")] = 0,
    foxglove: Annotated[
        bool, typer.Option("--foxglove", help="Serve a Foxglove WebSocket instead of the page.")
    ] = False,
    rig: RigOption = None,
) -> None:
    """Watch a robot in a browser; push it, cut links and unplug boards.

    Given one or more recordings, plays them back side by side. The page is
    reachable only from this machine. Press Ctrl-C to stop.

    Example: decmesh live runs/storm-20260101-120000
    """
    from deploy.live.browser import open_browser  # noqa: PLC0415 - needed only now

    if foxglove:
        if runs:
            line = (
                f"--foxglove needs a running robot; open {runs[0] / 'run.mcap'} directly in"
                " Foxglove"
            )
            raise FailedError(ExitCode.BAD_INPUT, line)
        serve_foxglove(rig, port)
        return
    if runs:
        from deploy.live.exhibits import RecordedExhibit  # noqa: PLC0415 - numpy, needed only now

        open_browser(serve(port, RecordedExhibit([_read(run) for run in runs])).address)
    else:
        from deploy.launch import terminal_session  # noqa: PLC0415 - the network, needed only now
        from deploy.live.exhibits import NothingYet  # noqa: PLC0415 - as above

        found = terminal_session.find_rig(rig)
        server = serve(port, NothingYet("connecting"))
        open_browser(server.address)
        follow(server, found)
    while True:
        time.sleep(LOOK_EVERY_S)


def serve_foxglove(rig: str | None, port: int) -> None:
    """Show a robot to Foxglove until its run is over. Raises `FailedError`."""
    from deploy.launch import terminal_session  # noqa: PLC0415 - the network, needed only now
    from deploy.live.foxglove_server import FoxgloveServer  # noqa: PLC0415 - as above
    from deploy.live.running_robot import RunningRobot  # noqa: PLC0415 - as above

    _yield_to_robot()
    found = terminal_session.find_rig(rig)
    name = terminal_session.about_rig(found).get("scenario", "decmesh")
    with (
        terminal_session.Terminal(found) as terminal,
        FoxgloveServer(name, port) as server,
        RunningRobot(terminal) as robot,
    ):
        print(server.address, flush=True)
        server.show(robot)
    print("The run is over.")


def _yield_to_robot() -> None:
    """Let the processes of a robot go first; whoever is as nice already stays so."""
    os.nice(max(0, YIELDING - os.nice(0)))


def serve(port: int, exhibit: Any) -> "PageServer":
    """Serve a page by another thread, and say where. Raises `FailedError`."""
    from deploy.live.server import PageServer  # noqa: PLC0415 - needed only now

    server = PageServer(exhibit, port)
    Thread(target=server.serve_forever, name="page", daemon=True).start()
    print(server.address, flush=True)
    return server


def follow(server: "PageServer", rig: "Rig", *, release: bool = False) -> None:
    """Show a robot until its run is over, and then the recording, if it is on this machine.

    `release`: let the body go that is held at its release, when a page shows it.
    """
    from deploy.launch.terminal_session import Terminal, about_rig  # noqa: PLC0415 - as above
    from deploy.live.exhibits import LiveExhibit, NothingYet, RecordedExhibit  # noqa: PLC0415
    from deploy.live.running_robot import RunningRobot  # noqa: PLC0415

    _yield_to_robot()
    about = about_rig(rig)
    with Terminal(rig) as terminal, RunningRobot(terminal) as robot:
        name = about.get("scenario", f"{rig.host}:{rig.base_port}")
        exhibit = server.exhibit = LiveExhibit(name, robot, TypedCommands(terminal))
        while not robot.over:
            if release and exhibit.seen.is_set():
                terminal.keep_pace(PaceOrder(hold_after_ticks=GO_ON))
                release = False
            time.sleep(LOOK_EVERY_S)
    server.exhibit = NothingYet("The run is over.")
    if "run" in about and _is_written(server, Path(about["run"])):
        server.exhibit = RecordedExhibit([_read(Path(about["run"]))])


def _is_written(server: "PageServer", folder: Path) -> bool:
    """Wait for the recording of a run, as long as somebody is writing it."""
    from deploy.live.exhibits import NothingYet  # noqa: PLC0415 - as above
    from deploy.recording.files import MCAP  # noqa: PLC0415 - as above

    server.exhibit = NothingYet("The run is over. Writing the recording…")
    while (folder / CLAIM).exists() and not (folder / MCAP).exists():
        time.sleep(LOOK_EVERY_S)
    written = (folder / MCAP).exists()
    if not written:
        server.exhibit = NothingYet("The run is over. No recording was written.")
    return written


def _read(path: Path) -> "RecordedRun":
    """Read a recording. Raises `UnreadableError`."""
    from deploy.live.recorded_run import RecordedRun  # noqa: PLC0415 - numpy, needed only now
    from deploy.recording.reading import read_recording  # noqa: PLC0415 - as above

    folder = path if path.is_dir() else path.parent
    return RecordedRun(folder.resolve().name, read_recording(path))
