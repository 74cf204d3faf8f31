"""A comparison report lists the differences between runs and labels the runs by them."""

from collections.abc import Sequence
from dataclasses import replace

import pytest

from decmesh.recording.arrays import Recording
from decmesh.report.differences import Trait, differences, run_labels
from tests.decmesh.recordings import recording, run

SHORT = "run.duration_s=0.1"


def trait_values(*recordings: Recording) -> dict[str, Sequence[str]]:
    return {trait.name: trait.values for trait in differences(recordings)}


@pytest.mark.slow
def test_identical_runs_have_no_differences() -> None:
    recorded = recording(run("paper", SHORT))
    assert trait_values(recorded, recorded, recorded) == {}
    assert run_labels([], ["a", "b"]) == ["a", "b"]


@pytest.mark.slow
def test_a_value_is_named_by_its_key_and_its_joint() -> None:
    first = recording(run("paper", SHORT))
    second = recording(run("paper", SHORT, "run.seed=7", "board.1.servo.kd_nm_s_rad=20"))
    assert trait_values(first, second) == {
        "run.seed": ("1", "7"),
        "board.knee.servo.kd_nm_s_rad": (
            str(first.trajectory.scenario.boards[1].servo.kd_nm_s_rad),
            "20.0",
        ),
    }


@pytest.mark.slow
def test_events_and_link_faults_are_traits() -> None:
    pushed = recording(run("push", *(f"event.{i}.at_s=0.0{5 + i}" for i in range(3)), SHORT))
    lossy = recording(run("lossy", SHORT))
    values = trait_values(pushed, lossy)
    assert values["scenario"] == ("push", "lossy")
    (push,) = (name for name in values if name.startswith("at 0.05 s, "))
    assert values[push] == ("yes", "-")
    (loss,) = (name for name in values if name.startswith("all links, from the start: loss"))
    assert values[loss] == ("-", "yes")


@pytest.mark.slow
def test_library_version_is_a_trait() -> None:
    first = recording(run("paper", SHORT))
    versions = {**first.facts.get("versions", {}), "numpy": "1.0"}
    other = {**first.facts, "versions": versions}
    values = trait_values(first, replace(first, facts=other))
    assert values["version of numpy"][1] == "1.0"


@pytest.mark.parametrize(
    ("traits", "names"),
    [
        ([Trait("run.seed", ("1", "2", "3"))], ["seed 1", "seed 2", "seed 3"]),
        (
            [Trait("scenario", ("paper", "paper", "lossy")), Trait("run.seed", ("1", "7", "1"))],
            ["paper, seed 1", "paper, seed 7", "lossy, seed 1"],
        ),
        ([Trait("run.seed", ("1", "1", "2"))], ["seed 1 (a)", "seed 1 (b)", "seed 2"]),
        (
            [Trait("at 1 s, knee: unplugged", ("yes", "-", "-"))],
            [
                "with at 1 s, knee: unplugged",
                "without at 1 s, knee: unplugged (b)",
                "without at 1 s, knee: unplugged (c)",
            ],
        ),
        ([Trait("x" * 61, ("1", "2", "3"))], ["a", "b", "c"]),
    ],
)
def test_runs_are_labelled_by_their_differences(traits: list[Trait], names: list[str]) -> None:
    assert run_labels(traits, ["a", "b", "c"]) == names
