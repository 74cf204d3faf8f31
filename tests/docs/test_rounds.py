"""The examples of "Rounds and latency" and "Several hosts" give the documented results."""

import csv
import re
from pathlib import Path

import pytest
from typer.testing import CliRunner

from decmesh.cli.application import app
from tests.decmesh.prediction.network.ping_logs import round_trips, write_log
from tests.docs.documents import CHAPTERS, FENCE, Block, blocks, section
from tests.docs.shell import check, check_session, run_blocks

pytestmark = pytest.mark.slow

ROUNDS = CHAPTERS / "rounds.md"
HOSTS = CHAPTERS / "hosts.md"
COMPARISONS = "Compare delays, buses and protocols"
MEDIAN_FAILOVER = r"(?:Raft|max-consensus) +\d+ +(\d+)"
"""A row of protocol, lost leaders and the median fail-over."""
RARE_FAILURES = blocks(CHAPTERS / "reference/exact-elections.md")[0]
SESSIONS = [b for b in (*blocks(ROUNDS), *blocks(HOSTS), RARE_FAILURES) if b.kind == "console"]


def command_of(title: str, part: str = "") -> str:
    """Return the only bash block that contains `part` in a section of "Rounds and latency"."""
    fences = FENCE.finditer(section(ROUNDS, title))
    (command,) = (
        each["text"] for each in fences if each["kind"] == "bash" and part in each["text"]
    )
    return command.rstrip("\n")


def output_of(command: str, folder: Path) -> str:
    return run_blocks([Block("bash", f"{command}\n", None)], folder)[-1]


@pytest.mark.parametrize("block", SESSIONS, ids=lambda block: "-".join(block.text.split()[2:4]))
def test_example_prints_the_documented_output(block: Block, tmp_path: Path) -> None:
    check_session(block, tmp_path)


def test_the_study_confirms_the_recommended_rounds_of_both_protocols(tmp_path: Path) -> None:
    page = tmp_path / "section.md"
    page.write_text(section(ROUNDS, "Choose the number of rounds"), encoding="utf-8")
    steps = blocks(page)
    printed = run_blocks(steps, tmp_path)
    check(steps, printed)
    recommended = ",".join(re.findall(r"^recommended: (\d+) rounds", printed[0], re.MULTILINE))
    assert f"election.rounds={recommended}'" in steps[-2].text
    assert len([*tmp_path.glob("runs/*/runs.png")]) == 1


def test_a_ping_log_leads_to_a_tested_setting(tmp_path: Path) -> None:
    page = tmp_path / "section.md"
    page.write_text(section(ROUNDS, "Rounds for your own network"), encoding="utf-8")
    ping, *steps = blocks(page)
    write_log(tmp_path / "wifi.txt", round_trips("wifi", 3000, seed=1))
    printed = run_blocks(steps, tmp_path)
    check(steps, printed)
    assert re.findall(r"; use (.*)", printed[0])[0] in steps[4].text
    assert ping.text.endswith("> wifi.txt\n")


@pytest.mark.processes
def test_own_protocol_gets_its_wall_clock_latency_and_failover(tmp_path: Path) -> None:
    printed = output_of(command_of(COMPARISONS, "raft:Raft"), tmp_path)
    assert re.search(r"wall +wall", printed)
    raft_ms, built_in_ms = map(int, re.findall(MEDIAN_FAILOVER, printed.split("Leaders")[1]))
    assert raft_ms > built_in_ms > 0


def test_protocols_without_a_shared_clock_differ_as_described(tmp_path: Path) -> None:
    command = command_of(COMPARISONS, "--timer gossip")
    shorter = command.replace("3,5,10,15,20", "3,5").replace("--epochs 400", "--epochs 60")
    output_of(f"{shorter} --out out", tmp_path)
    rows = list(csv.DictReader((tmp_path / "out/consensus.csv").read_text("utf-8").splitlines()))
    assert [row["epochs"] for row in rows] == ["60"] * 4
    assert (tmp_path / "out/consensus.svg").exists()
    table = section(ROUNDS, "Measure consensus on larger networks").partition("| Columns")[2]
    named = re.findall(r"`(\w+)`[ ,]", "".join(re.findall(r"(?m)^\|.*", table)))
    assert len(named) == 5
    assert set(named) <= set(rows[0])
    for plain, quorum in zip(rows[::2], rows[1::2], strict=True):
        assert abs(float(plain["election_ms_p50"]) - float(quorum["election_ms_p50"])) <= 1
        assert float(plain["overlap_ms"]) > float(quorum["overlap_ms"]) == 0
        for column in ("decision_ms_p50", "failover_ms_p50"):
            assert float(plain[column]) < float(quorum[column])


@pytest.mark.processes
def test_runs_of_seven_boards_are_compared_by_wall_clock_latency(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    runs, _, report = command_of("Plot the wall-clock latency").rpartition("\ndecmesh ")
    output_of(runs.replace("--duration 1", "--duration 0.5"), tmp_path)
    monkeypatch.chdir(tmp_path)
    # The figures are built, but rendering them would take longer than the runs.
    monkeypatch.setattr("decmesh.report.pictures.encode_figure", lambda *_: b"")
    result = CliRunner().invoke(app, report, catch_exceptions=False)
    assert result.exit_code == 0, result.output
    (page,) = tmp_path.glob("runs/*/report.html")
    assert "wall_latency_p50_ms" in page.read_text()


def test_settings_for_classical_can_are_valid_and_pass(tmp_path: Path) -> None:
    test = command_of("Put the robot on a bus")
    output = output_of(f"{test.replace('decmesh test', 'decmesh check')}\n{test}", tmp_path)
    assert output.startswith("paper: valid")
    assert "\nPASS" in output


def test_each_host_gets_only_its_own_certificate(tmp_path: Path) -> None:
    steps = [block for block in blocks(HOSTS) if block.file or block.kind == "bash"]
    run_blocks(steps, tmp_path)
    assert {path.name for path in (tmp_path / "far/knee/keys").iterdir()} == {"ca.pem", "knee.pem"}
