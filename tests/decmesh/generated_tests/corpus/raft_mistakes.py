"""Copies of the Raft example with one mistake each, as the text to replace and its replacement."""

RAFT_MISTAKES = {
    "never-steps-down": ("enabled=now.epoch < self.lease_end", "enabled=self.lease_end > 0"),
    "half-is-a-majority": ("+ 1) > self.voters", "+ 1) >= self.voters"),
    "needs-every-vote": ("2 * (self.votes.bit_count() + 1) >", "self.votes.bit_count() + 1 >="),
    "breaks-its-promise": ("now.epoch < self.promise_end and board != self.promised_to", "False"),
    "promise-ends-early": ("now.epoch + LEASE_EPOCHS + 1", "now.epoch + LEASE_EPOCHS - 1"),
    "votes-after-a-restart": ("if self.is_new and now.epoch > 0:", "if False:"),
    "votes-outlive-their-epoch": (
        "self.is_new, self.request, self.votes = False, NO_REQUEST, 0",
        "self.is_new, self.request = False, NO_REQUEST",
    ),
    "renews-without-votes": ("elif now.last and 2 *", "elif now.last and now.enabled or 2 *"),
    "adds-repeated-votes": ("self.votes |= votes", "self.votes = min(self.votes + votes, 255)"),
    "asks-only-once": (
        "self.timeout = now.epoch + LEASE_EPOCHS + self.random.randint(1, 3)",
        "self.timeout = now.epoch + LEASE_EPOCHS + 1 if self.term < 2 else 10**9",
    ),
    "epoch-of-8-bits": (
        "self.promised_to, self.promise_end = board, now.epoch + LEASE_EPOCHS + 1",
        "self.promised_to, self.promise_end = board, (now.epoch + LEASE_EPOCHS + 1) % 256",
    ),
    "expects-a-message": (
        'record("term", self.term)',
        "assert now.messages or not (now.last and now.enabled)",
    ),
}
