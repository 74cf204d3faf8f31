"""Groups of humans, and the score that a set of human responses gives."""

from pathlib import Path

import numpy as np
import pytest
from scipy.io import savemat

from decmesh.studies.posture.frequency_response import BANDS, Complexes, centres_hz
from decmesh.studies.posture.humans import (
    WEIGHTS,
    human_groups,
    human_likeness,
)
from decmesh.studies.posture.response_file import read_responses


def responses(count: int = 60, seed: int = 5) -> Complexes:
    """A set that is like no human's, with parts that depend on each other."""
    chance = np.random.default_rng(seed)
    mixed = chance.normal(size=(count, 22)) @ chance.normal(size=(22, 22)) + 1.0
    return mixed[:, :11] + 1j * mixed[:, 11:]


def test_groups_are_complete_and_at_the_bands() -> None:
    groups = human_groups()
    assert len(groups) == 9
    for group in groups.values():
        assert np.allclose(group.frequencies_hz, centres_hz(BANDS, 20.0))
        assert group.responses in (49, 113)
        assert np.all(group.gain > group.gain_deviation)
        assert np.all(np.diff(group.phase_deg) < 50.0)


def test_the_mean_response_of_body_sway_has_the_printed_gain_and_phase() -> None:
    """Repository VittorioFreiburg/FRF-statistics: |mean| and phase of the mean of 113 responses."""
    group = human_groups()["com closed"]
    printed = [
        3.1537,
        4.3654,
        4.2455,
        4.1634,
        3.6925,
        2.8995,
        2.2268,
        1.6460,
        1.1451,
        0.5438,
        0.2250,
    ]
    assert np.allclose(np.abs(group.mean), printed, atol=1e-3)
    turned = np.degrees(np.unwrap(np.angle(group.mean)))
    assert np.allclose(turned, group.phase_deg, atol=0.1)
    assert np.all(group.gain >= np.abs(group.mean))


def test_the_score_is_the_printed_formula() -> None:
    found = responses()
    parts = np.hstack([found.real, found.imag])
    s = np.diag(np.concatenate([WEIGHTS, WEIGHTS]))
    apart = parts[3] - parts.mean(axis=0)
    expected = np.sqrt(apart @ s @ np.linalg.solve(np.cov(parts.T), s @ apart))
    assert np.isclose(human_likeness(found).score(found[3]), expected)


def test_the_mean_of_a_set_is_at_no_distance_and_the_score_grows_with_it() -> None:
    found = responses()
    likeness = human_likeness(found)
    mean, away = found.mean(axis=0), found[0] - found.mean(axis=0)
    assert np.isclose(likeness.score(mean), 0.0, atol=1e-9)
    assert np.isclose(likeness.score(mean + 3.0 * away), 3.0 * likeness.score(mean + away))


@pytest.mark.slow
def test_the_weight_of_a_frequency_is_that_of_the_stimulus() -> None:
    """A set whose parts are independent: at 2.2 Hz the same distance counts 0.033 of that at 0.05.

    In such a set C is nearly one, so the ratio is that of the weights.
    """
    chance = np.random.default_rng(2)
    found = chance.normal(size=(200_000, 11)) + 1j * chance.normal(size=(200_000, 11))
    likeness = human_likeness(found)
    low, high = found.mean(axis=0), found.mean(axis=0)
    low, high = low + np.eye(11)[0], high + np.eye(11)[10]
    assert np.isclose(likeness.score(high) / likeness.score(low), 0.03299, rtol=0.02)


def test_sets_are_read_from_both_kinds_of_file(tmp_path: Path) -> None:
    found = responses()
    savemat(tmp_path / "set.mat", {"SET": found})
    assert np.array_equal(read_responses(tmp_path / "set.mat"), found)
    np.savetxt(tmp_path / "set.csv", np.hstack([found.real, found.imag]), delimiter=",")
    assert np.allclose(read_responses(tmp_path / "set.csv"), found)


@pytest.mark.parametrize(
    ("name", "text", "complaint"),
    [
        ("a.csv", "1,2,3\n", "22 numbers"),
        ("a.csv", ",".join(["1"] * 22) + "\n3\n", "line 2, column 2"),
        ("a.csv", "one,two\n", "no rows of numbers"),
        ("a.mat", "no matrix\n" * 40, "MATLAB file"),
        ("a.mat", "", "MATLAB file"),
    ],
)
def test_another_file_is_refused_in_a_line(
    tmp_path: Path, name: str, text: str, complaint: str
) -> None:
    (tmp_path / name).write_text(text, encoding="utf-8")
    with pytest.raises(ValueError, match=complaint):
        read_responses(tmp_path / name)


def test_a_set_without_a_covariance_has_no_score() -> None:
    for count in (0, 22):
        with pytest.raises(ValueError, match="at least 23"):
            human_likeness(responses(count=count))
    alike = np.tile(responses(count=5), (10, 1))
    with pytest.raises(ValueError, match="dependent"):
        human_likeness(alike)
