"""The figure of an exact search keeps small probabilities, zeros and bounds apart."""

import pytest
from matplotlib import style

from decmesh.plots.figures import STYLE
from decmesh.studies.consensus.exact.figure import exact_drawing, exact_figure
from decmesh.studies.consensus.exact.rows import NEVER, ExactRow
from decmesh.studies.figure_files import caption_of

pytestmark = pytest.mark.slow

ROW = ExactRow(
    graph="line", boards=3, protocol="max-consensus", rounds=2, loss=1e-4, burst_ms=None,
    outcome="several winners", never=False, fewest_lost=1, fewest_lost_if_tied=1,
    probability=1e-4, probability_min=1e-4, worst_order=2e-4, worst_order_min=2e-4,
    period_s=0.1, mtbf_s=1e3, frames=8, searched_losses=8,
)  # fmt: skip
LIMITED = "not with up to 2"


def row(probability, **fields):
    return ROW._replace(**{"probability": probability, "probability_min": probability} | fields)


def never(**fields):
    return row(0.0, never=True, fewest_lost=NEVER, fewest_lost_if_tied=NEVER, **fields)


def drawn(*rows):
    with style.context(["default", STYLE]):
        return exact_drawing(rows)


def heights(axes):
    return {label.get_text(): label.get_position()[1] for label in axes.get_yticklabels()}


def lines(axes):
    return [line.get_xydata().tolist() for line in axes.lines if line.get_marker() != "None"]


def test_each_r_is_a_line_and_no_line_leads_to_zero():
    losses = (0.1, 0.0, 0.01)
    (axes,) = drawn(*(row(q ** (r - 1), loss=q, rounds=r) for r in (2, 3) for q in losses)).axes
    at = heights(axes)
    assert at["0"] < at["10⁻⁴"] < at["10⁻²"]
    assert lines(axes) == [
        [[0.0, at["0"]]],
        [[0.01, at["10⁻²"]], [0.1, at["10⁻¹"]]],
        [[0.0, at["0"]]],
        [[0.01, at["10⁻⁴"]], [0.1, at["10⁻²"]]],
    ]


def test_a_limited_search_is_drawn_at_its_upper_bound_and_not_as_never():
    fields = {"fewest_lost": LIMITED, "fewest_lost_if_tied": LIMITED, "searched_losses": 2}
    figure = drawn(row(1e-9, probability_min=0.0, **fields))
    (axes,) = figure.axes
    top, zero = [1e-4, heights(axes)["10⁻⁹"]], [1e-4, heights(axes)["0"]]
    assert lines(axes) == [[top], [top, zero]]
    assert "several winners with R = 2: not with up to 2 lost frames." in caption_of(figure)
    assert "upper bound" in caption_of(figure)


def test_only_an_impossible_outcome_is_called_never():
    tied = row(0.0, protocol="tied", fewest_lost=NEVER)
    figure = drawn(never(protocol="quorum"), tied, row(0.0, loss=0.0), never(outcome="no winner"))
    assert [line for line in caption_of(figure).splitlines() if "R = 2" in line] == [
        "Line, 3 boards, quorum: several winners with R = 2: never.",
        "Line, 3 boards, tied: several winners with R = 2: found only with equal urgencies.",
    ]
    assert not any(owner.texts for owner in (figure, *figure.axes))
    assert "No winner: never" in caption_of(figure)


def test_networks_and_bursts_have_columns_of_their_own():
    figure = drawn(ROW, row(0.1, boards=4), row(0.1, graph="_net"), row(0.1, burst_ms=30.0))
    assert [" ".join(axes.get_title("left").split()) for axes in figure.axes] == [
        "Line, 3 boards, max-consensus",
        "Line, 4 boards, max-consensus",
        "_net, 3 boards, max-consensus",
        "Line, 3 boards, max-consensus, bursts of 30 ms",
    ]
    assert "independent" not in caption_of(figure)


@pytest.mark.parametrize("probability", [5e-324, 0.5, 1.0])
def test_extreme_probabilities_lie_inside_the_panel(probability):
    (axes,) = drawn(row(probability), row(1.0, rounds=1), never(rounds=9)).axes
    low, high = axes.get_ylim()
    assert all(low < y < high for line in lines(axes) for _, y in line)
    assert lines(axes)[0][1][1] > heights(axes)["0"]


def test_the_same_rows_give_the_same_files(tmp_path):
    first, second = (exact_figure([never()], tmp_path / name) for name in "ab")
    assert [path.name for path in first] == ["a.svg", "a.png", "a.caption.txt"]
    assert [path.read_bytes() for path in first] == [path.read_bytes() for path in second]


def test_failed_is_the_first_rate_of_max_consensus_only():
    failed = row(0.1, outcome="no agreement")
    first, _ = drawn(ROW, failed).axes
    assert first.get_ylabel().startswith("Failed")
    assert lines(first) == [[[1e-4, -1.0]]]
    assert drawn(failed._replace(protocol="quorum")).axes[0].get_ylabel().startswith("No agreement")


def test_a_sweep_of_rounds_has_a_line_for_each_loss():
    rows = [row(q ** (r - 1), loss=q, rounds=r) for r in (2, 3, 4) for q in (0.01, 0.1)]
    (axes,) = drawn(*rows).axes
    assert axes.get_xlabel() == "Rounds per election, R"
    assert [[*line.get_xdata()] for line in axes.lines] == [[2, 3, 4]] * 2
    heights = [height for line in axes.lines for height in line.get_ydata()]
    assert heights == pytest.approx([-2, -4, -6, -1, -2, -3])
