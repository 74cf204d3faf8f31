"""Access control and routes of the live page's server."""

import http.client
import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from threading import Thread
from typing import Any

import pytest
from typer.testing import CliRunner

from decmesh.cli.application import app
from decmesh.cli.control.interpreter import COMMANDS, CommandInterpreter
from decmesh.failure import FailedError
from decmesh.live.page_sources import PlaceholderSource
from decmesh.live.server import NOT_FOUND, PAGE, PageServer, Request, command_response


class Client:
    """An HTTP client that opens a new connection for each request."""

    def __init__(self, server: PageServer) -> None:
        self.server = server
        self.token = server.token.text

    def request(self, method: str, path: str, body: str | None = None) -> tuple[int, bytes]:
        connection = http.client.HTTPConnection("127.0.0.1", self.server.server_port, timeout=30.0)
        connection.request(method, path, body)
        response = connection.getresponse()
        result = response.status, response.read()
        connection.close()
        return result


@pytest.fixture(scope="module")
def client() -> Iterator[Client]:
    with PageServer(PlaceholderSource("soon")) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        yield Client(server)
        server.shutdown()


def test_requests_without_the_token_get_404(client: Client) -> None:
    """All requests get the same response, so that it reveals no information."""
    wrong = "x" * len(client.token)
    paths = ["/", "/about", f"/{wrong}/", f"/{wrong}/about", f"/{client.token}"]
    responses = {client.request("GET", path) for path in paths}
    commands = ["/command", f"/{wrong}/command"]
    responses |= {client.request("POST", path, "unplug knee") for path in commands}
    assert responses == {(404, NOT_FOUND)}
    assert b"URL" in NOT_FOUND, "the old tab of a restarted server gets the remedy"


@pytest.mark.parametrize("name", ["../server.py", "page/../../server.py", "none.js", "%2e%2e/a.js"])
def test_only_page_files_are_served(client: Client, name: str) -> None:
    assert client.request("GET", f"/{client.token}/{name}")[0] == 404


def test_the_page_and_its_files_are_served(client: Client) -> None:
    page = client.request("GET", f"/{client.token}/")
    assert page[0] == 200
    for part in PAGE.iterdir():
        assert client.request("GET", f"/{client.token}/{part.name}") == (200, part.read_bytes())


def test_stalled_request_does_not_block_ten_concurrent_pages(client: Client) -> None:
    hanging = http.client.HTTPConnection("127.0.0.1", client.server.server_port)
    hanging.putrequest("POST", f"/{client.token}/command")
    hanging.putheader("Content-Length", "100")
    hanging.endheaders()  # The announced body is never sent.

    def describe(_page: int) -> Any:
        return json.loads(client.request("GET", f"/{client.token}/about")[1])

    with ThreadPoolExecutor(10) as pages:
        responses = list(pages.map(describe, range(10)))
    assert responses == [{"kind": "nothing", "words": "soon"}] * 10
    hanging.close()


def test_page_source_adds_routes(client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    def reject(request: Request) -> None:
        raise ValueError(request.body)

    routes = {
        "GET echo": lambda request: request.numbers,
        "POST reject": reject,
    }
    monkeypatch.setattr(client.server.page_source, "routes", routes, raising=False)
    root = f"/{client.token}"
    assert client.request("GET", f"{root}/echo?a=1&b=x&c={'9' * 5000}") == (200, b'{"a":1}')
    assert client.request("POST", f"{root}/reject", "no") == (400, b'{"refused":"no"}')
    for method, path in (("POST", f"{root}/echo"), ("GET", f"{root}/reject"), ("GET", "/x/echo")):
        assert client.request(method, path)[0] == 404


def test_port_in_use_is_reported_with_a_fix(client: Client) -> None:
    port = client.server.server_port
    with pytest.raises(FailedError, match=f"cannot serve a page on port {port}: .*another --port"):
        PageServer(PlaceholderSource(""), port)


@pytest.mark.parametrize(
    ("command", "message"),
    [
        ("", "empty command"),
        ("decmesh push 40", "Invalid value: '40'"),
        ("cut", "Missing argument 'link'."),
        ("run paper", "'run' does not act on a running robot"),
        ("run --help", "'run' does not act on a running robot"),
        ("help cutt", "'cutt' does not act on a running robot"),
        ("status", "'status' does not act on a running robot"),
        ("sensor knee stuck --of nose", "Invalid value for '--of'"),
        ("push '40N", "No closing quotation"),
    ],
)
def test_invalid_command_gets_the_command_line_error(command: str, message: str) -> None:
    """Commands that do not control a running robot are also rejected."""
    commands = CommandInterpreter(None)  # type: ignore[arg-type] # These fail before reaching a robot.
    assert command_response(commands, command)["refused"].startswith(message)


@pytest.mark.parametrize("name", COMMANDS)
def test_a_command_has_the_help_of_the_terminal(name: str, capsys) -> None:
    commands = CommandInterpreter(None)  # type: ignore[arg-type] # Help needs no robot.
    lines = [f"{name} --help", f"decmesh {name} knee -h", f"help {name}"]
    (text,) = {commands(line) for line in lines}
    assert f"\n  {name} " in commands("help")
    assert capsys.readouterr().out == ""
    terminal = CliRunner().invoke(app, [name, "-h"], prog_name="decmesh", env={"COLUMNS": "81"})
    assert text == terminal.output.strip()
