"""The published human groups, and the score computed from a set of human responses."""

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
    """Return synthetic responses whose parts are correlated."""
    rng = np.random.default_rng(seed)
    mixed = rng.normal(size=(count, 22)) @ rng.normal(size=(22, 22)) + 1.0
    return mixed[:, :11] + 1j * mixed[:, 11:]


def test_groups_are_complete_and_use_the_band_frequencies() -> None:
    groups = human_groups()
    assert len(groups) == 9
    for group in groups.values():
        assert np.allclose(group.frequencies_hz, centres_hz(BANDS, 20.0))
        assert group.responses in (49, 113)
        assert np.all(group.gain > group.gain_deviation)
        assert np.all(np.diff(group.phase_deg) < 50.0)


def test_mean_body_sway_response_has_the_published_gain_and_phase() -> None:
    """The values are |mean| and phase of 113 responses, from VittorioFreiburg/FRF-statistics."""
    group = human_groups()["com closed"]
    published = [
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
    assert np.allclose(np.abs(group.mean), published, atol=1e-3)
    unwrapped_deg = np.degrees(np.unwrap(np.angle(group.mean)))
    assert np.allclose(unwrapped_deg, group.phase_deg, atol=0.1)
    assert np.all(group.gain >= np.abs(group.mean))


def test_score_matches_the_published_formula() -> None:
    sample = responses()
    parts = np.hstack([sample.real, sample.imag])
    s = np.diag(np.concatenate([WEIGHTS, WEIGHTS]))
    difference = parts[3] - parts.mean(axis=0)
    expected = np.sqrt(difference @ s @ np.linalg.solve(np.cov(parts.T), s @ difference))
    assert np.isclose(human_likeness(sample).score(sample[3]), expected)


def test_score_is_zero_at_the_mean_and_proportional_to_the_distance() -> None:
    sample = responses()
    likeness = human_likeness(sample)
    mean, offset = sample.mean(axis=0), sample[0] - sample.mean(axis=0)
    assert np.isclose(likeness.score(mean), 0.0, atol=1e-9)
    assert np.isclose(likeness.score(mean + 3.0 * offset), 3.0 * likeness.score(mean + offset))


@pytest.mark.slow
def test_frequencies_are_weighted_by_the_stimulus() -> None:
    """The same distance counts 0.033 times as much at 2.2 Hz as at 0.05 Hz.

    The parts of this set are independent, so C is nearly the identity and only the weights matter.
    """
    rng = np.random.default_rng(2)
    sample = rng.normal(size=(200_000, 11)) + 1j * rng.normal(size=(200_000, 11))
    likeness = human_likeness(sample)
    low, high = sample.mean(axis=0), sample.mean(axis=0)
    low, high = low + np.eye(11)[0], high + np.eye(11)[10]
    assert np.isclose(likeness.score(high) / likeness.score(low), 0.03299, rtol=0.02)


def test_responses_are_read_from_matlab_and_csv_files(tmp_path: Path) -> None:
    sample = responses()
    savemat(tmp_path / "set.mat", {"SET": sample})
    assert np.array_equal(read_responses(tmp_path / "set.mat"), sample)
    np.savetxt(tmp_path / "set.csv", np.hstack([sample.real, sample.imag]), delimiter=",")
    assert np.allclose(read_responses(tmp_path / "set.csv"), sample)


@pytest.mark.parametrize(
    ("name", "text", "error"),
    [
        ("a.csv", "1,2,3\n", "22 numbers"),
        ("a.csv", ",".join(["1"] * 22) + "\n3\n", "line 2, column 2"),
        ("a.csv", "one,two\n", "no rows of numbers"),
        ("a.mat", "no matrix\n" * 40, "MATLAB file"),
        ("a.mat", "", "MATLAB file"),
    ],
)
def test_invalid_response_file_is_rejected(
    tmp_path: Path, name: str, text: str, error: str
) -> None:
    (tmp_path / name).write_text(text, encoding="utf-8")
    with pytest.raises(ValueError, match=error):
        read_responses(tmp_path / name)


def test_responses_with_a_singular_covariance_are_rejected() -> None:
    for count in (0, 22):
        with pytest.raises(ValueError, match="at least 23"):
            human_likeness(responses(count=count))
    repeated = np.tile(responses(count=5), (10, 1))
    with pytest.raises(ValueError, match="dependent"):
        human_likeness(repeated)
