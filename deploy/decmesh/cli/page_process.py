"""The child process of `run --live`: serve the page for the run folder given as its argument.

It prints the page's URL, and then `AGAIN` whenever the user requests another run. The launcher
replies with the new run folder as a JSON string. The process exits when standard input is closed.
"""

import json
import os
import sys
import time
from pathlib import Path
from queue import SimpleQueue

from decmesh.cli.control.interpreter import CommandInterpreter
from decmesh.cli.run_page import AGAIN
from decmesh.launch.control_client import LiveError, find_rig
from decmesh.live.lifecycle import POLL_S, follow, serve, show_recording
from decmesh.live.page_sources import PlaceholderSource
from decmesh.live.server import PORT_VARIABLE, PageServer
from decmesh.recording.files import MCAP
from protocol.process.stop_signals import StoppedError, stop_at_end_of_input, stop_on_signals

STARTING = "The robot is starting…"


def main() -> None:
    """Serve the page for each run that the launcher announces."""
    os.environ["TTY_COMPATIBLE"] = "0"  # A progress bar would mix with the launcher's result.
    folders: SimpleQueue[str] = SimpleQueue()
    folders.put(sys.argv[1])
    stop_on_signals()
    stop_at_end_of_input(lambda line: folders.put(json.loads(line)))
    server = serve(int(os.environ.get(PORT_VARIABLE, "0")), PlaceholderSource(STARTING))
    while True:
        if folders.empty():
            time.sleep(POLL_S)
        else:
            _show(server, Path(folders.get()).resolve())


def _show(server: PageServer, folder: Path) -> None:
    """Wait for the robot of a run folder, and follow it until its recording is shown."""

    def repeat() -> None:
        server.page_source = PlaceholderSource(STARTING)
        print(AGAIN, flush=True)

    while not (folder / MCAP).exists():
        try:
            follow(server, find_rig(str(folder)), CommandInterpreter, release=True, repeat=repeat)
        except LiveError:  # The plant does not respond yet, or a short run is already over.
            time.sleep(POLL_S)
        else:
            return
    show_recording(server, folder, repeat)


if __name__ == "__main__":
    try:
        main()
    except StoppedError:
        sys.exit()
