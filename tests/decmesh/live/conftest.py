"""The browsers that all tests of the live page share."""

import pytest

from tests.decmesh.browser import Browser
from tests.decmesh.firefox import NEEDS_FIREFOX, firefox
from tests.decmesh.live.pages import NEEDS_BROWSER


@pytest.fixture(scope="session")
def browser(tmp_path_factory):
    with Browser(tmp_path_factory.mktemp("profile")) as instance:
        yield instance


@pytest.fixture(scope="module")
def firefox_tab(tmp_path_factory):
    with firefox(tmp_path_factory.mktemp("profile")) as tab:
        yield tab


@pytest.fixture(
    params=[
        pytest.param("browser", marks=NEEDS_BROWSER, id="chromium"),
        pytest.param("firefox_tab", marks=NEEDS_FIREFOX, id="firefox"),
    ]
)
def each_browser(request):
    return request.getfixturevalue(request.param)
