"""Leases: the winner of a quorum election is enabled for a fixed time only.

A lease starts at the latch and ends one round before the next latch, unless the board has won that
election too by then. It ends by the board's own clock, so a winner that is cut off or has missed an
election is disabled without any message.

A late board repeats its last output, possibly for many ticks. A repeated y is therefore cleared at
the latch, as by a hardware timer that does not depend on the control loop.
"""

from collections.abc import Sequence

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.election.epochs import Election, ReceivedGossip
from module_agent.firmware.election.max_consensus import HasIndex
from module_agent.firmware.election.quorum import Quorum

GUARD_ROUNDS = 1
"""Rounds from the end of a lease to the start of the next board's."""


class LeasedElection(Election):
    """An election in which y is 1 only during a lease."""

    rule: Quorum

    def __init__(
        self,
        config: ElectionConfig,
        rule: Quorum,
        *,
        neighbours: Sequence[int],
        always_buffers: bool,
    ) -> None:
        assert not config.keeps_last
        super().__init__(
            config, rule, board=rule.board, neighbours=neighbours, always_buffers=always_buffers
        )
        self.enabled = False
        self.lease_end = 0
        """The first round that the newest lease does not cover."""

    def tick(
        self,
        round_: int,
        urgency: float,
        received: Sequence[ReceivedGossip],
        present_links: Sequence[int],
    ) -> None:
        """Run the rounds that are due, then renew or end the lease."""
        super().tick(round_, urgency, received, present_links)
        if self.rule.has_won:
            next_latch = (self.gossip.epoch + 1) * self.config.period_rounds + self.config.rounds
            self.lease_end = next_latch - GUARD_ROUNDS
        if round_ >= self.lease_end:
            self.enabled = False

    def relay(self, config: HasIndex) -> None:  # noqa: ARG002 - the rule stays the same
        """Clear y after a fault, but keep voting, so that the others still have a majority."""
        self.enabled = False


def revokes_repeated_y(config: ElectionConfig | None, tick: int) -> bool:
    """Return whether a y that a late board repeats is cleared from this lockstep tick on."""
    return config is not None and config.voters > 0 and tick % config.period_rounds == config.rounds
