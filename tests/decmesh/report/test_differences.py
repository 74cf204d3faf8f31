"""A report of several runs begins with how they differ, and calls them by it."""

from collections.abc import Sequence
from dataclasses import replace

import pytest

from decmesh.recording.arrays import Recording
from decmesh.report.differences import Trait, differences, names_of
from tests.decmesh.recordings import recording, run

pytestmark = pytest.mark.slow

SHORT = "run.duration_s=0.1"


def told(*recordings: Recording) -> dict[str, Sequence[str]]:
    return {trait.name: trait.values for trait in differences(recordings)}


def test_what_is_the_same_is_left_out() -> None:
    of = recording(run("paper", SHORT))
    assert told(of, of, of) == {}
    assert names_of([], ["a", "b"]) == ["a", "b"]


def test_a_value_is_named_by_its_key_and_its_joint() -> None:
    first = recording(run("paper", SHORT))
    second = recording(run("paper", SHORT, "run.seed=7", "board.1.servo.kd_nm_s_rad=20"))
    assert told(first, second) == {
        "run.seed": ("1", "7"),
        "board.knee.servo.kd_nm_s_rad": (
            str(first.trajectory.scenario.boards[1].servo.kd_nm_s_rad),
            "20.0",
        ),
    }


def test_events_and_bad_links_are_told_in_words_by_who_has_them() -> None:
    pushed = recording(run("push", *(f"event.{i}.at_s=0.0{5 + i}" for i in range(3)), SHORT))
    lossy = recording(run("lossy", SHORT))
    found = told(pushed, lossy)
    assert found["scenario"] == ("push", "lossy")
    (push,) = (name for name in found if name.startswith("at 0.05 s, "))
    assert found[push] == ("yes", "-")
    (loss,) = (name for name in found if name.startswith("all links, from the start: loss"))
    assert found[loss] == ("-", "yes")


def test_another_version_of_a_library_is_told() -> None:
    first = recording(run("paper", SHORT))
    versions = {**first.facts.get("versions", {}), "numpy": "1.0"}
    other = {**first.facts, "versions": versions}
    found = told(first, replace(first, facts=other))
    assert found["version of numpy"][1] == "1.0"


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
def test_runs_are_called_by_what_tells_them_apart(traits: list[Trait], names: list[str]) -> None:
    assert names_of(traits, ["a", "b", "c"]) == names
