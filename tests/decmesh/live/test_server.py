"""The page's server: who may ask it, and for what."""

import http.client
import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from threading import Thread
from typing import Any

import pytest

from decmesh.cli.page_commands import TypedCommands
from decmesh.failure import FailedError
from decmesh.live.page_sources import NothingYet
from decmesh.live.server import PAGE, Download, PageServer, Request, answered


class Client:
    """Asks as a browser does, by a connection of its own each time."""

    def __init__(self, server: PageServer) -> None:
        self.server = server
        self.token = server.token

    def ask(self, method: str, path: str, body: str | None = None) -> tuple[int, bytes]:
        link = http.client.HTTPConnection("127.0.0.1", self.server.server_port, timeout=30.0)
        link.request(method, path, body)
        answer = link.getresponse()
        found = answer.status, answer.read()
        link.close()
        return found


@pytest.fixture(scope="module")
def client() -> Iterator[Client]:
    with PageServer(NothingYet("soon")) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        yield Client(server)
        server.shutdown()


def test_without_the_token_there_is_nothing(client: Client) -> None:
    """Whatever is asked for, the answer is the same, so that nothing can be learnt from it."""
    wrong = "x" * len(client.token)
    paths = ["/", "/about", f"/{wrong}/", f"/{wrong}/about", f"/{client.token}"]
    answers = {client.ask("GET", path) for path in paths}
    commands = ["/command", f"/{wrong}/command"]
    answers |= {client.ask("POST", path, "unplug knee") for path in commands}
    assert answers == {(404, b"Not found.")}


@pytest.mark.parametrize("name", ["../server.py", "page/../../server.py", "none.js", "%2e%2e/a.js"])
def test_no_other_file_is_served(client: Client, name: str) -> None:
    assert client.ask("GET", f"/{client.token}/{name}")[0] == 404


def test_the_page_and_its_parts_are_served(client: Client) -> None:
    page = client.ask("GET", f"/{client.token}/")
    assert page[0] == 200
    for part in PAGE.iterdir():
        assert client.ask("GET", f"/{client.token}/{part.name}") == (200, part.read_bytes())


def test_ten_pages_at_once_are_answered_and_one_that_hangs_holds_up_nobody(client: Client) -> None:
    hanging = http.client.HTTPConnection("127.0.0.1", client.server.server_port)
    hanging.putrequest("POST", f"/{client.token}/command")
    hanging.putheader("Content-Length", "100")
    hanging.endheaders()  # And nothing comes after.

    def about(_page: int) -> Any:
        return json.loads(client.ask("GET", f"/{client.token}/about")[1])

    with ThreadPoolExecutor(10) as pages:
        answers = list(pages.map(about, range(10)))
    assert answers == [{"kind": "nothing", "words": "soon"}] * 10
    hanging.close()


def test_an_exhibit_adds_routes(client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    def reject(request: Request) -> None:
        raise ValueError(request.body)

    routes = {
        "GET echo": lambda request: request.numbers,
        "GET file": lambda _: Download("a\r\nb.toml", "text"),
        "POST reject": reject,
    }
    monkeypatch.setattr(client.server.exhibit, "routes", routes, raising=False)
    root = f"/{client.token}"
    assert client.ask("GET", f"{root}/echo?a=1&b=x&c={'9' * 5000}") == (200, b'{"a":1}')
    assert client.ask("GET", f"{root}/file") == (200, b"text")
    assert client.ask("POST", f"{root}/reject", "no") == (400, b'{"refused":"no"}')
    for method, path in (("POST", f"{root}/echo"), ("GET", f"{root}/reject"), ("GET", "/x/echo")):
        assert client.ask(method, path)[0] == 404


def test_a_port_that_is_taken_is_told_in_one_line(client: Client) -> None:
    port = client.server.server_port
    with pytest.raises(FailedError, match=f"cannot serve a page on port {port}: .*another --port"):
        PageServer(NothingYet(""), port)


@pytest.mark.parametrize(
    ("words", "line"),
    [
        ("", "empty command"),
        ("decmesh push 40", "Invalid value: '40'"),
        ("cut", "Missing argument 'link'."),
        ("run paper", "No such command 'run'."),
        ("status", "No such command 'status'."),
        ("sensor knee stuck --of nose", "Invalid value for '--of'"),
        ("push '40N", "No closing quotation"),
    ],
)
def test_a_slip_is_told_as_on_the_command_line(words: str, line: str) -> None:
    """And what is no command on a running robot cannot be given in a page."""
    commands = TypedCommands(None)  # type: ignore[arg-type] # None of these gets as far as a robot.
    assert answered(commands, words)["refused"].startswith(line)
