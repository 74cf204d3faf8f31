"""The scripts in deploy/examples print what their README shows, and its conclusions hold."""

import os
import re
import runpy
import subprocess
import sys
import tomllib
from fnmatch import fnmatch
from pathlib import Path
from typing import Any

import matplotlib.pyplot as plt
import pytest
from PIL import Image

from tests.docs.documents import ROOT, blocks, matches, session, text_of

EXAMPLES = ROOT / "deploy" / "examples"
OUTPUTS = {
    command.text.strip(): output.text
    for command, output in (
        session(block) for block in blocks(EXAMPLES / "README.md") if block.kind == "console"
    )
}
GATE = "pytest -q --pyargs deploy.examples.test_robot"


@pytest.fixture
def run_example(tmp_path, monkeypatch, capsys):
    """Return a function that runs a script, checks its output, and returns that and its globals."""
    monkeypatch.chdir(tmp_path)

    def run(name: str) -> tuple[str, dict[str, Any]]:
        names = runpy.run_module(f"deploy.examples.{name}", run_name="__main__")
        printed = capsys.readouterr().out
        assert matches(OUTPUTS[f"python -m deploy.examples.{name}"], printed), printed
        return printed, names

    return run


def run_gate(folder: Path, **environment: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-m", *GATE.split()],
        cwd=folder,
        env={**os.environ, "ROBOT": "", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", **environment},
        capture_output=True,
        text=True,
        check=False,
    )


def test_every_script_is_documented_and_every_file_is_installed() -> None:
    documented = {command.rpartition(".")[2] for command in OUTPUTS}
    # Not a script; tests/system/programs/test_example_agents.py runs it.
    documented.add("hip_agent")
    documented.add("raft")  # Nor is this; tests/system/custom_code/test_raft_example.py runs it.
    assert documented == {path.stem for path in EXAMPLES.glob("*.py")}
    setuptools = tomllib.loads(text_of(ROOT / "pyproject.toml"))["tool"]["setuptools"]
    assert "deploy.examples" in setuptools["packages"]["find"]["include"]
    patterns = ["*.py", *setuptools["package-data"]["deploy.examples"]]
    for path in EXAMPLES.glob("[!.]*.*"):
        assert any(fnmatch(path.name, pattern) for pattern in patterns), path


@pytest.mark.slow
def test_under_loss_only_max_consensus_has_several_winners(run_example) -> None:
    printed, _ = run_example("link_loss")
    rows = re.findall(r"^(\S+) +(\d+)% +(\d+)% +(\d+)% +stands$", printed, re.MULTILINE)
    assert len(rows) == 6
    assert {protocol for protocol, _, several, _ in rows if int(several)} == {"max-consensus"}
    assert {protocol for protocol, _, _, none in rows if int(none)} == {"quorum"}


@pytest.mark.slow
def test_the_hot_plug_is_survived_only_with_a_brake(run_example) -> None:
    printed, _ = run_example("hot_plug")
    assert re.findall(r"<Result of paper: (\w+)", printed) == ["complete", "fell"]
    assert printed.count("hip running") == 2


@pytest.mark.slow
def test_the_sweep_has_the_latency_of_two_hops_and_plots_its_table(run_example) -> None:
    _, names = run_example("latency_sweep")
    plt.close(names["figure"])
    table = names["table"]
    for row in table:
        if row["link.loss"] == 0:
            assert row["latency_p99_ms"] == 2 * (1 + row["link.delay_ms"])
    for panel, measure in zip(names["panels"], ("latency_p99_ms", "leader_p99_ms"), strict=True):
        assert [y for line in panel.lines for y in line.get_ydata()] == table.column(measure)
    with Image.open("latency.png") as image:
        image.verify()


@pytest.mark.slow
def test_with_ageing_every_joint_wins_elections(run_example) -> None:
    printed, _ = run_example("custom_election")
    plain, ageing = ([*map(int, re.findall(r"\d+", line))] for line in printed.splitlines())
    assert sum(plain) == sum(ageing) == 100
    assert min(plain) == 0 < min(ageing)


@pytest.mark.slow
def test_the_gate_passes_the_example_robot(tmp_path: Path) -> None:
    gate = run_gate(tmp_path)
    assert gate.returncode == 0, gate.stdout
    assert matches(OUTPUTS[GATE], gate.stdout), gate.stdout


@pytest.mark.slow
def test_the_gate_fails_a_robot_that_falls_or_would_tip_over(tmp_path: Path) -> None:
    gate = run_gate(tmp_path, ROBOT="paper")
    assert gate.returncode == pytest.ExitCode.TESTS_FAILED, gate.stdout
    assert matches(OUTPUTS[f"ROBOT=paper {GATE}"], gate.stdout), gate.stdout
    assert "requirement fell == 0 is violated" in gate.stdout
    assert "the foot needed" in gate.stdout


@pytest.mark.parametrize("page", [EXAMPLES / "README.md", ROOT / "deploy/docs/survive.md"])
def test_a_page_prints_only_the_folder_of_the_examples(page: Path, tmp_path: Path) -> None:
    """The package's path can have further entries, such as the import hook of a clone."""
    (tmp_path / "deploy" / "examples").mkdir(parents=True)
    code = re.findall(r"python -c (['\"])(.*?deploy\.examples.*?)\1", text_of(page))[0][1]
    printed = subprocess.check_output(
        [sys.executable, "-c", code],
        cwd=tmp_path,
        env=os.environ | {"PYTHONPATH": str(ROOT)},
        text=True,
    )
    assert printed == f"{EXAMPLES}\n"
