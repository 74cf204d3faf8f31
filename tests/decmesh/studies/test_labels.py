"""Different settings have different labels."""

from decmesh.studies.labels import distinct_labels, loss_label, scenario_labels
from protocol.robot.event_text import describe_link_faults


def test_losses_keep_their_digits():
    assert list(map(loss_label, (0.0, 0.001, 0.005, 0.07))) == ["0%", "0.1%", "0.5%", "7%"]
    assert list(map(loss_label, (1e-6, 1e-9))) == ["0.0001%", "1e-09"]
    assert describe_link_faults({"loss": 0.1000001}, 0.001) == "loss 10.00001 %"


def test_decimals_are_added_only_where_needed():
    assert distinct_labels([0.1, 1 / 3], 2) == ["0.10", "0.33"]
    assert distinct_labels([0.101, 0.104], 2) == ["0.101", "0.104"]


def test_scenarios_with_one_stem_stay_distinct():
    assert [*scenario_labels(["tilt", "a/tilt.toml", "a/b.toml"]).values()] == [
        "tilt",
        "a-tilt",
        "b",
    ]
    assert [*scenario_labels(["tilt", "tilt.toml", "tilt"]).values()] == ["tilt-1", "tilt-2"]
