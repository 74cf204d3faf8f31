"""Small cases with own timers or outages."""

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.comparison import with_variants
from decmesh.studies.consensus.network import run_batch, split_into_batches
from decmesh.studies.consensus.run import ConsensusRow, grid, rows
from decmesh.studies.consensus.variants import Variant, parse_protocols

RAFT = "deploy.examples.raft:Raft"


def timed_case(
    graph="ring",
    boards=3,
    protocol="max-consensus",
    timer="gossip",
    *,
    failover=True,
    loss=0.0,
    delay=0,
    rounds=None,
    epochs=12,
    seed=1,
) -> ConsensusCase:
    plain = grid(
        graphs=[graph], boards=[boards], losses=[loss], rounds=None, epochs=epochs, seed=seed
    )
    variant = Variant(*parse_protocols(protocol), delay_ticks=delay, timer=timer, failover=failover)
    return with_variants(plain, [variant], rounds, beyond_r=False)[0]


def timed_row(*arguments, **options) -> ConsensusRow:
    case = timed_case(*arguments, **options)
    return next(rows([case], map(run_batch, split_into_batches([case]))))
