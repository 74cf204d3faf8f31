"""Each cause that is named for a failed election agrees with that election's recorded frames.

The oracle reads only the frames, and floods the maximum along them. It knows nothing of suspects.
"""

import os
from math import inf
from random import Random

import pytest

from decmesh.metrics.injected.faults import FaultKind
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.delivery_status import DeliveryStatus
from tests.decmesh.recordings import read_back
from tests.decmesh.spools import native_spool

pytestmark = pytest.mark.slow
PLANS = int(os.environ.get("DECMESH_CAUSE_PLANS", "24"))
DURATION_MS, HOPS = 600, 2
RULE = "tests.decmesh.metrics.network.test_lost_votes:Correct"
PROTOCOLS = ("max-consensus", "quorum", "max-consensus", RULE)
LOST = DeliveryStatus.LOST, DeliveryStatus.CORRUPT
HIP_WINS = "board.hip.reference_deg=60", "run.duration_s=0.2", "election.period_s=0.02"


def random_trace(rng):
    """Return rows with a usual delay, outages and a slow reply."""
    usual = rng.choice([0, 1])
    states = [*[(usual, 0)] * 6, (0, 1), (0, 1), (usual, 0.5), (rng.choice([2, 8]), 0)]
    return [[ms / 1000, *rng.choice(states)] for ms in range(0, DURATION_MS, 7)]


def random_event(rng, links):
    fault = rng.choice(
        [
            'do="cut"',
            f'do="loss", loss={rng.choice([0.05, 0.3, 0.7])}',
            'do="faults", corrupt=0.4',
            'do="faults", burst_start=0.05, burst_end=0.15',
            f'do="delay", delay_ms={rng.choice([1, 6])}',
            'do="faults", jitter_ms=4',
        ]
    )
    one_way = str(rng.random() < 0.4 and links != ["all"]).lower()
    target = f'link="{rng.choice(links)}", one_way={one_way}'
    at_ms, duration_ms = rng.randrange(DURATION_MS // 2), rng.choice([1, 3, 100, 280, 280])
    return f"{{at_s={at_ms / 1000}, duration_s={duration_ms / 1000}, {fault}, {target}}}"


def random_plan(seed):
    """Return the settings of a chain or a ring with rival link faults, and 30 elections."""
    rng, protocol = Random(seed), PROTOCOLS[seed % len(PROTOCOLS)]
    spare = ["ankle-hip"] if rng.random() < 0.25 else []
    links = ["ankle-knee", "knee-hip", "hip-knee", *spare]
    trace = f"trace={random_trace(rng)}"
    constant = rng.choice([trace, f"knee-hip.{trace}", "loss=0.25", "delay_ms=1"])
    # A board changes unequal links in consecutive ticks, so such faults have no exact times.
    events = [
        random_event(rng, ["all"] if constant == trace else links) for _ in range(rng.randint(2, 5))
    ]
    rounds = rng.choice([4, 6]) * (2 if protocol == "quorum" else 1)
    return (
        f"run.seed={seed}",
        f"run.duration_s={DURATION_MS / 1000}",
        f"board.{rng.choice(['ankle', 'knee', 'hip'])}.initial_deg=6",
        f"election.protocol={protocol}",
        f"election.rounds={rounds}",
        "election.period_s=0.02",
        f"network.spare_links={spare}",
        f"event=[{', '.join(events)}]",
        f"link.{constant}",
    )


def informed_ticks(recording, row):
    """Return the tick in which each board first held the maximum, by the frames alone."""
    epochs = recording.epochs
    informed = [inf] * epochs.members.shape[1]
    winner = max(range(len(informed)), key=lambda board: (epochs.w_rad[row, board], board))
    informed[winner] = epochs.first_tick[row]
    for tick in range(epochs.first_tick[row], epochs.latch_tick[row]):
        for (sender, receiver), link in recording.links.items():
            if informed[sender] <= tick < link.consumed_tick[tick]:
                informed[receiver] = min(informed[receiver], link.consumed_tick[tick])
    return informed


def votes(recording, row, fault):
    """Yield the status and the delay of each vote of an election that crossed a fault.

    With max-consensus, only the votes count that had the maximum for a board without it.
    """
    epochs, election = recording.epochs, recording.trajectory.scenario.election
    informed = informed_ticks(recording, row)
    for sender, receiver in fault.pairs or recording.links:
        link = recording.links[sender, receiver]
        for tick in range(epochs.first_tick[row], epochs.latch_tick[row]):
            is_news = informed[sender] <= tick < informed[receiver] - 1
            is_needed = is_news or election.rule or election.protocol != "max-consensus"
            if is_needed and fault.first_tick <= tick + 1 < fault.end_tick:
                yield link.delivery[tick], link.consumed_tick[tick] - tick - 1


def is_blocked(recording, row, fault):
    """Return whether a link that leads away from the winner had only cut frames."""
    epochs, informed = recording.epochs, informed_ticks(recording, row)
    winner, ticks = (
        informed.index(min(informed)),
        slice(epochs.first_tick[row], epochs.latch_tick[row]),
    )
    is_ring = bool(recording.trajectory.scenario.spare_links)
    return any(
        (sender == winner if is_ring else abs(sender - winner) < abs(receiver - winner))
        and (recording.links[sender, receiver].delivery[ticks] == DeliveryStatus.CUT).all()
        for sender, receiver in fault.pairs
    )


def is_delay(fault):
    return "delay" in fault.name or "jitter" in fault.name


def agrees(recording, row, fault, rivals):
    frames = list(votes(recording, row, fault))
    statuses = {status for status, _ in frames}
    if fault.kind is FaultKind.CUT:
        return DeliveryStatus.CUT in statuses or is_blocked(recording, row, fault)
    if not is_delay(fault):
        return not statuses.isdisjoint(LOST)
    late = max((late for status, late in frames if status == DeliveryStatus.LATE), default=0)
    election = recording.trajectory.scenario.election
    phases = 2 if election.protocol == "quorum" else 1
    fits = not election.rule and phases * HOPS * (1 + late) <= election.rounds
    return late > 0 and not (fits and not all(map(is_delay, rivals)))


def causes(settings):
    """Return the recording, and the named faults of each failed election."""
    recording = read_back(native_spool.__wrapped__("paper", *settings))
    named = {}
    failures = RunMetrics(recording.trajectory).election_failures
    for fault, rows in failures.explained if failures else ():
        for row in rows.tolist():
            named.setdefault(row, []).append(fault)
    return recording, named


@pytest.mark.parametrize("seed", range(PLANS))
def test_each_named_fault_hit_a_vote_that_the_election_needed(seed):
    recording, named = causes(random_plan(seed))
    failed = recording.epochs.failed(recording.trajectory.scenario.election)
    assert sorted(named) == failed.nonzero()[0].tolist()
    wrong = [
        (row, fault.describe(recording.trajectory))
        for row, faults in named.items()
        for fault in faults
        if not agrees(recording, row, fault, faults)
    ]
    assert not wrong, wrong


@pytest.mark.parametrize("usual_ms", [0, 1])
def test_one_slow_reply_is_blamed_only_for_its_own_election(usual_ms):
    usual = usual_ms, 0
    rows = [(0, *usual), (0.103, 0, 1), (0.25, *usual), (0.4, 8, 0), (0.41, *usual)]
    trace = f"link.trace={[list(row) for row in rows]}"
    _, named = causes((trace, "run.duration_s=0.5", "election.rounds=4"))
    outage = ["all links: outage in the trace"]
    expected = {2: outage, 4: ["the trace's delays"]} | ({1: outage} if usual_ms else {})
    assert {row: [fault.name for fault in faults] for row, faults in named.items()} == expected


@pytest.mark.parametrize(("link", "cause"), [("knee-ankle", "cut"), ("ankle-knee", "loss")])
def test_a_lasting_cut_precedes_loss_only_in_the_direction_of_the_maximum(link, cause):
    cut = f'event=[{{at_s=0, do="cut", link="{link}", one_way=true}}]'
    recording, named = causes((cut, "link.loss=0.5", *HIP_WINS))
    assert (recording.epochs.w_rad.argmax(axis=1) == 2).all()
    assert {cause in fault.name for faults in named.values() for fault in faults} == {True}
