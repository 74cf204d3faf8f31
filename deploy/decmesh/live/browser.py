"""Opening the live page in a browser, if the machine has a display."""

import atexit
import os
import sys
import webbrowser
from html import escape
from pathlib import Path

from decmesh.launch.rigs import folder

DISPLAY_VARIABLES = ("DISPLAY", "WAYLAND_DISPLAY")


def open_browser(address: str) -> None:
    """Open a secret URL in the browser.

    Command lines are visible to all users of a machine. The browser is therefore started with a
    file that only its owner can read, and that redirects to the URL.
    """
    if sys.platform != "darwin" and not any(map(os.environ.get, DISPLAY_VARIABLES)):
        return
    file = folder() / f"page-{os.getpid()}.html"
    atexit.register(Path.unlink, file, missing_ok=True)
    redirect = f'<!DOCTYPE html><meta http-equiv="refresh" content="0; url={escape(address)}">'
    file.write_text(redirect, encoding="utf-8")
    file.chmod(0o600)
    webbrowser.open(file.as_uri())
