"""Evaluation of a search's next candidates on other cores, before it asks for them.

Most candidates are rejected, so the search can predict its next ones. They are dealt out in turn to
this process and its forks. A wrong prediction discards their work and does not affect the result.
"""

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from functools import partial
from itertools import cycle

from decmesh.isolation.forks import prefetch_in_fork
from decmesh.tuning.cost import Evaluation
from decmesh.tuning.gains import Values

Results = Iterator[tuple[float, int]]


class Lookahead:
    """Evaluates candidates with a pure function of their values and the cost to beat."""

    def __init__(self, evaluate: Callable[[Values, float], Evaluation], processes: int) -> None:
        self._evaluate, self._processes = evaluate, processes
        self._forks = ExitStack()
        self._expected: deque[tuple[tuple[Values, float], Results]] = deque()

    def evaluate(self, values: Values, to_beat: float, following: Sequence[Values]) -> Evaluation:
        """Evaluate a candidate. `following` are the next ones, unless one is accepted."""
        if not self._expected or self._expected[0][0] != (values, to_beat):
            self._start([values, *following], to_beat)
        _, results = self._expected.popleft()
        return Evaluation(*next(results))

    def close(self) -> None:
        """Stop the forks."""
        self._expected.clear()
        self._forks.close()

    def _start(self, candidates: Sequence[Values], to_beat: float) -> None:
        self.close()
        count = min(self._processes, len(candidates))
        own, *others = (partial(self._results, candidates[i::count], to_beat) for i in range(count))
        streams = [
            own(),
            *(self._forks.enter_context(prefetch_in_fork(work, count)) for work in others),
        ]
        self._expected += zip([(values, to_beat) for values in candidates], cycle(streams))

    def _results(self, candidates: Sequence[Values], to_beat: float) -> Results:
        for values in candidates:
            cost, work = self._evaluate(values, to_beat)
            yield float(cost), int(work)  # A fork can send only built-in types.
