"""The report of a long chain lists only notable links, and its figures stay legible."""

from itertools import pairwise

import pytest

from decmesh.recording.reading import read_recording
from decmesh.report.charts.distributions import rounds_matrix
from decmesh.report.charts.spacetime import Scene, spacetime
from decmesh.report.charts.strips import Strips, limits, strips
from tests.decmesh.report.sections.test_links import links_section
from tests.decmesh.spools import native_spool
from tests.recorded import write_mcap

pytestmark = pytest.mark.slow


@pytest.fixture
def chain(tmp_path):
    def record(modules, *settings):
        spool = native_spool("chain", f"body.modules={modules}", "run.duration_s=0.2", *settings)
        write_mcap(spool, tmp_path / "run.mcap")
        return read_recording(tmp_path / "run.mcap")

    return record


@pytest.mark.parametrize(
    ("events", "listed"),
    [
        ("", []),
        ('{at_s=0.1, do="cut", link="j7-j8"}', ["j7 → j8", "j8 → j7"]),
        ('{at_s=0.1, do="unplug", joint="j2"}', ["j1 → j2", "j2 → j1", "j2 → j3", "j3 → j2"]),
    ],
)
def test_only_links_with_an_incident_get_a_row(chain, events, listed):
    recorded = chain(12, f"event=[{events}]")
    rows = links_section(recorded)[0]["Frames per directed link"]
    assert [row[0] for row in rows[:-1]] == listed
    sent = sum(link.sent.sum() for link in recorded.links.values())
    assert sum(int(row[1].replace(",", "")) for row in rows) == sent
    data = Strips(recorded, recorded.epochs, [])
    heat_maps = [axes for axes in strips(data, limits([data])).axes if axes.images]
    assert [name.get_text() for axes in heat_maps for name in axes.get_yticklabels()] == listed


@pytest.mark.parametrize("modules", [8, 14, 15, 30])
def test_the_heat_map_counts_every_election_under_separate_labels(chain, modules):
    recorded = chain(modules)
    scenario = recorded.trajectory.scenario
    axes = rounds_matrix(recorded.epochs, scenario.joints, scenario.election.rounds).axes[0]
    assert sum(int(text.get_text()) for text in axes.texts) == recorded.epochs.members.sum()
    boxes = [label.get_window_extent() for label in axes.get_xticklabels()]
    assert not any(left.overlaps(right) for left, right in pairwise(boxes))


def test_a_dense_epoch_has_a_line_for_every_delivered_frame(chain):
    recorded = chain(20)
    scene = Scene(recorded, recorded.epochs, 1)
    axes = spacetime(scene).axes[0]
    assert sum(len(lines.get_segments()) for lines in axes.collections) == 2 * 19 * scene.ticks
