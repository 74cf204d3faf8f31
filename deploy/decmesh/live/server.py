"""The page's server: on this machine alone, for whoever has the token in its address.

Rule 1: every request says the token. Other users of this machine, and other pages in the same
        browser, do not know it, and learn nothing, not even whether there is a robot.
Rule 2: the page asks, and is never sent anything unasked: one that hangs asks for nothing.
Rule 3: what the page may do to a robot are the commands of the command line, in their own words.
"""

import secrets
import sys
from collections.abc import Callable, Mapping
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, NamedTuple, Protocol
from urllib.parse import parse_qs, quote, urlsplit

import msgspec

from decmesh.failure import FailedError
from protocol.process.exit_codes import ExitCode

LOOPBACK = "127.0.0.1"
PAGE = Path(__file__).parent / "page"
KINDS = {".html": "text/html", ".js": "text/javascript", ".css": "text/css"}
WORDS_BYTES_MAX = 4096
DIGITS_MAX = 18
POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:"
)


class Request(NamedTuple):
    """The arguments of a request."""

    numbers: dict[str, int]
    """The query parameters that are non-negative integers."""
    body: str = ""


class Download(NamedTuple):
    """A response that the browser saves as a text file."""

    name: str
    text: str


Routes = Mapping[str, Callable[[Request], Any]]
"""Handlers by method and name, such as `GET range`. A handler returns a `Download` or a value to
send as JSON. `FailedError` and ValueError are sent as `{"refused": reason}` with status 400."""


class PageSource(Protocol):
    """What is shown: a running robot, or recordings. An attribute `routes` adds `Routes`."""

    def about(self) -> Any:
        """What does not change while it is shown."""

    def now(self, wanted: dict[str, int]) -> Any:
        """What the page wants to show next; the numbers are the page's own words."""

    def obey(self, words: str) -> str:
        """Carry out a command; what came of it. Raises `FailedError` or ValueError."""


class PageServer(ThreadingHTTPServer):
    """Serves one exhibit at a time; a thread for each connection."""

    daemon_threads = True

    def __init__(self, exhibit: PageSource, port: int = 0) -> None:
        """`port`: 0 is any that is free. Raises `FailedError`."""
        self.exhibit = exhibit
        self.token = secrets.token_urlsafe(18)
        try:
            super().__init__((LOOPBACK, port), PageRequest)
        except OSError as error:
            line = f"cannot serve a page on port {port}: {error.strerror}; choose another --port"
            raise FailedError(ExitCode.NO_NETWORK, line) from error

    @property
    def address(self) -> str:
        """What to open in a browser."""
        return f"http://{LOOPBACK}:{self.server_port}/{self.token}/"

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Tell of what goes wrong here; a page that goes away while it is answered does not."""
        if not isinstance(sys.exception(), OSError):
            super().handle_error(request, client_address)


class PageRequest(BaseHTTPRequestHandler):
    """One connection of a page."""

    server: PageServer
    protocol_version = "HTTP/1.1"
    timeout = 60.0
    """Seconds that a connection may be silent."""

    def log_message(self, *_said: Any) -> None:
        """Nobody reads it."""

    def do_GET(self) -> None:
        """Give a file of the page, or what it wants to show."""
        address = urlsplit(self.path)
        name = self._name(address.path)
        if name is None:
            return self._refuse()
        show, request = self.server.exhibit, Request(_numbers(address.query))
        if name in ("about", "now"):
            return self._answer(show.about() if name == "about" else show.now(request.numbers))
        if handler := self._route(name):
            return self._handle(handler, request)
        file = PAGE / (name or "index.html")
        if file.suffix not in KINDS or file.parent != PAGE or not file.is_file():
            return self._refuse()
        return self._send(file.read_bytes(), KINDS[file.suffix])

    def do_POST(self) -> None:
        """Execute a command, or call a handler of the exhibit."""
        length, address = int(self.headers.get("Content-Length", 0)), urlsplit(self.path)
        name = self._name(address.path)
        handler = self._route(name) if name else None
        if (name != "command" and handler is None) or not 0 <= length <= WORDS_BYTES_MAX:
            return self._refuse()
        body = self.rfile.read(length).decode("utf-8", "replace")
        if handler is not None:
            return self._handle(handler, Request(_numbers(address.query), body))
        return self._answer(answered(self.server.exhibit.obey, body))

    def _route(self, name: str) -> Callable[[Request], Any] | None:
        routes: Routes = getattr(self.server.exhibit, "routes", {})
        return routes.get(f"{self.command} {name}")

    def _handle(self, handler: Callable[[Request], Any], request: Request) -> None:
        try:
            found = handler(request)
        except (FailedError, ValueError) as error:
            return self._answer({"refused": str(error)}, HTTPStatus.BAD_REQUEST)
        if isinstance(found, Download):
            return self._send(found.text.encode(), "text/plain", save_as=found.name)
        return self._answer(found)

    def _name(self, path: str) -> str | None:
        """What is asked for; None: whoever asks does not know the token."""
        _, token, *names = path.split("/") if path.count("/") > 1 else ("", "", "")
        known = secrets.compare_digest(token.encode(), self.server.token.encode())
        return "/".join(names) if known else None

    def _refuse(self) -> None:
        self.close_connection = True
        self._send(b"Not found.", "text/plain", HTTPStatus.NOT_FOUND)

    def _answer(self, found: Any, status: HTTPStatus = HTTPStatus.OK) -> None:
        self._send(msgspec.json.encode(found), "application/json", status)

    def _send(
        self, content: bytes, kind: str, status: HTTPStatus = HTTPStatus.OK, save_as: str = ""
    ) -> None:
        self.send_response(status)
        if save_as:
            file = quote(save_as, safe="", errors="replace")
            self.send_header("Content-Disposition", f"attachment; filename*=UTF-8''{file}")
        for name, value in (
            ("Content-Type", f"{kind}; charset=utf-8"),
            ("Content-Length", str(len(content))),
            ("Content-Security-Policy", POLICY),
            ("Cache-Control", "no-store"),
            ("Referrer-Policy", "no-referrer"),
            ("X-Content-Type-Options", "nosniff"),
        ):
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)


def _numbers(query: str) -> dict[str, int]:
    return {
        key: int(value)
        for key, (value, *_) in parse_qs(query).items()
        if value.isdecimal() and len(value) <= DIGITS_MAX
    }


def answered(obey: Callable[[str], str], words: str) -> dict[str, str]:
    """What the page is told of a command."""
    try:
        return {"said": obey(words)}
    except (FailedError, ValueError) as error:
        return {"refused": str(error)}
