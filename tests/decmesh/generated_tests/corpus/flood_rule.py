"""A sticky leader with heartbeats and timeouts, and five mutants of it.

1. Each board forwards the largest claim that has not expired. Claims are ordered by generation,
   then by board, then by heartbeat. At boot, a board assumes that board 0 leads in generation 0.
2. The board that a claim names is enabled, and stamps the claim with each new epoch.
3. A claim expires `TIMEOUT_EPOCHS` after its last heartbeat. Each board that can move its joint
   then claims the next generation.

Each side of a cut elects a leader. When the cut heals, the largest claim reaches all boards, and
the other leaders step down. Only a leader renews its heartbeat, so a lost leader's claim expires.
"""

from typing import NamedTuple

from decmesh import Candidate, State, Vote

TIMEOUT_EPOCHS = 4


class Claim(NamedTuple):
    generation: int
    board: int
    heartbeat: int  # An epoch.


class Sticky:
    """The correct rule."""

    def __init__(self, config):
        self.board, self.claim = config.index, None

    def vote(self, now):
        if self.claim is None:
            self.claim = Claim(0, 0, now.epoch)
        if now.number == 0 and now.state not in (State.ISOLATED, State.SAFE):
            self.open_epoch(now)
        for message in now.messages:
            if not message.payload:  # A board in the state `fault` sends none.
                continue
            claim = self.decode(message, now)
            if self.is_live(claim, now) and self.prefers(claim, now):
                self.claim = claim
        is_live = self.is_live(self.claim, now)
        return Vote(
            Candidate(0.0, self.claim.board),
            enabled=is_live and self.leads(),
            speaks=is_live,
            payload=self.encode(),
            estimate=self.claim.board if is_live else None,
        )

    def open_epoch(self, now):
        if not self.is_live(self.claim, now):
            self.take_over(now)
        elif self.claim.board == self.board:
            self.claim = self.claim._replace(heartbeat=now.epoch)

    def take_over(self, now):
        self.claim = Claim(self.claim.generation + 1, self.board, now.epoch)

    def encode(self):
        return self.claim.generation, self.claim.heartbeat

    def decode(self, message, _now):
        generation, heartbeat = map(int, message.payload)
        return Claim(generation, message.best.board, heartbeat)

    def is_live(self, claim, now):
        return now.epoch < claim.heartbeat + TIMEOUT_EPOCHS

    def prefers(self, claim, now):
        return not self.is_live(self.claim, now) or self.outranks(claim)

    def outranks(self, claim):
        return claim > self.claim

    def leads(self):
        return self.claim.board == self.board


class StampsOnReceipt(Sticky):
    """Dates a heartbeat by its arrival, so followers keep a lost leader alive for each other."""

    def decode(self, message, now):
        return super().decode(message, now)._replace(heartbeat=now.epoch)


class NoTieBreak(Sticky):
    """Follows another board only for a higher generation, so simultaneous claims all persist."""

    def outranks(self, claim):
        if claim.board != self.claim.board:
            return claim.generation > self.claim.generation
        return super().outranks(claim)


class NeverStepsDown(Sticky):
    """Ignores all claims once it has been the enabled leader, even those of a later generation."""

    def prefers(self, claim, now):
        return not (now.enabled and self.leads()) and super().prefers(claim, now)


class GenerationWraps(Sticky):
    """Sends the generation in four bits, but compares it as if it never wrapped around."""

    def encode(self):
        generation, heartbeat = super().encode()
        return generation % 16, heartbeat


class ForgetsOwnClaim(Sticky):
    """Renews a claim from before its restart, but leads only with a claim made since its boot."""

    own_generation = 0

    def take_over(self, now):
        super().take_over(now)
        self.own_generation = self.claim.generation

    def leads(self):
        return super().leads() and self.claim.generation == self.own_generation
