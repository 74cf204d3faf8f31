"""Election rules with and without planted mistakes, and the robots on which they run.

All are model-labelled. Those in `UNSEEN_MISTAKES`, and the correct rules except Raft, were written
without sight of the generated tests. A scenario showed each of these mistakes on its robot.
"""

from tests.decmesh.generated_tests.corpus.raft_mistakes import RAFT_MISTAKES
from tests.decmesh.generated_tests.projects import with_code

ROBOTS = {
    "ring": 'extends = "paper"\nnetwork.spare_links = ["ankle-hip"]\nelection.rounds = 6',
    "chain4": 'extends = "chain"\nbody.modules = 4\nsocket = []\nelection.rounds = 8',
    "chain5": 'extends = "chain"\nbody.modules = 5\nsocket = []\nelection.rounds = 10',
}
SAFE, LIVE = ["overlap_ms == 0", "leaderless_ms <= 3000"], ["leaderless_ms <= 3000"]
PROMISES = {
    "raft": SAFE,
    "lease_rule": SAFE,
    "trial_vote_rule": SAFE,
    "flood_rule": LIVE,
    "other_rules": LIVE,
}
"""The requirements that the author of each module states."""
CORRECT = (
    "raft:Raft",
    "lease_rule:Lease",
    "trial_vote_rule:PreVote",
    "flood_rule:Sticky",
    "other_rules:RoundRobin",
    "other_rules:SpanningTree",
)
UNSEEN_MISTAKES = {
    "lease_rule:HalfIsMajority": "chain4",
    "lease_rule:MajorityOfPresent": "ring",
    "lease_rule:GrantsAfterRestart": "ring",
    "lease_rule:LeaseOutlastsPromise": "ring",
    "lease_rule:RenewsOnContact": "chain5",
    "lease_rule:BidsWithoutReceiving": "ring",
    "lease_rule:StampsUptime": "ring",
    "lease_rule:PromiseNotRenewed": "ring",
    "lease_rule:AssumesBid": "ring",
    "trial_vote_rule:StaleTerm": "ring",
    "flood_rule:StampsOnReceipt": "ring",
    "flood_rule:NoTieBreak": "ring",
    "flood_rule:NeverStepsDown": "ring",
    "flood_rule:GenerationWraps": "ring",
    "flood_rule:ForgetsOwnClaim": "ring",
}
MISTAKES = [*UNSEEN_MISTAKES, *RAFT_MISTAKES]
ESCAPES = ("lease_rule:BidsWithoutReceiving",)
"""It needs a long one-way cut of a particular board."""


def write_robot(folder, rule, robot):
    """Write `robot.toml` and the code of all rules."""
    keys = f'election.protocol = "{rule}"\nrequire = {PROMISES[rule.partition(":")[0]]}'
    allow = 'allow = ["starved-joint", "sole-exceeded"]'
    (with_code(folder) / "robot.toml").write_text(f"{ROBOTS[robot]}\n{keys}\n{allow}\n")


def write_mistake(folder, name):
    """Write `robot.toml` and the code for one of the `MISTAKES`."""
    if name in UNSEEN_MISTAKES:
        write_robot(folder, name, UNSEEN_MISTAKES[name])
        return
    write_robot(folder, "raft:Raft", "ring")
    old, new = RAFT_MISTAKES[name]
    source = (folder / "raft.py").read_text()
    assert source.count(old) == 1
    (folder / "raft.py").write_text(source.replace(old, new))
