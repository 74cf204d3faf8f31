"""No sound protocol fails within the faults that it tolerates, and every broken one is found."""

from typing import NamedTuple

import pytest

import decmesh
from tests.decmesh.metrics.corpus import protocols
from tests.decmesh.metrics.corpus.fault_plans import ALL_FAULTS, LINK_FAULTS, random_faults, robot

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_in_empty_folder", "_forked_workers")]

EXCLUSIVE = {"require": ["overlap_ms == 0"]}


class Sound(NamedTuple):
    protocol: type
    tolerates: tuple[str, ...]
    claim: str
    is_exclusive: bool = False
    """Whether it never has two leaders under these faults. Others split by design."""


class Broken(NamedTuple):
    protocol: type
    settings: dict
    failing_check: str = "run"


def cut(link: str, at_s: float = 1.05) -> dict:
    return {"do": "cut", "link": link, "at_s": at_s, "duration_s": 1.0}


def unplug(joint: str, at_s: float, duration_s: float) -> dict:
    return {"do": "unplug", "joint": joint, "at_s": at_s, "duration_s": duration_s}


SOUND = [
    Sound(protocols.LeasedRaft, ALL_FAULTS, "unplug=1s", is_exclusive=True),
    Sound(protocols.Majority, (*LINK_FAULTS, "unplug"), "loss=30%", is_exclusive=True),
    Sound(protocols.PaperRaft, (*LINK_FAULTS, "overrun"), "cut=1s"),
    Sound(protocols.Vrrp, ALL_FAULTS, "cut=1s"),
    Sound(protocols.SlowVrrp, ALL_FAULTS, "unplug=1s"),
    Sound(protocols.Bully, ("unplug",), "unplug=1s"),
    Sound(protocols.TokenRing, ALL_FAULTS, "loss=30%"),
    Sound(protocols.Heartbeats, ALL_FAULTS, "unplug=1s"),
]
BROKEN = [
    Broken(protocols.RaftThatNeverStepsDown, {"event": [cut("ankle")]}),
    Broken(protocols.RaftWithFixedTimeout, {}),
    Broken(protocols.VrrpWithoutTieBreak, {}),
    Broken(protocols.BullyOverCuts, {"event": [cut("hip")]}),
    Broken(protocols.TokenThatStaysLost, {"event": [unplug("leader", 1.05, 0.2)]}),
    Broken(protocols.HeartbeatsThatRemember, {"event": [unplug("ankle", 3.05, 0.05)]}),
    Broken(protocols.HeartbeatsThatWrap, {}),
    Broken(protocols.MajorityWithFallback, EXCLUSIVE | {"event": [cut("hip")]}, "overlap_ms == 0"),
    Broken(
        protocols.RaftWithoutRestartWait,
        EXCLUSIVE
        | {"event": [cut("ankle"), unplug("knee", 1.06, 0.02), unplug("hip", 1.07, 0.02)]},
        "overlap_ms == 0",
    ),
    Broken(
        protocols.RaftWithoutGuard,
        EXCLUSIVE | {"event": [cut("ankle")], "board.ankle.clock.overrun_at_s": [1.22]},
        "overlap_ms == 0",
    ),
]


def name(case: Sound | Broken) -> str:
    return case.protocol.__name__


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("case", SOUND, ids=name)
def test_a_sound_protocol_passes_random_faults(case: Sound, seed: int) -> None:
    settings = random_faults(case.tolerates, seed) | (EXCLUSIVE if case.is_exclusive else {})
    settings["allow"] = ["sole-exceeded"]  # A long cut can tip the foot under any protocol.
    outcome = decmesh.test(robot(case.protocol, settings), workers=1)
    assert outcome.status == "pass", outcome


@pytest.mark.parametrize("case", SOUND, ids=name)
def test_no_trial_refutes_the_claim_of_a_sound_protocol(case: Sound) -> None:
    settings = {"run.duration_s": 3.0} | (EXCLUSIVE if case.is_exclusive else {})
    result = decmesh.stress(robot(case.protocol, settings), tolerate=case.claim, runs=4, workers=1)
    assert not result.has_findings, result


@pytest.mark.parametrize("case", BROKEN, ids=name)
def test_a_broken_protocol_fails(case: Broken) -> None:
    outcome = decmesh.test(robot(case.protocol, case.settings), workers=1)
    failed = {check.name: check for check in outcome.checks if check.status == "fail"}
    assert case.failing_check in failed, outcome
    if case.failing_check == "run":
        assert "failed-elections" in str(outcome)
