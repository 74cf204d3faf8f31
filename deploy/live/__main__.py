"""`python -m deploy.live FOLDER`: serve the live page for a run that is about to start.

Prints the page's URL and exits when standard input is closed.
"""

import sys
import time
from pathlib import Path

from deploy.commands.live_page import LOOK_EVERY_S, follow, serve
from deploy.launch.terminal_session import LiveError, find_rig
from deploy.live.exhibits import NothingYet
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
            time.sleep(LOOK_EVERY_S)
    while True:
        try:
            follow(server, rig, release=True)
            break
        except LiveError:  # Its plant does not answer yet.
            time.sleep(LOOK_EVERY_S)
    while True:
        time.sleep(LOOK_EVERY_S)


if __name__ == "__main__":
    try:
        main()
    except StoppedError:
        sys.exit()
