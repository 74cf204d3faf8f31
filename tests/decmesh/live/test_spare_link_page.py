"""A spare link in the status of a running robot, and on the page with real mouse input."""

import pytest

import decmesh
from decmesh.launch.twin import Twin
from decmesh.live.lifecycle import recorded_source
from decmesh.scenario.load import load
from plant_server.session.status import status
from plant_server.session.watch import PlantWatch
from tests.decmesh.live.pages import NEEDS_BROWSER, served_page
from tests.decmesh.live.test_layout import check_inside

SPARE = "[data-link][aria-label^='Spare link']"


def test_the_status_marks_both_directions_of_a_spare_link():
    scenario = load("ring")
    links = status(Twin(scenario).lockstep, PlantWatch(scenario.joints)).links
    spare = {(link.sender, link.receiver) for link in links if link.spare}
    assert spare == {("ankle", "hip"), ("hip", "ankle")}


@pytest.mark.slow
@NEEDS_BROWSER
def test_each_link_of_a_ring_can_be_selected(browser, tmp_path):
    cut = {"at_s": 0.0, "do": "cut", "link": "ankle-hip"}
    decmesh.run("ring", set={"run.duration_s": 0.1, "event": [cut]}).save(tmp_path / "run")
    with served_page(browser, recorded_source([tmp_path / "run"])) as page:
        check_inside(page.boxes(".body .cable"), *page.boxes(".drawing"))
        assert page.each(SPARE, "e.dataset.link") == ["ankle-hip"]
        for link in ("ankle-knee", "knee-hip", "ankle-hip"):
            page.click(f"[data-link={link}]")
            page.wait_for(f".selected[data-link={link}]")
