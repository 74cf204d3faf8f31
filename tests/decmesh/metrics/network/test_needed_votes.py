"""Each cause that is named for a failed election agrees with that election's recorded frames.

The oracle reads only the frames, and floods the maximum along them. It knows nothing of suspects.
What would have happened without a loss, it reads from a second run, in which that loss is tiny.
"""

import os
from dataclasses import replace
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
TINY = 1e-12
"""A loss that is scaled by this drops no frame, but leaves every command in its tick."""


def random_trace(rng, scale, outage):
    """Return rows with a usual delay, outages and a slow reply."""
    usual = rng.choice([0, 1])
    states = [
        *[(usual, 0)] * 6,
        (0, outage),
        (0, outage),
        (usual, 0.5 * scale),
        (rng.choice([2, 8]), 0),
    ]
    return [[ms / 1000, *rng.choice(states)] for ms in range(0, DURATION_MS, 7)]


def random_event(rng, links, scale):
    fault = rng.choice(
        [
            'do="cut"',
            f'do="loss", loss={rng.choice([0.05, 0.3, 0.7]) * scale}',
            f'do="faults", corrupt={0.4 * scale}',
            f'do="faults", burst_start={0.05 * scale}, burst_end=0.15',
            f'do="delay", delay_ms={rng.choice([1, 6])}',
            'do="faults", jitter_ms=4',
        ]
    )
    one_way = str(rng.random() < 0.4 and links != ["all"]).lower()
    target = f'link="{rng.choice(links)}", one_way={one_way}'
    at_ms, duration_ms = rng.randrange(DURATION_MS // 2), rng.choice([1, 3, 100, 280, 280])
    return f"{{at_s={at_ms / 1000}, duration_s={duration_ms / 1000}, {fault}, {target}}}"


def random_plan(seed, scale=1.0, outage=1.0):
    """Return the settings of a chain or a ring with rival link faults, and 30 elections."""
    rng, protocol = Random(seed), PROTOCOLS[seed % len(PROTOCOLS)]
    spare = ["ankle-hip"] if rng.random() < 0.25 else []
    links = ["ankle-knee", "knee-hip", "hip-knee", *spare]
    trace = f"trace={random_trace(rng, scale, outage)}"
    constant = rng.choice([trace, f"knee-hip.{trace}", f"loss={0.25 * scale}", "delay_ms=1"])
    # A board changes unequal links in consecutive ticks, so such faults have no exact times.
    events = [
        random_event(rng, ["all"] if constant == trace else links, scale)
        for _ in range(rng.randint(2, 5))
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


def most_urgent(recording, row):
    return max((urgency, board) for board, urgency in enumerate(recording.epochs.w_rad[row]))[1]


def informed_ticks(recording, row, start=None):
    """Return the tick in which each board first held the maximum, by the frames alone.

    `start` is the board and the tick from which it spreads, if not from the opening.
    """
    epochs = recording.epochs
    informed = [inf] * epochs.members.shape[1]
    board, first_tick = start or (most_urgent(recording, row), epochs.first_tick[row])
    informed[board] = first_tick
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


def late_boards(recording, row, start=None):
    informed = informed_ticks(recording, row, start)
    return {board for board, tick in enumerate(informed) if tick > recording.epochs.latch_tick[row]}


def dropped_a_timely_vote(recording, spared, row, fault):
    """Return whether a lost maximum, had it arrived, would have reached a board that lacked it."""
    informed, unaware = informed_ticks(recording, row), late_boards(recording, row)
    return any(
        unaware - late_boards(spared, row, (receiver, arrival))
        for sender, receiver in fault.pairs or recording.links
        for tick in range(recording.epochs.first_tick[row], recording.epochs.latch_tick[row])
        if informed[sender] <= tick and fault.first_tick <= tick + 1 < fault.end_tick
        if recording.links[sender, receiver].delivery[tick] in LOST
        if tick
        < (arrival := spared.links[sender, receiver].consumed_tick[tick])
        < informed[receiver]
    )


def is_random_loss(fault):
    return not (fault.stops_frames or is_delay(fault))


def recorded(settings, name="paper"):
    return read_back(native_spool.__wrapped__(name, *settings))


def causes(settings, name="paper"):
    """Return the recording, and the named faults of each failed election."""
    recording = recorded(settings, name)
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
    with_outages, lossless = (
        replace(recording, links=recorded(random_plan(seed, TINY, outage)).links)
        for outage in (1.0, TINY)
    )
    protocol = PROTOCOLS[seed % len(PROTOCOLS)]

    def is_right(row, fault, rivals):
        if not is_random_loss(fault):
            spared = lossless if is_delay(fault) else with_outages
            frames = recording, *([spared] if late_boards(spared, row) else [])
            return any(agrees(each, row, fault, rivals) for each in frames)
        if protocol != "quorum" and late_boards(with_outages, row):
            return False
        if protocol == "max-consensus":
            return dropped_a_timely_vote(recording, with_outages, row, fault)
        return agrees(recording, row, fault, rivals)

    wrong = [
        (row, fault.describe(recording.trajectory))
        for row, faults in named.items()
        for fault in faults
        if not is_right(row, fault, faults)
    ]
    assert not wrong, wrong


def chain_plan(seed, scale):
    """Return five boards with a loss, and with one slow link at a time."""
    rng = Random(seed)
    protocol = ("max-consensus", "quorum", "event-triggered")[seed % 3]
    events = [
        f'{{at_s={at_ms / 1000}, duration_s=0.09, do="delay", link="j{board}-j{board + 1}",'
        f" delay_ms={rng.randint(1, 5)}}}"
        for at_ms in range(15, DURATION_MS - 100, 120)
        for board in [rng.randint(1, 4)]
    ]
    return (
        "body.modules=5",
        f"run.seed={seed}",
        f"run.duration_s={DURATION_MS / 1000}",
        f"board.{rng.choice(['j1', 'j2', 'j5'])}.reference_deg=20",
        f"election.protocol={protocol}",
        f"election.rounds={rng.choice([8, 10, 12] if protocol == 'quorum' else [5, 6, 7])}",
        "election.period_s=0.02",
        f"event=[{', '.join(events)}]",
        f"link.{rng.choice(['', 'j2-j3.', 'j4-j5.'])}loss={0.4 * scale}",
    )


@pytest.mark.parametrize("seed", range(PLANS // 2))
def test_a_loss_is_named_only_if_the_election_succeeds_without_it(seed):
    recording, named = causes(chain_plan(seed, 1.0), "chain")
    spared = recorded(chain_plan(seed, TINY), "chain")
    election = recording.trajectory.scenario.election
    failed, fails_anyway = (each.epochs.failed(election) for each in (recording, spared))
    rows = [
        row
        for row in failed.nonzero()[0].tolist()
        if row < len(fails_anyway) and most_urgent(recording, row) == most_urgent(spared, row)
    ]
    blamed = [row for row in rows if any(map(is_random_loss, named.get(row, ())))]
    # In a quorum, a less urgent board can win because the most urgent one is too far away.
    assert blamed == [
        row
        for row in rows
        if not fails_anyway[row] and spared.epochs.enabled[row, most_urgent(spared, row)]
    ]


@pytest.mark.parametrize(("delay_ms", "cause"), [(1, "loss"), (5, "delay")])
def test_a_loss_is_not_named_if_the_next_hop_would_have_been_late(delay_ms, cause):
    links = "link.knee-hip.loss=0.7", f"link.ankle-knee.delay_ms={delay_ms}"
    _, named = causes((*links, "election.rounds=4", *HIP_WINS))
    assert {cause in fault.name for faults in named.values() for fault in faults} == {True}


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
