"""The browser that all tests of the live page share."""

import pytest

from tests.decmesh.browser import Browser


@pytest.fixture(scope="session")
def browser(tmp_path_factory):
    with Browser(tmp_path_factory.mktemp("profile")) as instance:
        yield instance
