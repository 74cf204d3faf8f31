"""A worker pool on a Dask cluster, which gives the same results as the local pool.

Only enough tasks are submitted to keep the workers busy, so memory use does not grow with the
number of tasks. If a worker dies, Dask restarts its tasks on another worker.
"""

from collections.abc import Callable, Iterable
from concurrent.futures import CancelledError
from itertools import islice
from typing import Any, Generic, Self

from decmesh.extras import missing_extra
from decmesh.failure import FailedError
from decmesh.launch.workers import LostWorkError, Result, Work, raise_lost_work
from protocol.process.exit_codes import ExitCode
from protocol.process.stop_signals import StoppedError

TASKS_PER_THREAD = 2
"""Tasks submitted per cluster thread: one running and one queued."""


class ClusterPool(Generic[Work, Result]):
    """A `WorkerPool` that runs its tasks on the Dask cluster at a scheduler address."""

    def __init__(self, work: Callable[[Work], Result], scheduler: str) -> None:
        """Connect to the scheduler.

        Raises `FailedError` if Dask is not installed or the scheduler is unreachable.
        """
        try:
            from distributed import Client  # noqa: PLC0415 - optional dependency
        except ImportError as error:
            raise missing_extra("sweep", "--scheduler") from error
        try:
            self._client: Any = Client(scheduler, set_as_default=False)
        except (OSError, ValueError) as error:
            line = f"cannot connect to the Dask scheduler at {scheduler}: {error}"
            raise FailedError(ExitCode.NO_NETWORK, line) from error
        self._work = work
        self._pending: dict[Any, Work] = {}
        """Submitted tasks whose results are outstanding, by future."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        self._client.cancel(list(self._pending))
        self._client.close()

    def run_tasks(
        self,
        tasks: Iterable[Work],
        on_result: Callable[[Result], object],
        on_lost: Callable[[Work, LostWorkError], Result] = raise_lost_work,
    ) -> tuple[list[Result], bool]:
        """Run all tasks; see `decmesh.launch.workers.WorkerPool.do`.

        Raises `FailedError` if the connection is lost or a worker cannot import decmesh.
        """
        from distributed import as_completed  # noqa: PLC0415 - as above

        results: list[Result] = []
        todo = iter(tasks)
        try:
            ready = as_completed(self._submit(todo), loop=self._client.loop)
            for future in ready:
                results.append(self._result(future, on_lost))
                on_result(results[-1])
                ready.update(self._submit(todo))
        except StoppedError:
            return results, False
        return results, True

    def _submit(self, todo: Iterable[Work]) -> list[Any]:
        """Submit tasks up to the cluster's current capacity and return their futures."""
        free_slots = TASKS_PER_THREAD * max(1, sum(self._client.nthreads().values())) - len(
            self._pending
        )
        # With pure=False, Dask does not reuse the result of a task with equal arguments.
        submitted = {
            self._client.submit(self._work, task, pure=False): task
            for task in islice(todo, max(0, free_slots))
        }
        self._pending |= submitted
        return list(submitted)

    def _result(self, future: Any, on_lost: Callable[[Work, LostWorkError], Result]) -> Result:
        from distributed.scheduler import KilledWorker  # noqa: PLC0415 - as above

        task = self._pending.pop(future)
        try:
            result: Result = future.result()
        except KilledWorker:
            return on_lost(task, LostWorkError())
        except CancelledError as error:
            raise FailedError(
                ExitCode.PEER_LOST,
                "lost the connection to the Dask cluster; repeat the command with the same --out"
                " to resume",
            ) from error
        except ImportError as error:
            line = (
                f"import failed on a Dask worker: {error}; install this version of decmesh on all"
                " workers"
            )
            raise FailedError(ExitCode.BAD_INPUT, line) from error
        return result
