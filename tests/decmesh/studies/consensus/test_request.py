"""Requests that are unusual, but valid: rules in folders, tiny losses, many cases or programs."""

import resource

import psutil
import pytest

from decmesh.studies.consensus import request, theory
from decmesh.studies.consensus.graph_files.arc_file import INFERRED
from decmesh.studies.consensus.network import run_batch, split_into_batches
from decmesh.studies.consensus.variants import Duration, parse_protocols, protocol_name
from tests.decmesh.studies.consensus.test_comparison import AVERAGE, case, row

PROGRAM = """read -r _; echo '{}'
while read -r _; do echo '{"best":{"urgency":0.1,"board":0},"enabled":false}'; done
"""


def request_for(**options):
    plain = dict.fromkeys(request.ConsensusRequest._fields)
    return request.ConsensusRequest(
        **plain
        | {"seed": 1, "delays": [Duration(0, "0")], "tick": Duration(1e6, "1ms"), "files": INFERRED}
        | options
    )


@pytest.mark.slow
@pytest.mark.parametrize("folder", ["quorum", "../my laws,2"])
def test_a_rule_in_a_folder_is_taken_from_that_folder(folder, tmp_path, monkeypatch):
    (tmp_path / "here").mkdir()
    monkeypatch.chdir(tmp_path / "here")
    (tmp_path / "here" / "mine.py").write_text("raise RuntimeError")
    file = (tmp_path / "here" / folder / "mine.py").resolve()
    file.parent.mkdir()
    file.write_text(AVERAGE)
    _, found, _ = parse_protocols(f"quorum,{folder}/mine:Average/step=0.2,max-consensus")
    assert (found.source.path, found.params) == (str(file), (("step", 0.2),))
    assert protocol_name(found.label) == found.name == "mine:Average"


def test_a_rule_that_is_not_in_its_folder_is_named():
    with pytest.raises(ValueError, match=r"absent\.py not found in laws"):
        parse_protocols("laws/absent:Rule")


@pytest.mark.parametrize("loss", [5e-324, 1e-17, 1e-16, 2e-16, 1e-15])
def test_a_tiny_loss_is_measured(loss):
    assert row(loss=loss).agreed_in_rounds == 1.0
    (single,) = request.cases_of(request_for(boards=[3], graphs=["line"], losses=[loss], epochs=9))
    epochs = run_batch(*split_into_batches([single])).epochs
    assert all(line.agreed.measured == 1.0 for line in theory.compare_with_theory(single, epochs))


def test_a_large_request_prints_its_size_before_it_builds_a_network(capsys):
    large = request_for(boards=range(2, 101), rounds=range(1, 1001), graphs=["line", "absent"])
    with pytest.raises(ValueError, match="absent"):
        request.cases_of(large)
    assert "300,000 cases (100 networks, 1,000 values of R, 3 losses)" in capsys.readouterr().err


@pytest.mark.slow
def test_the_soft_limit_on_open_files_is_raised_for_programs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "rule.sh").write_text(PROGRAM)
    (batch,) = split_into_batches([case(boards=8, protocol="program:Program/command=sh rule.sh")])
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (psutil.Process().num_fds() + 12, limits[1]))
    try:
        assert run_batch(batch).failure is None
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, limits)
