"""The syntax of `--vary`: lists, steps, factors, keys that change together, and sampling."""

import pytest

from decmesh.studies.study.design import (
    DesignError,
    axes,
    cell_of,
    parse_vary,
    points,
    step_warnings,
)


def values(text: str) -> list[str]:
    """Return the values of one key, in the order of the runs."""
    (key,) = (varied.key for varied in parse_vary(text))
    return [point[key] for point in points([parse_vary(text)])]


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
def test_lists_and_ranges_expand_to_their_values(text: str, expected: list[str]) -> None:
    assert values(text) == expected


def test_separate_options_are_crossed_and_keys_of_one_option_are_zipped() -> None:
    crossed = points([parse_vary("a=1,2"), parse_vary("b=3,4")])
    assert [tuple(point.values()) for point in crossed] == [
        ("1", "3"),
        ("1", "4"),
        ("2", "3"),
        ("2", "4"),
    ]
    assert points([parse_vary("a=1,2 b=3:4:1")]) == [{"a": "1", "b": "3"}, {"a": "2", "b": "4"}]


@pytest.mark.parametrize("sampling", ["latin", "random"])
def test_samples_lie_in_their_ranges_and_steps_and_cross_the_lists(sampling: str) -> None:
    given = [parse_vary("a=-1:1 b=2:8:2"), parse_vary("c=x,y")]
    sampled = points(given, 8, sampling, seed=3)  # type: ignore[arg-type]
    assert sampled == points(given, 8, sampling, seed=3)  # type: ignore[arg-type]
    assert len(sampled) == 16
    assert all(-1.0 <= float(point["a"]) <= 1.0 for point in sampled)
    assert {point["b"] for point in sampled} <= {"2", "4", "6", "8"}
    assert [point["c"] for point in sampled] == ["x", "y"] * 8
    assert axes(given, in_samples=True) == ["a", "b", "c"]


def test_a_latin_hypercube_has_one_point_in_each_part_of_each_range() -> None:
    sampled = points([parse_vary("a=0:1"), parse_vary("b=0:10")], 10)
    assert sorted(int(10 * float(point["a"])) for point in sampled) == list(range(10))
    assert sorted(int(float(point["b"])) for point in sampled) == list(range(10))


@pytest.mark.parametrize(
    ("given", "error"),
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
def test_invalid_design_is_rejected(given: list[str], error: str) -> None:
    with pytest.raises(DesignError, match=error):
        points([parse_vary(text) for text in given])


def test_sampling_without_a_range_is_rejected() -> None:
    with pytest.raises(DesignError, match="KEY=LOW:HIGH"):
        points([parse_vary("a=1,2")], 5)


@pytest.mark.parametrize(
    ("text", "warnings"),
    [("a=0:1:5", 1), ("a=1:2:x3", 1), ("a=0:1:1", 0), ("a=0:1", 0), ("a=1", 0)],
)
def test_a_step_beyond_the_range_is_reported(text, warnings):
    assert len(list(step_warnings([parse_vary(text)]))) == warnings


def test_samples_and_seeds_count_against_the_run_limit():
    with pytest.raises(DesignError, match="6,000,000,000 runs"):
        points([parse_vary("a=0:1"), parse_vary("b=1,2")], 10**9, runs_per_point=3)


def test_values_other_than_numbers_and_strings_are_stored_as_text():
    texts = ["[1, true]", "{a=1}", "nan", "2025-01-01", "9" * 30]
    assert [cell_of(text) for text in [".5", "'a'", *texts]] == [0.5, "a", *texts]


@pytest.mark.parametrize("samples", [None, 3])
@pytest.mark.parametrize(
    ("joined", "expected"),
    [
        ("a=1,2,3 b=4,5,6", ["a"]),
        ("a=x,x,y b=4,12,20", ["b"]),
        ("a=1,1.0,2 b=4,12,20", ["b"]),
        ("a=x,x,y b=4,12,4", ["a", "b"]),
    ],
)
def test_the_axes_keep_joined_points_apart(
    joined: str, expected: list[str], samples: int | None
) -> None:
    given = [parse_vary(joined), parse_vary("c=0:1" if samples else "c=0:1:0.5")]
    keys = axes(given, in_samples=samples is not None)
    assert keys == [*expected, "c"]
    places = {tuple(cell_of(point[key]) for key in keys) for point in points(given, samples)}
    assert len(places) == 9
