"""The connection between a board's tick and its election."""

from collections.abc import Callable, Sequence
from typing import Protocol

from module_agent.firmware.election.epochs import Election, NoElection, ReceivedGossip
from protocol.wire.compact import compact_urgency
from protocol.wire.frames import Observation


class Voter(Protocol):
    """The part that enters a board's urgency in the election, and has its result."""

    @property
    def enabled(self) -> bool:
        """The enabling variable y of a board that drives its joint."""
        ...

    def vote(
        self, round_: int, urgency: float, votes: Sequence[ReceivedGossip], observation: Observation
    ) -> None:
        """Take part in the election for one tick. Raises `FaultError` if a custom rule fails."""
        ...


class PlainVoter:
    """A voter that always competes, and whose y is that of the election.

    `awaited_links` returns the links on which a complete round needs a vote.
    """

    def __init__(
        self,
        election: Election | NoElection,
        awaited_links: Callable[[Observation], list[int]],
        *,
        compact_frames: bool,
    ) -> None:
        self._election, self._awaited_links = election, awaited_links
        self._compact_frames = compact_frames

    @property
    def enabled(self) -> bool:
        """The result of the last election."""
        return self._election.enabled

    def vote(
        self, round_: int, urgency: float, votes: Sequence[ReceivedGossip], observation: Observation
    ) -> None:
        """Run a round if one is due."""
        if not self._election.due(round_):
            return
        if self._compact_frames:  # The board must compare the value that its neighbours receive.
            urgency = compact_urgency(urgency)
        self._election.tick(round_, urgency, votes, self._awaited_links(observation))
