"""The result lists exactly the faults that were requested, and `save` reproduces their motion.

A random plan has constant faults, a trace, timed faults, heals and unplugs. Each comes from the
scenario or from a control client. A model of the plan gives the expected intervals, and the test
compares them with the printed result.
"""

import json
import os
import re
from io import StringIO
from itertools import groupby, pairwise
from random import Random
from typing import NamedTuple
from zlib import decompress

import pytest
from rich.console import Console

import decmesh
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.as_scenario import saved_scenario
from decmesh.text.overview import overview
from plant_server.session.control import Control
from plant_server.session.watch import PlantWatch
from protocol.wire.control_requests import encode_control_request
from tests.decmesh.emulation import needs_mujoco

SEEDS = int(os.environ.get("DECMESH_FAULT_SEEDS", "16"))
END_TICK, SLOT_TICKS = 600, 20
SLACK_TICKS = 6
"""The plant executes one command per tick, so a fault can wait for others and for the trace."""
VALUES = {"loss": [10, 20, 30, 60], "delay": [1, 2, 5], "cut": [1]}
"""In per cent and milliseconds, as the result prints them."""
PARAMETERS = {"loss": "loss", "delay": "delay_ticks", "cut": "cut"}
CHAINS = {
    "paper": [["ankle", "knee", "hip"]],
    "biped": [
        [f"{side}_{name}" for name in ("ankle", "knee", "hip")] for side in ("left", "right")
    ],
}


class Request(NamedTuple):
    kind: str
    value: int
    target: str
    first: int
    end: int
    is_from_client: bool = False


class Plan(NamedTuple):
    robot: str
    seed: int
    trace: list
    """The tick, the delay and the loss of each sample."""
    requests: list
    """By their start. Those that start in tick 0 are the scenario's constant faults."""


class Interval(NamedTuple):
    """A fault on one cable or joint. A tick is None if a text does not give it."""

    kind: str
    value: int
    target: frozenset
    first: int | None
    end: int | None

    def matches(self, other):
        ticks = zip(self[3:], other[3:], strict=True)
        return self[:3] == other[:3] and all(
            None in pair or abs(pair[0] - pair[1]) <= SLACK_TICKS for pair in ticks
        )


def random_trace(rng):
    samples, tick = [], 0
    while tick < END_TICK - 100:
        samples.append((tick, rng.choice([0, 0, 1, 2, 12]), rng.choice([0, 0, 0, 0.1])))
        tick += rng.randrange(15, 80)
        if rng.random() < 0.4:
            samples.append((tick, 0, 1))
            tick += rng.randrange(10, 40)
    return [*samples, (tick, 0, 0), (2 * END_TICK, 0, 0)]


def random_plan(robot, seed):
    rng = Random(seed)
    joints = [joint for chain in CHAINS[robot] for joint in chain]
    links = ["all", *("-".join(pair) for chain in CHAINS[robot] for pair in pairwise(chain))]
    requests = [
        Request(kind, rng.choice(VALUES[kind]), rng.choice(["all", *links]), 0, END_TICK)
        for kind in ("loss", "delay")
        if rng.random() < 0.5
    ]
    # Link faults have slots of their own, so that their order is certain. Unplugs share them.
    slots = rng.sample(range(SLOT_TICKS, END_TICK - 2 * SLOT_TICKS, SLOT_TICKS), 8)
    spans = [sorted(slots[place : place + 2]) for place in range(0, 8, 2)]
    for span in spans[: rng.randint(1, 4)]:
        kind = rng.choice(["loss", "loss", "delay", "delay", "cut", "cut", "heal"])
        value, link = rng.choice(VALUES.get(kind, [0])), rng.choice([*links, rng.choice(joints)])
        requests.append(Request(kind, value, link, *span, rng.random() < 0.5))
    requests += (
        Request("unplugged", 1, joint, *rng.choice(spans[:2]), rng.random() < 0.5)
        for joint in rng.sample(joints, rng.choice([0, 0, 1, 2]))
    )
    trace = random_trace(rng) if rng.random() < 0.7 else []
    return Plan(robot, seed, trace, sorted(requests, key=lambda each: each.first))


def table(request):
    """Return the `[[link]]` or `[[event]]` table of a request."""
    kind, value, target, first, end, _ = request
    keys = {"loss": {"loss": value / 100}, "delay": {"delay_ms": value}}.get(kind, {})
    if not first:
        return {"link": target, **keys}
    keys["at_s"] = first / 1000
    if kind != "heal":
        keys["duration_s"] = (end - first) / 1000
    if kind == "unplugged":
        return {"do": "unplug", "joint": target, **keys}
    return {"do": kind, "link": target, **keys}


def settings(plan):
    samples = [[tick / 1000, delay, loss] for tick, delay, loss in plan.trace]
    own = [each for each in plan.requests if not each.is_from_client]
    return {
        "run.seed": plan.seed,
        "run.duration_s": END_TICK / 1000,
        "election.period_s": 0.02,
        "election.rounds": 6,
        "unattended.how": "braked",
        "link": [{"trace": samples}] * bool(samples) + [table(r) for r in own if not r.first],
        "event": [table(each) for each in own if each.first],
    }


def cables_of(target, scenario):
    """Return the cables that a name or a printed list of names stands for."""
    joints = scenario.joints
    cables = {
        frozenset((joints[board], joints[other]))
        for board, others in enumerate(scenario.adjacency)
        for other in others
    }
    named = {frozenset(pair) for pair in re.findall(r"(\w+)-(\w+)", target)}
    if target.startswith("all"):
        return cables - named
    return named or {each for each in cables if target.removeprefix("links of ") in each}


def order(request, scenario):
    """Return the request that the command `cut`, `loss`, `delay`, `heal` or `unplug` sends."""
    kind, value, target, first, end, _ = request
    if kind == "unplugged":
        return ["for", end - first, ["unplug", scenario.joints.index(target)]]
    boards = sorted(sorted(map(scenario.joints.index, c)) for c in cables_of(target, scenario))
    cables = [[pair, pair[::-1]] for pair in boards]
    pairs = cables[0] if "-" in target else []
    if kind == "heal":
        command, ticks = ["heal", pairs], None
    else:
        changes = {PARAMETERS[kind]: value / 100 if kind == "loss" else float(value)}
        command, ticks = ["link", pairs, changes], end - first
    if target in scenario.joints:
        return ["cables", cables, command, ticks]
    return ["for", ticks, command] if ticks else command


def run(plan):
    robot = decmesh.Robot(plan.robot, set=settings(plan))
    control = Control(robot._twin.lockstep, PlantWatch(robot.joints))
    for number, request in enumerate(each for each in plan.requests if each.is_from_client):
        robot.step(request.first - 1 - robot.tick)
        payload = encode_control_request(json.dumps(order(request, robot.scenario)), number)
        assert "refused" not in (reply := json.loads(decompress(control.answer(payload)))), reply
    robot.step(END_TICK)
    return robot.result(follow_up=False)


def expected_intervals(plan, scenario):
    """Yield each fault until its end or a heal. Only a later, milder one interrupts it."""
    slots = range(0, END_TICK, SLOT_TICKS)
    for cable in cables_of("all", scenario):
        of_links = (each for each in plan.requests if each.kind != "unplugged")
        own = [each for each in of_links if cable in cables_of(each.target, scenario)]
        heals = [each.first for each in own if each.kind == "heal"]
        ends = {each: min([each.end, *(t for t in heals if t > each.first)]) for each in own}
        for fault in (each for each in own if each.kind != "heal"):
            applies = {}
            for tick in slots:
                active = [r for r in own if r.kind == fault.kind and r.first <= tick < ends[r]]
                later = active[active.index(fault) :] if fault in active else []
                applies[tick] = bool(later) and all(fault.value <= each.value for each in later)
            for ticks in ([*group] for flag, group in groupby(slots, applies.get) if flag):
                yield Interval(fault.kind, fault.value, cable, ticks[0], ticks[-1] + SLOT_TICKS)
    for kind, value, joint, first, end, _ in plan.requests:
        if kind == "unplugged":
            yield Interval(kind, value, frozenset([joint]), first, end)


def ticks_in(text):
    if found := re.search(r"([\d.]+)(?: s)? to ([\d.]+) s", text):
        return round(1000 * float(found[1])), round(1000 * float(found[2]))
    if found := re.search(r"from ([\d.]+) s", text):
        return round(1000 * float(found[1])), END_TICK
    return (0, END_TICK) if re.search("throughout|from the start", text) else (None, None)


def named_intervals(text, scenario):
    """Yield the requested faults that an entry of `Faults` or a cause names."""
    first, end = ticks_in(text)
    if found := re.search(r"(\w+)(?:, [a-z ]+,)? unplugged", text):
        yield Interval("unplugged", 1, frozenset([found[1]]), first, end)
    links = r"((?:all links(?: except )?|links of \w+|\w+-\w+(?:, | and )?)+)"
    if not (found := re.search(rf"{links}( cut|: (?:(?:loss|delay) \d+ (?:%|ms),? ?)+)", text)):
        return
    early = re.search(rf"(?:, on|ended earlier on) {links}(?: until ([\d.]+) s)?", text)
    ends = dict.fromkeys(cables_of(found[1], scenario), end)
    if early:
        tick = early[2] and round(1000 * float(early[2]))
        ends |= dict.fromkeys(cables_of(early[1], scenario), tick)
    for kind, value in re.findall(r"(\w+) (\d+)", found[2]) or [("cut", 1)]:
        yield from (Interval(kind, int(value), cable, first, ends[cable]) for cable in ends)


def printed(result):
    console = Console(file=StringIO(), width=400)
    console.print(overview(result.summary, RunMetrics(result.ticks), verbose=True))
    return console.file.getvalue()


def fault_entries(output):
    row = re.search(r"^Faults +(.*(?:\n .*)*)", output, re.MULTILINE)
    entries = re.split(r"\n +(?=(?:[\d.]+ to|from|at) [\d.]+ s |throughout)", row[1]) if row else []
    return [" ".join(entry.split()) for entry in entries]


def check_faults(plan, result):
    output, scenario = printed(result), result.scenario
    expected = list(expected_intervals(plan, scenario))
    missing, invented = [*expected], []
    for each in (i for entry in fault_entries(output) for i in named_intervals(entry, scenario)):
        if match := next(filter(each.matches, missing), None):
            missing.remove(match)
        else:
            invented.append(each)
    assert (missing, invented) == ([], []), output

    for cause in re.findall(r"caused by (.*)", output):
        for each in named_intervals(cause, scenario):
            assert any(map(each.matches, expected)), (cause, output)

    count = re.search(r"trace with (\d+) outage", output)
    assert (int(count[1]) if count else 0) == sum(loss == 1 for *_, loss in plan.trace), output


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:trace of link")
@pytest.mark.parametrize(
    ("robot", "seed"),
    [
        *(("paper", seed) for seed in range(SEEDS)),
        *(pytest.param("biped", seed, marks=needs_mujoco) for seed in range(SEEDS // 4)),
    ],
)
def test_the_result_and_the_saved_file_have_the_requested_faults(robot, seed, tmp_path):
    plan = random_plan(robot, seed)
    result = run(plan)
    assert result.ticks.ticks == END_TICK
    check_faults(plan, result)

    saved = saved_scenario(result.save(tmp_path / "run"))
    assert (saved.deviations, saved.omissions) == ([], [])
    (tmp_path / "saved.toml").write_text(saved.text, encoding="utf-8")
    again = decmesh.run(tmp_path / "saved.toml", follow_up=False)
    assert again.ticks.state_sha256 == result.ticks.state_sha256
    if plan.trace:  # Otherwise the file has the commands, in which overlapping faults are merged.
        check_faults(plan, again)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(SEEDS // 2))
def test_overlapping_losses_of_one_link_interrupt_only_earlier_and_worse_ones(seed):
    rng = Random(seed)
    slots = rng.sample(range(SLOT_TICKS, END_TICK, SLOT_TICKS), 10)
    values = rng.sample([10, 20, 30, 40, 60], 5)
    spans = sorted(map(sorted, zip(slots[::2], slots[1::2], strict=True)))
    requests = [
        Request("loss", value, "knee-hip", *span, rng.random() < 0.5)
        for value, span in zip(values, spans, strict=True)
    ]
    plan = Plan("paper", seed, [], requests)
    check_faults(plan, run(plan))
