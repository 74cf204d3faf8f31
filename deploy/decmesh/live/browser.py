"""Opening the page in a browser, where somebody sits before a screen."""

import atexit
import os
import sys
import webbrowser
from html import escape
from pathlib import Path

from decmesh.launch.rigs import folder

SCREENS = ("DISPLAY", "WAYLAND_DISPLAY")


def open_browser(address: str) -> None:
    """Open an address that others are not to know.

    Everybody on a machine can read what programs are started with. So the browser is started with a
    file that only its user can read, and that leads on.
    """
    if sys.platform != "darwin" and not any(map(os.environ.get, SCREENS)):
        return
    file = folder() / f"page-{os.getpid()}.html"
    atexit.register(Path.unlink, file, missing_ok=True)
    leads = f'<!DOCTYPE html><meta http-equiv="refresh" content="0; url={escape(address)}">'
    file.write_text(leads, encoding="utf-8")
    file.chmod(0o600)
    webbrowser.open(file.as_uri())
