"""Tests of how the cost of an in-process tick scales, measured in executed lines and not time."""

import gc

import pytest

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from tests.bench.hanging import hanging
from tests.work import lines_run


def executed_lines(boards: int, ticks: int) -> int:
    """Count the lines executed in `ticks` ticks after warm-up, with all boards electing."""
    twin = Twin(hanging(boards))
    while twin.lockstep.plant.tick <= 0:
        twin.tick()
    return lines_run(lambda: [twin.tick() for _ in range(ticks)])


@pytest.mark.slow
def test_tick_cost_is_linear_in_the_number_of_boards() -> None:
    """Twice the boards take twice the work, in plant, boards and frame delivery together.

    The tolerance is 1 %, because the end boards have only one neighbour and the code path of an
    election depends on when the winning urgency arrives.
    """
    first, second, third = (executed_lines(boards, 4) for boards in (16, 32, 64))
    assert third - second == pytest.approx(2 * (second - first), rel=0.01)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["paper", "bursty"])
def test_tick_creates_no_reference_cycles(name: str) -> None:
    """This allows an in-process run to disable the cyclic garbage collector."""
    twin = Twin(load(name, ["run.duration_s=1.2"]))
    for record in twin.run():
        while record.tick == 0 and gc.collect():
            pass  # Collecting the garbage of other tests may release more.
    assert gc.collect() == 0
    assert twin.lockstep.plant.tick > 1000


def test_leaving_a_run_early_re_enables_garbage_collection() -> None:
    for _record in Twin(load("paper")).run():
        assert not gc.isenabled()
        break
    assert gc.isenabled()
