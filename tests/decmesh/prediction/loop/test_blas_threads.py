"""A script's analyses use one BLAS thread, and leave the script's own setting as it was."""

import os
from contextlib import ExitStack

import numpy as np
import pytest
from threadpoolctl import threadpool_info, threadpool_limits

import decmesh
from decmesh.prediction.loop.blas_threads import one_blas_thread


def blas_threads():
    return {pool["num_threads"] for pool in threadpool_info() if pool["user_api"] == "blas"}


@pytest.mark.parametrize(("variable", "expected"), [(None, 1), ("2", 2)])
def test_a_check_limits_the_threads_unless_the_user_did(variable, expected, monkeypatch):
    robot, seen, eigvals = decmesh.Scenario("paper"), set(), np.linalg.eigvals
    robot.check()  # This loads every BLAS that the analysis uses.
    if not blas_threads():
        pytest.skip("this BLAS has no thread pool")

    def spy(matrix):
        seen.update(seen or blas_threads())
        return eigvals(matrix)

    monkeypatch.setattr(np.linalg, "eigvals", spy)
    monkeypatch.delenv("OPENBLAS_NUM_THREADS", raising=False)
    if variable:
        monkeypatch.setenv("OPENBLAS_NUM_THREADS", variable)
    with threadpool_limits(2, "blas"):
        robot.changed({"run.seed": expected}).check()
        assert blas_threads() == {2}
    assert seen == {expected}
    assert os.environ.get("OPENBLAS_NUM_THREADS") == variable


def test_overlapping_checks_restore_the_threads_if_the_first_ends_first(monkeypatch):
    monkeypatch.delenv("OPENBLAS_NUM_THREADS", raising=False)
    with threadpool_limits(2, "blas"):
        before = blas_threads()
        with ExitStack() as second, one_blas_thread():
            second.enter_context(one_blas_thread())
        assert blas_threads() == before
