import pytest

from module_agent.mcu.build import CACHE
from tests.module_agent.mcu.firmware import require_toolchain


@pytest.fixture(autouse=True)
def _toolchain(monkeypatch, tmp_path_factory):
    require_toolchain()
    monkeypatch.setenv(CACHE, str(tmp_path_factory.getbasetemp() / "cache"))
