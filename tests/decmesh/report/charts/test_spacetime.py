from dataclasses import replace

import numpy as np
import pytest
from matplotlib.axes import Axes

from decmesh.metrics.network.link_counts import MISSED
from decmesh.recording.arrays import Recording
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.recording.epochs import NOT_KNOWN, Epochs, epochs
from decmesh.report.charts.spacetime import MARKS, Scene, first_lossy_epoch, outcome, spacetime
from tests.decmesh.recordings import recording, run


def epochs_of(recorded: Recording) -> Epochs:
    all_epochs = epochs(recorded.trajectory)
    assert all_epochs is not None
    return all_epochs


@pytest.fixture(scope="module")
def lossy_recording() -> Recording:
    return recording(run("storm"))


def arrows(axes: Axes) -> int:
    return sum(getattr(text, "arrow_patch", None) is not None for text in axes.texts)


def marks(axes: Axes) -> int:
    """Count the markers of missed frames, the only single points that are not on a board's line."""
    points = [line.get_xydata() for line in axes.lines if line.get_linestyle() == "None"]
    heights = [float(np.asarray(point)[0, 1]) for point in points]
    return sum(height % 1.0 != 0.0 for height in heights)


@pytest.mark.slow
def test_every_frame_of_the_election_has_an_arrow_or_a_marker(lossy_recording: Recording) -> None:
    all_epochs = epochs_of(lossy_recording)
    for row in (0, 7, 42, 99):
        rounds = slice(all_epochs.first_tick[row], all_epochs.latch_tick[row])
        deliveries = [
            DeliveryStatus(delivery)
            for link in lossy_recording.links.values()
            for delivery in link.delivery[rounds]
        ]
        axes = spacetime(Scene(lossy_recording, all_epochs, row)).axes[0]
        assert arrows(axes) == sum(
            delivery in (DeliveryStatus.HEARD, DeliveryStatus.LATE) for delivery in deliveries
        )
        assert marks(axes) == sum(delivery in MARKS for delivery in deliveries) > 0


def test_every_missed_delivery_status_has_a_marker() -> None:
    arrow, unsent = (
        {DeliveryStatus.HEARD, DeliveryStatus.LATE},
        {DeliveryStatus.UNSAID, DeliveryStatus.SKIPPED},
    )
    assert set(MARKS) == set(DeliveryStatus) - arrow - unsent


@pytest.mark.slow
def test_the_first_epoch_that_lost_a_frame_is_shown(lossy_recording: Recording) -> None:
    all_epochs = epochs_of(lossy_recording)
    clean_until = 40
    links = {
        pair: replace(
            link,
            delivery=np.where(
                np.arange(len(link.delivery)) < all_epochs.first_tick[clean_until],
                DeliveryStatus.LATE,
                link.delivery,
            ),
        )
        for pair, link in lossy_recording.links.items()
    }
    selected = first_lossy_epoch(replace(lossy_recording, links=links), all_epochs)
    lost = [
        row
        for row in range(len(all_epochs.number))
        if any(
            delivery in MISSED
            for link in links.values()
            for delivery in link.delivery[all_epochs.first_tick[row] : all_epochs.latch_tick[row]]
        )
    ]
    assert selected == lost[0] >= clean_until


@pytest.mark.slow
def test_first_epoch_is_shown_if_no_frame_was_lost(lossy_recording: Recording) -> None:
    links = {
        pair: replace(link, delivery=np.full_like(link.delivery, DeliveryStatus.HEARD))
        for pair, link in lossy_recording.links.items()
    }
    assert first_lossy_epoch(replace(lossy_recording, links=links), epochs_of(lossy_recording)) == 0


@pytest.mark.slow
def test_outcome_text_gives_agreement_and_winners(lossy_recording: Recording) -> None:
    all_epochs = epochs_of(lossy_recording)
    assert outcome(Scene(lossy_recording, all_epochs, 0)).endswith("7 rounds; enabled: hip")
    several = int(np.flatnonzero(all_epochs.enabled_boards > 1)[0])
    assert (
        outcome(Scene(lossy_recording, all_epochs, several)).count(",")
        == all_epochs.enabled_boards[several] - 1
    )
    never = int(np.flatnonzero(all_epochs.agreed_after == NOT_KNOWN)[0])
    assert outcome(Scene(lossy_recording, all_epochs, never)).startswith("no agreement")
    none = replace(all_epochs, enabled=np.zeros_like(all_epochs.enabled))
    assert outcome(Scene(lossy_recording, none, 0)).endswith("enabled: none")


@pytest.mark.slow
def test_absent_board_is_labelled_and_has_no_dots() -> None:
    """Board 2 is absent from tick 3000 on, so its line has no dots."""
    recorded = recording(run("hotplug"))
    axes = spacetime(Scene(recorded, epochs_of(recorded), 35)).axes[0]
    assert axes.get_yticklabels()[2].get_text() == "hip\nnot voting"
    dots = [line for line in axes.lines if line.get_marker() == "o"]
    assert {float(np.asarray(dot.get_ydata())[0]) for dot in dots} == {0.0, 1.0}
