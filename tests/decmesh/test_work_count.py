"""The work behind a progress bar, and the estimate of the time left."""

import pickle
from contextlib import closing, suppress

import pytest

from decmesh.work_count import TimeLeft, WorkCount, count_ticks, expect_ticks, metered


@pytest.fixture
def work():
    with closing(WorkCount(1000)) as work:
        work.is_polled = True
        yield work


def in_worker(meter, ticks):
    with metered(pickle.loads(pickle.dumps(meter))):  # noqa: S301
        count_ticks(ticks)


def test_unfinished_runs_count_up_to_their_share(work):
    first, second = work.start_run(400), work.start_run(400)
    in_worker(first, 100)
    assert work.done == 100
    in_worker(second, 900)
    assert work.done == 500
    work.end_run(second, 400)
    work.start_run(200)
    assert work.done == 500


def test_an_extension_adds_its_most_work_and_returns_the_rest(work):
    meter = work.start_run(400)
    in_worker(meter, 400)
    with metered(pickle.loads(pickle.dumps(meter))):  # noqa: S301
        expect_ticks(3000)
        count_ticks(700)
    assert (work.done, work.total) == (1100, 4000)
    work.end_run(meter, 400)
    assert (work.done, work.total) == (1100, 1700)
    in_worker(work.start_run(600), 900)  # It reuses the counters.
    assert (work.done, work.total) == (1700, 1700)


def test_an_interrupted_local_run_is_not_finished(work):
    with work.local_run(400):
        count_ticks(100)
    with suppress(KeyboardInterrupt), work.local_run(600):
        count_ticks(100)
        raise KeyboardInterrupt
    assert work.done == 500


def test_a_host_without_the_file_still_runs(work):
    pickled = pickle.dumps(work.start_run(400))
    work.close()
    with metered(pickle.loads(pickled)):  # noqa: S301
        count_ticks(100)
    assert work.done == 0


def test_without_a_display_no_file_is_written():
    assert WorkCount(10).start_run(10) is None


def test_runs_that_take_minutes_give_an_estimate():
    time_left = TimeLeft(0.0)
    assert time_left.estimate_s(100.0, 0, 10) is None
    assert time_left.estimate_s(120.0, 1, 10) == pytest.approx(9 * 120.0)
    assert time_left.estimate_s(240.0, 2, 10) == pytest.approx(8 * 120.0)


def test_the_stored_results_of_a_resumed_command_are_forgotten():
    time_left = TimeLeft(0.0)
    estimates_s = [time_left.estimate_s(now_s, 500 + now_s, 1000) for now_s in range(1, 11)]
    assert estimates_s[-1] == pytest.approx(490.0)
