"""The workers of a Dask cluster in place of this machine's: the same work, the same results.

Rule: a cluster gets as much as keeps its workers busy, and no more, so that a million pieces need
      no memory anywhere. Dask starts the pieces of a worker that dies again, on another one.
"""

from collections.abc import Callable, Iterable
from concurrent.futures import CancelledError
from itertools import islice
from typing import Any, Generic, Self

from decmesh.extras import missing_extra
from decmesh.failure import FailedError
from decmesh.launch.workers import LostWorkError, Result, Work, insist
from protocol.process.exit_codes import ExitCode
from protocol.process.stop_signals import StoppedError

WAITING = 2
"""Pieces for each thread of the cluster: one to do, and one to go on with."""


class ClusterPool(Generic[Work, Result]):
    """The workers of a cluster, by the address of its scheduler; see `decmesh.launch.workers`."""

    def __init__(self, work: Callable[[Work], Result], scheduler: str) -> None:
        """Raises `FailedError` if Dask is not installed, or nobody answers there."""
        try:
            from distributed import Client  # noqa: PLC0415 - an extra: few have a cluster
        except ImportError as error:
            raise missing_extra("sweep", "--scheduler") from error
        try:
            self._client: Any = Client(scheduler, set_as_default=False)
        except (OSError, ValueError) as error:
            line = f"cannot connect to the Dask scheduler at {scheduler}: {error}"
            raise FailedError(ExitCode.NO_NETWORK, line) from error
        self._work = work
        self._waited: dict[Any, Work] = {}
        """What the cluster is doing, by its future result."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        self._client.cancel(list(self._waited))
        self._client.close()

    def do(
        self,
        pieces: Iterable[Work],
        on_result: Callable[[Result], object],
        given_up: Callable[[Work, LostWorkError], Result] = insist,
    ) -> tuple[list[Result], bool]:
        """Do all pieces; see `decmesh.launch.workers.WorkerPool.do`.

        Raises `FailedError` if the cluster goes away, or has no decmesh.
        """
        from distributed import as_completed  # noqa: PLC0415 - as above

        results: list[Result] = []
        todo = iter(pieces)
        try:
            ready = as_completed(self._begun(todo), loop=self._client.loop)
            for future in ready:
                results.append(self._result(future, given_up))
                on_result(results[-1])
                ready.update(self._begun(todo))
        except StoppedError:
            return results, False
        return results, True

    def _begun(self, todo: Iterable[Work]) -> list[Any]:
        """Hand pieces to the cluster, as many as it has room for; it may have grown."""
        room = WAITING * max(1, sum(self._client.nthreads().values())) - len(self._waited)
        # None is like another, so nothing may be taken for known.
        begun = {
            self._client.submit(self._work, piece, pure=False): piece
            for piece in islice(todo, max(0, room))
        }
        self._waited |= begun
        return list(begun)

    def _result(self, future: Any, given_up: Callable[[Work, LostWorkError], Result]) -> Result:
        from distributed.scheduler import KilledWorker  # noqa: PLC0415 - as above

        piece = self._waited.pop(future)
        try:
            result: Result = future.result()
        except KilledWorker:
            return given_up(piece, LostWorkError())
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
