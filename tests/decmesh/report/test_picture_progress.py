"""The progress of drawing a report's pictures."""

from matplotlib.figure import Figure

from decmesh.report.pictures import Pictures


def test_progress_counts_each_picture_once():
    pictures, steps = Pictures(several=False), list[float]()
    for name in "abcd":
        pictures.add(name, lambda: Figure((0.2, 0.2)))
    pictures.draw(steps.append)
    assert sum(steps) == 4
    assert min(steps) >= 0
