"""`logical_sha256` covers all deterministic content of a recording and nothing else (S20)."""

from typing import Any

import pytest
from msgspec.structs import replace

from protocol.robot.events import Push
from protocol.robot.scenario import RigSettings
from protocol.robot.states import COUNTERS
from protocol.wire.frames import TorqueFrame, decode, encode
from tests.decmesh.spools import SHORT, opened_ns, spool, timed
from tests.recorded import logical_sha256


@pytest.mark.slow
def test_digest_is_equal_for_the_same_run_and_differs_between_runs() -> None:
    digests = [logical_sha256(spool(name)) for name in SHORT]
    assert digests == [logical_sha256(spool(name)) for name in SHORT]
    assert len(set(digests)) == len(SHORT)


def test_digest_ignores_wall_times_and_the_rig() -> None:
    records = spool("storm")
    assert records.outcome is not None
    rig = RigSettings(name="other", host="::1", base_port=1024)
    scenario = replace(records.scenario, rig=rig)
    other = timed(records)._replace(scenario=scenario, outcome=records.outcome._replace(wall_s=9.0))
    assert opened_ns(0) > 0
    assert logical_sha256(other) == logical_sha256(records)


def digest_with_increment(counter: str, tick: int) -> str:
    """Return the digest after incrementing the counter that the knee reports in a tick."""
    records = spool()
    ticks = list(records.ticks)
    record = ticks[tick]
    ankle, knee, hip = record.answers
    frame = decode(TorqueFrame, knee)
    assert COUNTERS[frame.counter] == counter
    answers = (ankle, encode(frame._replace(counted=frame.counted + 1)), hip)
    ticks[tick] = record._replace(answers=answers)
    return logical_sha256(records._replace(ticks=ticks))


@pytest.mark.slow
def test_digest_ignores_only_the_rejection_counters() -> None:
    counters = {decode(TorqueFrame, spool().ticks[i].answers[1]).counter: i for i in range(14)}
    for counter, tick in counters.items():
        name = COUNTERS[counter]
        same = digest_with_increment(name, tick) == logical_sha256(spool())
        assert same == name.startswith("refused_"), name


@pytest.mark.parametrize(
    "change",
    [
        {"angles_rad": (0.0, 0.0, 1e-300)},
        {"rates_rad_s": (0.0, 0.0, 1e-300)},
        {"torques_nm": (0.0, 0.0, 1e-300)},
        {"answers": (b"", b"", b"")},
        {"events": (Push(0, 1.0, 1),)},
    ],
)
def test_digest_covers_states_torques_frames_and_events(change: dict[str, Any]) -> None:
    records = spool()
    ticks = list(records.ticks)
    ticks[100] = ticks[100]._replace(**change)
    assert logical_sha256(records._replace(ticks=ticks)) != logical_sha256(records)


def test_digest_covers_the_outcome() -> None:
    records = spool()
    assert records.outcome is not None
    digests = {
        logical_sha256(records._replace(outcome=outcome))
        for outcome in (records.outcome, None, records.outcome._replace(ending="fell"))
    }
    assert len(digests) == 3
