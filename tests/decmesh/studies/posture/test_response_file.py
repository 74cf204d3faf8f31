"""Tables of human responses, in the forms in which common tools save them."""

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
