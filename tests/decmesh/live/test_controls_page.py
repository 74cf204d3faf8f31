"""The page offers only commands that apply, keeps them within reach, and shows what they did."""

import pytest

from tests.commands import decmesh
from tests.decmesh.live.pages import NEEDS_BROWSER, live_run
from tests.decmesh.live.test_layout import check_fits

pytestmark = [pytest.mark.slow, pytest.mark.processes, NEEDS_BROWSER]
CUT, STOP = "[data-command^=cut]", "[data-command=stop]"
PHONE = 400, 700


def choose(page, selector, value):
    page.each(selector, f"(e.value = '{value}', e.dispatchEvent(new Event('change')))")


def end_run(page):
    page.click(STOP)
    page.wait_for(".headline", "stopped")


def test_only_existing_links_and_sensors_are_offered(browser, tmp_path):
    with live_run(browser, "add-module", tmp_path / "run", codes=[130]) as page:
        choose(page, ".target", "link:hip-neck")
        page.wait_for(".facts", "free socket")
        assert not page.visible(".selection .actions form")
        page.command("cut hip-neck --for 1s", "neck is an empty socket")

        offered = {}
        for joint in ("ankle", "knee"):
            page.click(f"[data-board={joint}]")
            offered[joint] = page.texts("[name=sensor] option")
            for sensor in offered[joint]:
                choose(page, "[name=sensor]", sensor)
                page.click("[data-command^=sensor]", f"sensor {joint} stuck --of {sensor}: takes")
            valid = ", ".join(offered[joint][:-1])
            page.command(f"sensor {joint} off --of roll", f"{joint} has no roll; choose from")
            assert page.texts("#result")[0].endswith(valid)
        assert offered["ankle"] != offered["knee"]
        end_run(page)


def test_a_command_is_pending_until_it_acts_and_is_named_if_it_never_does(browser, tmp_path):
    folder = tmp_path / "run"
    with live_run(browser, "paper", folder, codes=[130]) as page:
        page.command("cut ankle-knee --for 1s")
        page.wait_for("#pending", "cut")
        check_fits(page, ".actions button, #pending")
        assert "pending: ankle-knee: cut" in decmesh("status", "--rig", folder.resolve()).stdout
        page.step(5)
        assert not page.visible("#pending")
        page.command("unplug hip")
        page.wait_for("#pending", "hip")
        end_run(page)
        expected = ["Not executed, because the run ended first: hip: unplug requested"]
        assert page.texts("#notice") == expected
        browser.open(browser.evaluate("location.href"), 1280, 800)
        page.wait_for(".headline", "stopped")
        assert page.texts("#notice") == expected


def test_the_pace_box_follows_the_plant_while_it_has_the_focus(browser, tmp_path):
    folder = tmp_path / "run"
    with live_run(browser, "paper", folder, codes=[130]) as page:
        page.wait("pace.value === '1000'")
        page.each("#pace", "(e.focus(), 0)")
        browser.press("ArrowUp")
        page.wait_for("#result", "pace 4: paused")
        assert decmesh("pace", "0.25", "--rig", folder.resolve()).returncode == 0
        page.wait("pace.value === '0.25' && document.activeElement === pace")
        end_run(page)
        assert not page.visible("#notice")


@pytest.mark.parametrize("scenario", ["paper", "chain"])
def test_the_actions_are_next_to_the_selected_link(browser, tmp_path, scenario):
    with live_run(browser, scenario, tmp_path / "run", codes=[130]) as page:
        link = page.each("[data-link]", "e.dataset.link")[0]
        page.click(f"[data-link={link}]")
        for key in ("Tab", "Tab", "Enter"):
            browser.press(key)
        page.wait_for("#result", f"cut {link}: takes effect")
        browser.press("Escape")
        assert page.each(":focus", "e.dataset.link") == [link]
        page.step(1)

        browser.resize(*PHONE)
        page.wait_for(".side .boards")
        page.each(".drawing", "(e.scrollIntoView(), 0)")
        drawing, cut, footer = page.boxes(f".drawing, {CUT}, #console")
        assert -1 <= drawing["top"] < cut["bottom"] <= footer["top"]
        page.click(".boards td")
        assert page.count(".boards tr.selected") == 1
        end_run(page)
