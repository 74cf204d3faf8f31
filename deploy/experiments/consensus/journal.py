"""Batches of consensus epochs as a resumable experiment."""

from functools import lru_cache
from hashlib import sha256

from msgspec import convert

from deploy.experiments.consensus.network import BatchResult, ConsensusCase, Epoch, EpochBatch, play
from deploy.experiments.sweep import Experiment


def _digest(batch: EpochBatch) -> str:
    """Of all that an epoch follows from. How many are asked for is none of it."""
    text = f"{_case_digest(batch.case._replace(epochs=0))} {batch.first} {batch.epochs}"
    return sha256(text.encode()).hexdigest()


@lru_cache(maxsize=256)
def _case_digest(case: ConsensusCase) -> str:
    return sha256(repr(case).encode()).hexdigest()


EPOCH_BATCHES = Experiment[EpochBatch, BatchResult](
    task=play,
    key=_digest,
    encode=lambda result: {"epochs": result.epochs},
    decode=lambda batch, entry: BatchResult(batch.case, convert(entry["epochs"], list[Epoch])),
)
