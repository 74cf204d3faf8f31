"""Files of arcs: what they say, and what is wrong with them in one line."""

from pathlib import Path

import pytest

from deploy.experiments.consensus.arc_file import read_arcs
from deploy.experiments.consensus.graphs import Arc

LEG = "ankle knee  # the ankle hears the knee\nknee hip 1,3-4\n\nhip ankle\n"


def write(folder: Path, text: str) -> Path:
    path = folder / "leg.arcs"
    path.write_text(text, encoding="utf-8")
    return path


def test_a_line_says_who_hears_whom_and_when(tmp_path: Path) -> None:
    found = read_arcs(write(tmp_path, LEG))
    assert found[:2] == ("leg", 3)
    labels = found.labels
    assert sorted(labels) == ["ankle", "hip", "knee"]
    ankle, knee, hip = map(labels.index, ("ankle", "knee", "hip"))
    assert set(found.arcs) == {Arc(knee, ankle), Arc(hip, knee, (1, 3, 4)), Arc(ankle, hip)}


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("", "leg.arcs: no arcs"),
        ("ankle\n", "leg.arcs:1: no sender"),
        ("# leg\nankle ankle\n", "leg.arcs:2: arc from ankle to itself"),
        ("a b\nb a\na b\n", "leg.arcs:3: duplicate arc 'a b'"),
        ("a b 1 2\n", "leg.arcs:1: too many fields"),
        ("a b often\n", "leg.arcs:1: invalid rounds 'often'"),
        ("a b 3-1\n", "invalid rounds"),
        ("a b 0\n", "invalid rounds"),
        ("a b 1-2000\n", "1 to 1,000"),
        (
            "ankle knee\nknee ankle\nhip knee\n",
            "hip to ankle, knee; add an arc such as 'ankle hip'",
        ),
        ("b a\nc a\nd a\ne a\nf a\na b\n", "f to b, a, c, 2 more"),
    ],
)
def test_a_slip_is_one_line_that_says_what_would_do(
    text: str, complaint: str, tmp_path: Path
) -> None:
    with pytest.raises(ValueError, match=complaint) as caught:
        read_arcs(write(tmp_path, text))
    assert len(str(caught.value).splitlines()) == 1
