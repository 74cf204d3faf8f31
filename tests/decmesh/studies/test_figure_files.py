"""The caption of a figure is a text file beside its pictures."""

import pytest
from matplotlib.figure import Figure

from decmesh.studies.figure_files import save_figure, set_caption
from decmesh.user_files.kept_files import keeping_files

pytestmark = pytest.mark.slow


def saved(stem, *notes):
    set_caption(figure := Figure(figsize=(0.2, 0.2)), *notes)
    figure.add_axes((0, 0, 1, 1)).set(xticks=[], yticks=[])
    return [path.read_bytes() for path in save_figure(lambda: figure, stem)]


def test_the_caption_is_not_in_the_pictures(tmp_path):
    *pictures, caption = saved(tmp_path / "a", "_first $1°$", "", "膝 \x1b\udcff")
    assert caption.decode() == "_first $1°$\n膝 \\x1b\\udcff\n"
    assert pictures == saved(tmp_path / "b", "Other.")[:-1]


def test_an_edited_caption_is_kept_and_an_unedited_one_is_replaced(tmp_path):
    with keeping_files(tmp_path, print):
        saved(tmp_path / "runs", "First.")
        saved(tmp_path / "runs", "Second.")
        (tmp_path / "runs.caption.txt").write_text("Edited.")
        saved(tmp_path / "runs", "Third.")
    texts = {path.name: path.read_text() for path in tmp_path.glob("*.txt")}
    assert texts == {"runs.caption.txt": "Third.\n", "runs.caption.kept-1.txt": "Edited."}
