"""A rule in a package gives the results of the same rule in a module."""

import pytest

import decmesh
from decmesh.hosts.custom_code import PackagedCode
from decmesh.scenario.user_code.controllers import find_module
from module_agent.firmware.config import Source

RULE = """
from decmesh import Candidate, Vote

class Rule:
    def __init__(self, config):
        self.board = config.index

    def vote(self, now):
        if now.number == 0:
            self.best = self.own = Candidate(now.urgency, self.board)
        self.best = pick([self.best, *now.heard])
        return Vote(self.best, enabled=self.best == self.own)
"""
FILES = {
    "flat_rule.py": f"pick = max{RULE}",
    "spaces/inner/order.py": "pick = max",
    "spaces/inner/rule.py": f"from .order import pick{RULE}",
    "exporting/__init__.py": "from . import order\nfrom .rule import Rule",
    "exporting/order.py": "pick = max",
    "exporting/rule.py": f"import exporting.order\npick = exporting.order.pick{RULE}",
}


@pytest.fixture
def library(tmp_path):
    for name, text in FILES.items():
        file = tmp_path / "library" / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
    return tmp_path / "library"


def results(module):
    rule = f"{module}:Rule"
    case = {"protocol": rule, "boards": 2, "graph": "line", "loss": 0.3, "workers": 1}
    rows = (
        *decmesh.measure_consensus(**case, epochs=20),
        *decmesh.measure_consensus(**case, exact=True),
    )
    run = decmesh.run("paper", set={"election.protocol": rule, "run.duration_s": 0.1})
    return repr(rows).replace(rule, ""), run.summary["state_sha256"]


@pytest.mark.slow
def test_every_layout_gives_the_same_results(library, monkeypatch):
    monkeypatch.chdir(library)
    expected = results("flat_rule")
    assert results("exporting") == expected
    assert results("exporting.rule") == expected
    monkeypatch.chdir(library.parent)
    monkeypatch.syspath_prepend(library)
    assert results("spaces.inner.rule") == expected


def test_a_missing_module_is_not_found_elsewhere(library, monkeypatch):
    monkeypatch.syspath_prepend(library)
    for module in ("spaces.inner", "spaces.inner.missing", "flat_rule.flat_rule"):
        assert find_module(module, []) is None


def test_a_deployed_package_keeps_its_layout(library):
    code = PackagedCode([Source("exporting:Rule", str(library / "exporting/__init__.py"), "")])
    expected = {name for name in FILES if name.startswith("exporting/")}
    assert {name.partition("/")[2] for name in code.files} == expected
