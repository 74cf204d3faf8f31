"""Deterministic pattern search (Hooke and Jeeves) over servo gains, within a work budget.

A direction is one kind of gain on all boards, or one gain of one board. The search follows each
direction while the cost falls, and halves the step after a pass without improvement. It needs no
gradient, which matters because elections make the cost discontinuous.
"""

from collections.abc import Callable, Sequence

from decmesh.tuning.cost import FELL, Evaluation
from decmesh.tuning.gains import KINDS, Gain, Values

STEPS = (1.0, 0.5, 0.25, 0.125)
"""Step sizes in the order used; see `Gain.stepped`."""
ESCAPE_STEPS = (2.0, 4.0)
"""Longer steps, tried only while no candidate stands."""
IMPROVEMENT_MIN = 0.02
"""Among standing candidates, a smaller relative improvement does not justify changing a gain."""


class Search:
    """A search that minimises a cost over the values of some gains."""

    def __init__(
        self, gains: Sequence[Gain], evaluate: Callable[[Values], Evaluation], budget: int
    ) -> None:
        self._gains, self._evaluate, self._budget = gains, evaluate, budget
        self.costs: dict[Values, float] = {}
        """The cost of every candidate evaluated."""
        self.accepted: list[Values] = [tuple(gain.start for gain in gains)]
        """The initial values and each improvement; the last entry is the best."""
        self.work = 0
        self._moves: list[tuple[tuple[int, ...], float]] = []
        """The directions and steps that follow if no further candidate is accepted."""

    @property
    def best_cost(self) -> float:
        """The cost of the best candidate so far."""
        return self._cost(self.accepted[-1])

    def following(self, values: Values) -> list[Values]:
        """Predict the new candidates after `values`, assuming that all are rejected."""
        candidates = dict.fromkeys(self._stepped(*move) for move in self._moves)
        return [other for other in candidates if other != values and other not in self.costs]

    def run(self) -> None:
        """Search until the smallest step gives no improvement or the budget is spent."""
        self._cost(self.accepted[0])
        for step in STEPS:
            while self._pass(step) or (self.best_cost >= FELL and self._escape()):
                pass

    def _escape(self) -> bool:
        return any(self._pass(step) for step in ESCAPE_STEPS)

    def _pass(self, step: float) -> bool:
        """Try every direction both ways; return whether the cost fell."""
        before = len(self.accepted)
        directions = self._directions()
        for place, direction in enumerate(directions):
            improved = len(self.accepted) > before
            self._moves = self._predicted_moves(directions[place:], step, repeated=improved)
            if not self._follow(direction, step):
                self._follow(direction, -step)
        return len(self.accepted) > before

    def _predicted_moves(
        self, remaining: list[tuple[int, ...]], step: float, *, repeated: bool
    ) -> list[tuple[tuple[int, ...], float]]:
        """Return the moves of the rest of this pass and of the next one."""
        passes = (remaining, step), (self._directions(), step if repeated else step / 2)
        return [
            (direction, sign * size)
            for directions, size in passes
            for direction in directions
            for sign in (1, -1)
        ]

    def _directions(self) -> list[tuple[int, ...]]:
        kinds = [
            tuple(i for i, gain in enumerate(self._gains) if gain.kind == kind) for kind in KINDS
        ]
        singles = [(i,) for kind in kinds for i in kind]
        return [direction for direction in dict.fromkeys([*kinds, *singles]) if direction]

    def _follow(self, direction: tuple[int, ...], step: float) -> bool:
        before = len(self.accepted)
        while self.work < self._budget:
            best_cost, values = self.best_cost, self._stepped(direction, step)
            needed = best_cost * (1.0 - IMPROVEMENT_MIN) if best_cost < FELL else best_cost - 1e-3
            if self._cost(values) >= needed:
                break
            self.accepted.append(values)
            self._moves = [move for move in self._moves if move != (direction, -step)]
        return len(self.accepted) > before

    def _stepped(self, direction: tuple[int, ...], step: float) -> Values:
        values = list(self.accepted[-1])
        for i in direction:
            values[i] = self._gains[i].stepped(values[i], step)
        return tuple(values)

    def _cost(self, values: Values) -> float:
        if values not in self.costs:
            self.costs[values], work = self._evaluate(values)
            self.work += work
        return self.costs[values]
