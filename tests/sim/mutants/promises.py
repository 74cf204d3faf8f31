"""Mutants of the quorum election with gossip. Each removes one rule of its proof."""

from module_agent.firmware.election import promises
from module_agent.firmware.election.promises import PromisedElection, PromisingQuorum
from module_agent.firmware.election.quorum import Quorum
from module_agent.firmware.missed_deadline import MissedDeadline
from protocol.wire.compact import tagged_urgency

_consume, _vote = PromisedElection.consume, PromisingQuorum.vote


def _consume_without_wait(election, *arguments):
    election._has_booted = True
    _consume(election, *arguments)


def _vote_with_late_lease(rule, now):
    earlier_end, had_won = rule.lease_end, now.number > 0 and rule.has_won
    vote = _vote(rule, now)
    if rule.has_won:
        rule.lease_end = earlier_end if had_won else rule.lease_end + rule.passes - rule.adopted
    return vote


MUTANTS = {
    "no-promise": (PromisingQuorum, "_cast_vote", Quorum._cast_vote),
    "no-wait-after-boot": (PromisedElection, "consume", _consume_without_wait),
    "lease-from-win": (PromisingQuorum, "vote", _vote_with_late_lease),
    "no-drift-margin": (promises, "lease_passes", lambda promise: promise),
    "no-boot-tag": (promises, "tagged_urgency", lambda urgency, _: tagged_urgency(urgency, 1)),
    "votes-by-board": (PromisingQuorum, "_supports_best", Quorum._supports_best),
    "late-board-keeps-y": (MissedDeadline, "_is_lease_revoked", lambda *_: False),
}
"""The arguments of `monkeypatch.setattr`."""
