"""The child process of `run --live`: serve the page for the run folder given as its argument.

Prints the page's URL and exits when standard input is closed.
"""

import sys
import time
from pathlib import Path

from deploy.commands.typed import TypedCommands
from deploy.launch.terminal_session import LiveError, find_rig
from deploy.live.exhibits import NothingYet
from deploy.live.serving import POLL_S, follow, serve
from protocol.process.stopping import StoppedError, stop_at_end_of_input, stop_on_signals


def main() -> None:
    """Wait for the robot of a run folder, and show it."""
    stop_on_signals()
    stop_at_end_of_input()
    folder = str(Path(sys.argv[1]).resolve())
    server = serve(0, NothingYet("The robot is starting."))
    while True:
        try:
            rig = find_rig(folder)
            break
        except LiveError:
            time.sleep(POLL_S)
    while True:
        try:
            follow(server, rig, TypedCommands, release=True)
            break
        except LiveError:  # Its plant does not answer yet.
            time.sleep(POLL_S)
    while True:
        time.sleep(POLL_S)


if __name__ == "__main__":
    try:
        main()
    except StoppedError:
        sys.exit()
