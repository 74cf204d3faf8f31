"""Tables of human responses, in the forms in which common tools save them."""

from random import Random

import numpy as np
import pytest

from decmesh.studies.posture.response_file import read_responses

PARTS = np.random.default_rng(1).normal(size=(4, 22)).round(4)
ROWS = [",".join(map(str, row)) for row in PARTS]
INTERLEAVED = PARTS.reshape(4, 2, 11).transpose(0, 2, 1).reshape(4, 22)


@pytest.mark.parametrize(
    "lines",
    [
        ["Group 2, eyes closed", "", *ROWS, "," * 21],
        [row.replace(",", ";").replace(".", ",") for row in ROWS],
        [row.replace(",", " ") for row in ROWS],
        [",".join(map(str, range(22))), *ROWS],
        ["," + ",".join(map(str, range(22))), *(f"{i},{row}" for i, row in enumerate(ROWS))],
        [f"S{i},{row}" for i, row in enumerate(ROWS)],
        [
            "age," + ",".join(f"Re {i},Im {i}" for i in range(11)),
            *("30," + ",".join(map(str, row)) for row in INTERLEAVED),
        ],
    ],
)
def test_saved_forms_give_the_same_responses(tmp_path, lines):
    (tmp_path / "h.csv").write_text("\r\n".join(lines), encoding="utf-8-sig")
    assert np.array_equal(read_responses(tmp_path / "h.csv"), PARTS[:, :11] + 1j * PARTS[:, 11:])


def test_an_invalid_first_row_is_not_taken_for_a_title(tmp_path):
    (tmp_path / "h.csv").write_text("\n".join(["", "nan," + ROWS[0].partition(",")[2], *ROWS]))
    with pytest.raises(ValueError, match="line 2, column 1"):
        read_responses(tmp_path / "h.csv")


NAMES = [f"{part}_{band}" for part in ("re", "im") for band in range(1, 12)]
HERTZ = [0.05, 0.15, 0.3, 0.4, 0.55, 0.7, 0.9, 1.1, 1.35, 1.75, 2.2]
NAMED = [NAMES, [f"{part} {hz} Hz" for part in ("Real", "Imag") for hz in HERTZ]]
UNCLEAR = [
    [f"{part}H{band}" for part in ("Re", "Im") for band in range(1, 12)],
    [f"{part}_{band}" for part in ("gain", "phase") for band in range(1, 12)],
    ["re_2", *NAMES[1:]],
    [*range(1, 12)] * 2,
]


def read(folder, rows, delimiter=",", mark="."):
    text = "\r\n".join(delimiter.join(map(str, row)) for row in rows)
    (folder / "h.csv").write_text(text.replace(".", mark), encoding="utf-8-sig")
    responses = read_responses(folder / "h.csv")
    return np.hstack([responses.real, responses.imag])


@pytest.mark.parametrize("seed", range(60))
def test_any_spelling_gives_the_clean_responses_or_is_rejected(tmp_path, seed):
    random = Random(seed)
    names = random.choice([*NAMED * 3, *UNCLEAR])
    order = random.sample(range(22), 22)
    rows = [["subject", *(names[i] for i in order)]]
    rows += [[f"S{i}", *row[order]] for i, row in enumerate(PARTS)]
    if summary := random.choice(["", "", "", "Mean", "SD", "total:"]):
        rows.insert(random.randint(1, len(rows)), [summary, *PARTS.mean(axis=0)[order]])
    form = random.choice([",.", ";,", "\t,", "\t."])
    if names in NAMED and not summary:
        assert np.array_equal(read(tmp_path, rows, *form), PARTS)
    else:
        with pytest.raises(ValueError, match=r"re_1 to re_11|labels a statistic"):
            read(tmp_path, rows, *form)


@pytest.mark.parametrize("labels", [HERTZ * 2, sorted(HERTZ * 2), sorted(range(22), key=str)])
def test_a_row_of_labels_is_not_a_response(tmp_path, labels):
    with pytest.raises(ValueError, match="line 1 looks like a header"):
        read(tmp_path, [labels, *PARTS])


def test_names_that_count_the_columns_must_be_in_order(tmp_path):
    names = [f"V{i}" for i in range(1, 23)]
    assert np.array_equal(read(tmp_path, [names, *PARTS]), PARTS)
    with pytest.raises(ValueError, match="header 'V1,V10"):
        read(tmp_path, [sorted(names), *PARTS])


def test_the_headers_of_r_and_numpy_are_read(tmp_path):
    numbered = [[i, *row[::-1]] for i, row in enumerate(PARTS, 1)]
    assert np.array_equal(read(tmp_path, [NAMES[::-1], *numbered], " "), PARTS)
    comment = ["#", ",".join(NAMES[::-1])]
    assert np.array_equal(read(tmp_path, [comment, *PARTS[:, ::-1]], " "), PARTS)
