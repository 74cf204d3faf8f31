"""The complete report: its content, its size, and the command that writes it."""

import subprocess
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from decmesh.failure import FailedError
from decmesh.launch import run as runs
from decmesh.launch.processes import SPOOL, LaunchWatch
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.recording.reading import collect
from decmesh.recording.source import RecordSource
from decmesh.recording.trajectory import Trajectory
from decmesh.report.compose import PICTURES, REPORT, write
from decmesh.report.page import Figure, Page, PageTable
from decmesh.report.pictures import Pictures
from decmesh.report.runs import analyse_recording
from decmesh.report.sections.links import NO_SHARED_CLOCK, traffic
from decmesh.report.sections.motion_and_elections import one_epoch, performance
from decmesh.report.sections.run_table import NO_WALL_TIME
from decmesh.scenario.load import load
from decmesh.user_files.kept_files import keeping_files
from decmesh.verdict import results
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.decmesh.cli.recordings import invoke
from tests.decmesh.recordings import chain, recording, run
from tests.decmesh.report.pages import page_of, report_of

pytestmark = pytest.mark.slow

BYTES_MAX = 5_000_000


def truncated(trajectory: Trajectory, ticks: int) -> Trajectory:
    """Return the first ticks of a run."""
    names = ("torques_nm", "controlled_rad", "state", "enabled", "epoch", "round", "urgency")
    return replace(
        trajectory,
        angles_rad=trajectory.angles_rad[: ticks + 1],
        rates_rad_s=trajectory.rates_rad_s[: ticks + 1],
        candidate=trajectory.candidate[:ticks],
        asked_nm=trajectory.asked_nm[:ticks],
        **{name: getattr(trajectory, name)[:ticks] for name in names},
    )


def titles(page: Page) -> list[str]:
    blocks = [block for section in page.sections for block in section.blocks]
    return [block.title for block in blocks if isinstance(block, Figure | PageTable)]


def figures(page: Page) -> dict[str, list[str]]:
    """Return the run labels of each figure's pictures, by figure title."""
    return {
        block.title: [image.label for image in block.images]
        for section in page.sections
        for block in section.blocks
        if isinstance(block, Figure)
    }


@pytest.fixture(scope="module")
def faulty_page() -> Page:
    return page_of(recording(run("storm")))


@pytest.fixture(scope="module")
def lossy_report() -> tuple[Page, Pictures]:
    return report_of(recording(run("lossy", "run.duration_s=0.5")))


@pytest.fixture(scope="module")
def comparison() -> Page:
    """Three runs: incomplete without a shared clock, without elections, and in-process."""
    lossy = recording(run("lossy", "run.duration_s=0.5"))
    return page_of(
        replace(lossy, clocks_shared=False, complete=False),
        recording(run("paper", "run.duration_s=0.4", "election.enabled=false")),
        recording(run("paper", "run.duration_s=0.3"), timed=False),
    )


def test_every_figure_and_table_has_a_caption(faulty_page: Page) -> None:
    blocks = [block for section in faulty_page.sections for block in section.blocks]
    captions = [block.reading for block in blocks if isinstance(block, Figure | PageTable)]
    assert len(captions) > 15
    for caption in captions:
        assert caption.endswith(".")


def test_report_has_all_sections(faulty_page: Page) -> None:
    anchors = [section.anchor for section in faulty_page.sections]
    assert anchors == [
        "motion", "elections", "epoch", "agreement", "performance", "links", "time", "plugs",
        "happenings", "glance",
    ]  # fmt: skip
    assert len(titles(faulty_page)) == len(set(titles(faulty_page)))
    (warning,) = faulty_page.openings[0].warnings
    assert sum(" caused by " in line for line in warning.splitlines()) > 1
    assert "elections failed" in warning


def test_comparison_shows_runs_side_by_side(comparison: Page) -> None:
    assert comparison.comparison is not None
    differences = comparison.comparison.settings
    assert isinstance(differences, PageTable)
    values = {row[0]: row[1:] for row in differences.rows}
    assert values["scenario"] == ["lossy", "paper", "paper"]
    assert values["election.enabled"] == ["true", "false", "true"]
    (details,) = comparison.sections[-1].blocks
    assert isinstance(details, PageTable)
    assert differences.header[1:] == details.header[1:] == ["run 1", "run 2", "run 3"]
    labels = figures(comparison)
    assert labels["Elections over time"] == ["run 1", "run 2", "run 3"]
    assert labels["One epoch, frame by frame"] == ["run 1", "run 3"]
    assert labels["Wall time per tick"] == ["run 1", "run 2"]
    assert "run 2: Elections are disabled" in comparison.html()


def test_in_process_run_has_a_remark_instead_of_wall_times(comparison: Page) -> None:
    """The remark appears once each for decision times, link latency and tick durations."""
    assert comparison.html().count(f"run 3: {NO_WALL_TIME}") == 3
    timed = [labels for title, labels in figures(comparison).items() if "time" in title.lower()]
    assert len(timed) > 1
    assert [labels for labels in timed if "run 3" in labels] == [["run 1", "run 2", "run 3"]]


def test_run_without_a_shared_clock_has_a_remark_instead_of_link_latency(comparison: Page) -> None:
    assert f"run 1: {NO_SHARED_CLOCK}" in comparison.html()
    assert figures(comparison)["Link latency"] == ["run 2"]


def test_on_time_late_and_lost_columns_are_shown_even_if_zero() -> None:
    recorded = recording(run("paper", "run.duration_s=0.3"))
    links = {
        pair: replace(link, delivery=np.full_like(link.delivery, DeliveryStatus.CUT))
        for pair, link in recorded.links.items()
    }
    blocks = traffic(
        [analyse_recording(replace(recorded, links=links), "run")], Pictures(several=False)
    ).blocks
    (table,) = (
        block
        for block in blocks
        if isinstance(block, PageTable) and block.title == "Frames per directed link"
    )
    assert table.header == ["link", "sent", "on time", "late", "lost", "cut", "bytes", "rejected"]


def test_incomplete_recording_has_a_warning(comparison: Page) -> None:
    warning = comparison.warnings[0]
    assert "lossy (run 1) is incomplete" in warning
    assert "tick 500 (0.5 s)" in warning


@pytest.mark.usefixtures("_each_core_count")
def test_the_same_recording_gives_the_same_page(lossy_report: tuple[Page, Pictures]) -> None:
    again, _pictures = report_of(recording(run("lossy", "run.duration_s=0.5")))
    assert again.html() == lossy_report[0].html()


@pytest.mark.parametrize(
    ("settings", "published"), [([], 1), (["run.duration_s=0.5"], 0), (["election.rounds=3"], 0)]
)
def test_published_values_appear_only_for_the_papers_experiment(
    settings: list[str], published: int
) -> None:
    reported = analyse_recording(recording(run("paper", *settings)), "run")
    pictures = Pictures(several=False)
    page = Page("", "", [performance([reported], pictures)])
    html = page.html()
    assert html.count(">published, distributed<") == published
    assert html.count(">2.1166°<") == published


def test_chatter_is_reported_in_the_opening_and_the_details() -> None:
    unstable = recording(run("paper", "run.duration_s=1.5", "board.2.servo.kd_nm_s_rad=150"))
    page = page_of(unstable, recording(run("paper", "run.duration_s=0.5")))
    assert "hip chatters from 0.4" in page.openings[0].warnings[0]
    assert page.openings[1].warnings == []
    blocks = [block for section in page.sections for block in section.blocks]
    tables = [block for block in blocks if isinstance(block, PageTable)]
    (row,) = [row for table in tables for row in table.rows if row[0] == "chatter"]
    assert "hip chatters" in row[1]
    assert row[2] == "-"


@pytest.mark.parametrize("ticks", [0, 1, 2, 3])
def test_very_short_run_is_reported(ticks: int) -> None:
    """An election of two rounds needs three ticks."""
    page = page_of(recording(truncated(run("paper", "run.duration_s=0.5"), ticks)), drawn=True)
    assert ("One epoch, frame by frame" in titles(page)) == (ticks > 2)
    assert page.html()


def test_one_board_has_no_links(tmp_path: Path) -> None:
    path = tmp_path / "pole.toml"
    path.write_text(
        '[run]\nduration_s = 0.3\n[[board]]\njoint = "base"\ncontrols = "body-sway"\n'
        "initial_deg = 5.0\nimu = true\n[board.servo]\nkp_nm_rad = 100.0\nkd_nm_s_rad = 25.0\n"
        '[board.link]\nname = "pole"\nmass_kg = 10.0\nlength_m = 1.0\ncom_m = 0.5\n',
        encoding="utf-8",
    )
    page = page_of(recording(run(str(path))), drawn=True)
    assert "no links" in page.html()
    assert "Slowest board per tick" in titles(page)


def test_report_of_ten_boards_and_100_s_is_within_the_size_limit(tmp_path: Path) -> None:
    page, _pictures = report_of(recording(chain(tmp_path, 10, 100.0)))
    assert len(page.html()) < BYTES_MAX


def test_epoch_is_selectable_and_a_missing_one_is_rejected() -> None:
    reported = analyse_recording(recording(run("lossy", "run.duration_s=0.5")), "run")
    chosen = [Pictures(several=False) for _ in range(5)]
    for number, pictures in enumerate(chosen):
        one_epoch([reported], pictures, number)
        pictures.draw()
    assert len({pictures.images[0].svg for pictures in chosen}) == 5
    with pytest.raises(FailedError, match=r"epoch 5.*0 to 4") as failed:
        one_epoch([reported], Pictures(several=False), 5)
    assert failed.value.code == ExitCode.BAD_INPUT


def test_each_picture_is_written_as_svg_and_png(
    lossy_report: tuple[Page, Pictures], tmp_path: Path
) -> None:
    page, *pictures = write(*lossy_report, tmp_path)
    assert page == tmp_path / REPORT
    names = [image.name for image in lossy_report[1].images]
    assert len(names) == len(set(names)) > 7
    assert sorted(pictures) == sorted(
        tmp_path / PICTURES / f"{name}.{extension}"
        for name in names
        for extension in ("svg", "png")
    )
    for path in pictures:
        start = b"<?xml" if path.suffix == ".svg" else b"\x89PNG"
        assert path.read_bytes().startswith(start)


def test_a_report_deletes_only_the_unedited_figures_of_an_earlier_one(
    lossy_report: tuple[Page, Pictures], tmp_path: Path
) -> None:
    page, pictures = lossy_report
    fewer, notes = Pictures(several=False), list[str]()
    fewer.images = pictures.images[:1]
    with keeping_files(tmp_path, notes.append):
        *_, original, edited = write(page, pictures, tmp_path)
        edited.write_bytes(b"retouched")
        (copy := original.with_stem("mine")).write_bytes(original.read_bytes())
        (subfolder := tmp_path / PICTURES / "slides").mkdir()
        _, *current = write(page, fewer, tmp_path)
    assert set((tmp_path / PICTURES).iterdir()) == {*current, edited, copy, subfolder}
    assert (edited.read_bytes(), notes) == (b"retouched", [])


def report(*arguments: str, cwd: Path) -> subprocess.CompletedProcess[str]:
    return decmesh("report", *arguments, cwd=cwd)


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The output folder of an in-process run, as written by `decmesh run`."""
    path = tmp_path_factory.mktemp("runs") / "short"
    path.mkdir()
    scenario = load("lossy", ["run.duration_s=0.3"])
    runs.run(scenario, path, twin=True, watch=LaunchWatch(lambda _tick: None, lambda _line: None))
    source = RecordSource(path / SPOOL)
    result = results.summarise_run(source, collect(source))
    assert result is not None
    assert len(list(results.write(result, path, lambda _tick: None))) == 2
    return path


def test_command_writes_into_the_run_folder_and_prints_the_path(folder: Path) -> None:
    result = report(str(folder), "--epoch", "1", cwd=folder.parent)
    assert result.returncode == ExitCode.OK, result.stderr
    assert result.stdout.splitlines()[0] == str(folder / REPORT)
    assert "<h1>lossy</h1>" in (folder / REPORT).read_text(encoding="utf-8")


def test_command_writes_a_comparison_into_a_new_folder(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The pictures of a comparison are drawn in `test_browser.py` and `test_user_text.py`."""
    monkeypatch.chdir(folder.parent)
    monkeypatch.setattr(Pictures, "draw", lambda _pictures, _advance: None)
    result = invoke("report", folder, folder)
    assert result.exit_code == ExitCode.OK, result.stderr
    page = folder.parent / result.stdout.splitlines()[0]
    assert page.parent.parent == folder.parent / "runs"
    assert "short and short (2)" in page.read_text(encoding="utf-8")


def test_command_errors_are_one_line_and_leave_no_files(folder: Path, tmp_path: Path) -> None:
    file = tmp_path / "file"
    file.touch()
    for arguments, code, hint in (
        ([str(tmp_path)], ExitCode.BAD_INPUT, str(tmp_path)),
        ([str(folder), str(folder), "--epoch", "9"], ExitCode.BAD_INPUT, "no epoch 9"),
        ([str(folder), "--out", str(file / "below")], ExitCode.NO_OUTPUT, "choose another --out"),
    ):
        result = report(*arguments, cwd=tmp_path)
        assert result.returncode == code, result.stderr
        assert hint in result.stderr
        assert len(result.stderr.splitlines()) == 1
        assert "Traceback" not in result.stderr
    assert list(tmp_path.iterdir()) == [file]
