"""A tab whose run the server no longer shows, or whose server has ended."""

from threading import Thread

import pytest

from decmesh.live.lifecycle import recorded_source
from decmesh.live.page_sources import PlaceholderSource
from decmesh.live.server import CRASHED, NOT_FOUND, REPLACED
from tests.commands import decmesh
from tests.decmesh.live.pages import NEEDS_BROWSER, DisconnectingServer, Page, open_page

pytestmark = [pytest.mark.slow, NEEDS_BROWSER]


@pytest.fixture(scope="module")
def folders(tmp_path_factory):
    root = tmp_path_factory.mktemp("runs")
    for name, duration_s in (("first", 0.3), ("second", 0.5)):
        out, length = str(root / name), f"--set=run.duration_s={duration_s}"
        decmesh("run", "paper", "--twin", "--no-follow-up", "--out", out, length)
    return root / "first", root / "second"


@pytest.fixture
def server(folders):
    with DisconnectingServer(recorded_source(folders[:1], lambda: None)) as started:
        Thread(target=started.serve_forever, args=(0.01,), daemon=True).start()
        yield started
        started.shutdown()


@pytest.mark.parametrize("successor", ["recording", "placeholder"])
def test_an_old_tab_neither_saves_nor_plays_nor_repeats_the_next_run(
    browser, server, folders, successor, tmp_path
):
    repeats = []
    with open_page(browser, server.address) as page:
        browser.ask("Page.setDownloadBehavior", behavior="allow", downloadPath=str(tmp_path))
        page.wait_for(".headline", "0.300 s")
        server.page_source = (
            recorded_source(folders[1:], lambda: repeats.append(1))
            if successor == "recording"
            else PlaceholderSource("soon")
        )
        for action in ("save", "again"):
            page.each(".outcome-error", "(e.textContent = '')")
            page.click(f"[data-action={action}]")
            page.wait_for(".outcome-error", REPLACED)
        browser.drag("#at", 1000)
        page.wait_for("#notice", REPLACED)
        assert (page.tick(), page.texts("#name")) == (0, ["first"])
    assert (list(tmp_path.iterdir()), repeats) == ([], [])


def test_an_action_after_the_end_of_the_server_names_the_remedy(browser, server):
    browser.open(server.address, 1280, 800)
    page = Page(browser)
    page.wait_for(".headline", "0.300 s")
    server.shutdown()
    server.server_close()
    page.click("[data-action=again]")
    page.wait_for(".outcome-error", "The server does not answer. If decmesh has exited, run")
    page.wait_for("#mode", "No answer")
    with DisconnectingServer(PlaceholderSource("soon"), server.server_port) as successor:
        Thread(target=successor.serve_forever, args=(0.01,), daemon=True).start()
        page.wait_for("#notice", NOT_FOUND.decode())
        successor.shutdown()
    browser.open("about:blank", 1280)


def test_a_query_that_crashes_the_server_is_reported_and_not_repeated(browser, server):
    calls = []
    server.page_source.routes["GET outcome"] = lambda request: calls.append(request) or 1 / 0
    browser.open(server.address, 1280, 800)
    Page(browser).wait_for(".outcome-error", CRASHED.decode())
    assert len(calls) == 1
    browser.open("about:blank", 1280)
