"""What is typed after --vary: lists, steps, factors, keys in step, and points that are drawn."""

import pytest

from decmesh.studies.study.design import DesignError, axes, cell_of, points, read, step_warnings


def values(text: str) -> list[str]:
    """What one key is set to, one run after the other."""
    (key,) = (one.key for one in read(text))
    return [point[key] for point in points([read(text)])]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("election.period_s=0.05,0.1, 0.2", ["0.05", "0.1", "0.2"]),
        ("link.loss=0:0.5:0.1", ["0", "0.1", "0.2", "0.3", "0.4", "0.5"]),
        ("a=[[1,2],[3]],[{b=[1], c='], d=2'}]", ["[[1,2],[3]]", "[{b=[1], c='], d=2'}]"]),
        ("a=it's,'b, c=d',one's", ["it's", "'b, c=d'", "one's"]),
        ("run.seed=8:12:3", ["8", "11"]),
        ("board.hip.reference_deg=-1:1:1", ["-1", "0", "1"]),
        ("board.*.servo.kd_s=0.01:0.1:x3", ["0.01", "0.03", "0.09"]),
        ("election.incomplete=each-side,keep-last", ["each-side", "keep-last"]),
        ("election=hysteresis:Hysteresis", ["hysteresis:Hysteresis"]),
        ("link=[{loss = 0.1, link = 'all'}], []", ["[{loss = 0.1, link = 'all'}]", "[]"]),
        ("description='a, b'", ["'a, b'"]),
    ],
)
def test_values_are_as_typed(text: str, expected: list[str]) -> None:
    assert values(text) == expected


def test_what_is_given_separately_is_crossed_and_together_goes_in_step() -> None:
    crossed = points([read("a=1,2"), read("b=3,4")])
    assert [tuple(point.values()) for point in crossed] == [
        ("1", "3"),
        ("1", "4"),
        ("2", "3"),
        ("2", "4"),
    ]
    assert points([read("a=1,2 b=3:4:1")]) == [{"a": "1", "b": "3"}, {"a": "2", "b": "4"}]


@pytest.mark.parametrize("sampling", ["latin", "random"])
def test_samples_lie_in_their_ranges_and_steps_and_cross_the_lists(sampling: str) -> None:
    given = [read("a=-1:1 b=2:8:2"), read("c=x,y")]
    found = points(given, 8, sampling, seed=3)  # type: ignore[arg-type]
    assert found == points(given, 8, sampling, seed=3)  # type: ignore[arg-type]
    assert len(found) == 16
    assert all(-1.0 <= float(point["a"]) <= 1.0 for point in found)
    assert {point["b"] for point in found} <= {"2", "4", "6", "8"}
    assert [point["c"] for point in found] == ["x", "y"] * 8
    assert axes(given, in_samples=True) == ["a", "b", "c"]


def test_a_latin_hypercube_has_one_point_in_each_part_of_each_range() -> None:
    found = points([read("a=0:1"), read("b=0:10")], 10)
    assert sorted(int(10 * float(point["a"])) for point in found) == list(range(10))
    assert sorted(int(float(point["b"])) for point in found) == list(range(10))


@pytest.mark.parametrize(
    ("given", "complaint"),
    [
        (["a"], "expected KEY=VALUES"),
        (["a="], "expected KEY=VALUES"),
        (["a=1:0:1"], "invalid range"),
        (["a=,"], "expected KEY=VALUES"),
        (["a=[1,2"], "not closed"),
        (["a=1:0.5:3"], "LOW:HIGH:STEP"),
        (["a=0:1e99999999999999999999:1"], "too large"),
        (["a=1:2:x1.00000000000000000001"], "above 1"),
        (["a=0:1"], "LOW:HIGH:STEP"),
        (["a=0:1:0"], "positive"),
        (["a=0:1:x2"], "start above 0"),
        (["a=0:1:1e-9"], "more than 1,000,000 values"),
        (["a=1,2 b=1,2,3"], "a has 2, b has 3"),
        (["a=1,2", "a=3"], "a is given twice"),
        (["a=0:1999:1", "b=0:1999:1"], "4,000,000 runs"),
    ],
)
def test_what_cannot_be_is_said(given: list[str], complaint: str) -> None:
    with pytest.raises(DesignError, match=complaint):
        points([read(text) for text in given])


def test_without_a_range_there_is_nothing_to_draw_from() -> None:
    with pytest.raises(DesignError, match="KEY=LOW:HIGH"):
        points([read("a=1,2")], 5)


@pytest.mark.parametrize(
    ("text", "warnings"),
    [("a=0:1:5", 1), ("a=1:2:x3", 1), ("a=0:1:1", 0), ("a=0:1", 0), ("a=1", 0)],
)
def test_a_step_beyond_the_range_is_reported(text, warnings):
    assert len(list(step_warnings([read(text)]))) == warnings


def test_samples_and_seeds_count_against_the_run_limit():
    with pytest.raises(DesignError, match="6,000,000,000 runs"):
        points([read("a=0:1"), read("b=1,2")], 10**9, runs_per_point=3)


def test_a_row_holds_other_values_than_numbers_and_strings_as_typed():
    texts = ["[1, true]", "{a=1}", "nan", "2025-01-01", "9" * 30]
    assert [cell_of(text) for text in [".5", "'a'", *texts]] == [0.5, "a", *texts]
