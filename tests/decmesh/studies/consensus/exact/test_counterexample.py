"""The scenario of a failing pattern fails in the same way on the robot, or is not written."""

import json
from contextlib import chdir

import pytest

import decmesh as api
from decmesh.studies.consensus.exact.counterexample import Cut, _cuts, counterexamples
from decmesh.studies.consensus.exact.results import Example, LostFrame
from decmesh.studies.consensus.exact.search import search
from decmesh.studies.consensus.graphs import Arc, Topology
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.decmesh.studies.consensus.exact.searches import case
from tests.decmesh.studies.without_figures import without_figures

RULES = """
from decmesh import Candidate, Vote
from .margins import within

class Margin:
    def __init__(self, config, margin):
        self.board, self.margin = config.index, margin

    def vote(self, now):
        if now.number == 0:
            self.best = Candidate(now.urgency, self.board)
        self.best = max([self.best, *now.heard])
        return Vote(self.best, within(now.urgency, self.best.urgency, self.margin))

class FailsOnlyWithoutBody(Margin):
    def __init__(self, config):
        super().__init__(config, 0.0 if hasattr(config, "joint") else 1.0)
"""


@pytest.fixture
def project(tmp_path):
    package = tmp_path / "team"
    package.mkdir()
    (package / "__init__.py").touch()
    (package / "rules.py").write_text(RULES)
    (package / "margins.py").write_text("def within(a, b, margin):\n    return a >= b - margin\n")
    return tmp_path


def scenarios(protocol, folder):
    options = f"--exact --boards 3 --loss 0.1 --json --out out --protocol {protocol}"
    with chdir(folder):
        process = without_figures("measure", "consensus", *options.split())
    return {each["outcome"]: each for each in json.loads(process.stdout)["scenarios"]}


@pytest.mark.parametrize(
    ("lost", "cuts"),
    [
        ([], []),
        ([(1, 2, 1), (2, 2, 1), (4, 2, 1)], [Cut(1, 3, 2, 1), Cut(4, 5, 2, 1)]),
        ([(2, 0, 1), (2, 1, 0)], [Cut(2, 3, 0, 1, one_way=False)]),
        ([(1, 0, 1), (1, 2, 1), (2, 2, 1)], [Cut(0, 3, 2, 1), Cut(1, 2, 0, 1)]),
        ([(3, 0, 1), (4, 0, 1), (4, 2, 1)], [Cut(3, 5, 0, 1), Cut(4, 6, 2, 1)]),
        ([(2, 2, 1), (3, 1, 0)], None),
    ],
)
def test_cuts_have_one_command_per_tick(lost, cuts):
    assert _cuts(Example((0.1, 0.2, 0.3), tuple(LostFrame(*frame) for frame in lost)), 4) == cuts


@pytest.mark.slow
@pytest.mark.usefixtures("_forked_workers")
def test_each_outcome_violates_only_its_requirement(tmp_path):
    out = tmp_path / "out"
    api.measure_consensus(exact=True, boards=3, rounds=4, protocol="quorum,max-consensus", out=out)
    files = sorted(out.glob("*.toml"))
    assert len(files) == 4
    result = api.test(files, out=tmp_path / "test", workers=1)
    assert [check.status for check in result.checks] == ["pass", "fail"] * len(files)


@pytest.mark.slow
def test_a_rule_with_parameters_and_imports_works_from_the_output_folder(project):
    file = project / scenarios("team.rules:Margin/margin=0.15", project)["several winners"]["file"]
    command = "run", file.name, "--twin", "--no-mcap"
    assert decmesh(*command, cwd=file.parent).returncode == ExitCode.VIOLATED
    faulty = "within(now.urgency, self.best.urgency, self.margin)"
    (project / "team/rules.py").write_text(RULES.replace(faulty, "self.best.board == self.board"))
    assert decmesh(*command, cwd=file.parent).returncode == ExitCode.OK


@pytest.mark.slow
def test_a_scenario_that_passes_on_the_robot_is_not_written(project):
    found = scenarios("team.rules:FailsOnlyWithoutBody", project)["several winners"]
    assert found["file"] is None
    assert "differently" in found["obstacle"]
    assert not list(project.glob("out/several*"))


@pytest.mark.slow
@pytest.mark.parametrize("edges", ["a,b\nb,c", "b,a\nb,c", "a,b\nc,b", "b,a\nc,b"])
def test_a_line_from_a_file_has_scenarios_in_any_order_of_its_boards(tmp_path, edges):
    (graph := tmp_path / "leg.csv").write_text(f"source,target\n{edges}\n")
    api.measure_consensus(exact=True, graph=graph, loss=0.1, out=tmp_path / "out")
    epochs = api.run(tmp_path / "out/several-winners-max-consensus-r2.toml").epochs
    assert epochs.enabled.sum() == 2


@pytest.mark.slow
def test_a_line_with_a_schedule_has_a_reason_instead_of_scenarios():
    arcs = (Arc(0, 1), Arc(1, 0), Arc(1, 2), Arc(2, 1, (2,)))
    found = counterexamples([search(case()._replace(topology=Topology("leg", 3, 0, arcs)), [0.1])])
    assert found
    assert all(each.text is None and "schedule" in each.obstacle for each in found)
