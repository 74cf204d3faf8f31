"""The page lists the terminal's recovery times, for a running robot and in playback."""

import re

import pytest

from decmesh.live.lifecycle import recorded_source
from tests.commands import decmesh
from tests.decmesh.live.pages import NEEDS_BROWSER, live_run, served_page

pytestmark = [pytest.mark.slow, NEEDS_BROWSER]
UNPLUG = '{at_s=0.1, do="unplug", joint="hip"}, {at_s=0.18, do="plug", joint="hip"}'
CUT = '{at_s=0.35, do="cut", link="ankle-knee", duration_s=0.1}'
FAULTS = "--set=unattended.how=braked", f"--set=event=[{UNPLUG}, {CUT}]"
PARTS = "(wait for an election {} ms, agreeing election 2 ms)"
RETURN = (
    "0.202 s",
    f"hip: all agree 22 ms after its return {PARTS.format(20)}",
)
REPAIR = (
    "0.502 s",
    f"ankle-knee: all agree 52 ms after the repair {PARTS.format(50)}",
)


def entries(page, kind="recovery"):
    lines = page.each(f".events .{kind}", "[e.firstChild.textContent, e.lastChild.textContent]")
    return [*map(tuple, lines)]


def record(folder, *options):
    return decmesh("run", "paper", "--twin", "--out", folder, *FAULTS, *options).stdout


def test_playback_has_the_recoveries_of_the_terminal(browser, tmp_path):
    printed = record(tmp_path / "run", "--set=run.duration_s=0.7")
    with served_page(browser, recorded_source([tmp_path / "run"])) as page:
        assert entries(page) == [RETURN, REPAIR]
        assert page.visible(".events .recovery")
    pattern = r"(all agree \d+ ms after \w+ \w+) (wait .*? agreeing election \d+ ms)"
    found = re.findall(pattern, " ".join(printed.split()))
    in_terminal = [f"{total} ({parts})" for total, parts in found]
    assert in_terminal == [text.partition(": ")[2] for _, text in (RETURN, REPAIR)]


def test_playback_reports_a_repair_without_a_recovery(browser, tmp_path):
    record(tmp_path / "run", "--set=run.duration_s=0.48")
    with served_page(browser, recorded_source([tmp_path / "run"])) as page:
        assert entries(page) == [RETURN]
        assert ("0.450 s", "ankle-knee: no correct election followed") in entries(page, "trouble")


def test_a_running_robot_lists_each_recovery_once_it_is_known(browser, tmp_path):
    options = *FAULTS, "--set=run.duration_s=600"
    with live_run(browser, "paper", tmp_path / "run", *options, codes=(130,)) as page:
        page.step(480 - page.tick())
        page.wait_for(".events .recovery")
        assert entries(page) == [RETURN]
        assert "no correct election" not in page.texts(".events")[0], "it can still follow"
        page.wait_for(".events .awaited", "0.450 s")
        assert entries(page, "awaited") == [("0.450 s", "measuring the recovery…")]
        assert page.visible(".events .awaited")
        page.step(100)  # Only the spool grows; there is no further event.
        page.wait_for(".events .recovery", "ankle-knee")
        assert entries(page) == [REPAIR, RETURN]
        assert page.count(".events .awaited") == 0
        ticks = page.each(".events li", "Number(e.dataset.tick)")
        assert ticks == sorted(ticks, reverse=True)


def test_a_booting_board_is_starting_and_its_plug_is_listed(browser, tmp_path):
    def check(page):
        page.wait_for(".boards tbody tr", "hipstarting")
        page.wait_for(".events", "plugged in")
        listed = page.each(".events li", "e.checkVisibility() && e.innerText")
        assert "0.180 s\nhip plugged in" in listed

    options = *FAULTS, "--set=board.hip.clock.start_up_ms=50", "--set=run.duration_s=0.6"
    with live_run(browser, "paper", tmp_path / "run", *options, "--no-follow-up") as page:
        page.step(170 - page.tick())
        page.wait_for(".boards tbody tr", "hipno board")
        page.step(30)
        check(page)
        page.command("resume", "running")
        page.wait_for(".headline", "completed")
        for tick, state in ((179, "no board"), (290, "running"), (180, "starting")):
            page.each("#at", f"(e.value = {tick}, e.dispatchEvent(new Event('input')))")
            page.wait_for(".boards tbody tr", f"hip{state}")
        check(page)
