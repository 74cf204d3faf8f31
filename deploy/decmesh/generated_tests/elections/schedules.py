"""Fault schedules for any election protocol. All times count epochs.

Series have periods without a common factor, so that their faults meet in ever new combinations.
"""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from decmesh.generated_tests.elections.network import Cable, Network
from decmesh.generated_tests.subject import spread
from decmesh.scenario.schema.units import Table

TARGETS_MAX = 4
TURN_EPOCHS = 8
REBOOT_EPOCHS = 0.01
"""An outage that is as short as possible."""


class Fault(NamedTuple):
    """An event, or a series of them."""

    keys: Table
    at: int
    lasts: float = 0
    """0 for an event without an end."""
    every: int = 0
    until: int = 0
    """The epoch by which a series has ended."""
    in_rounds: bool = False
    """Whether it begins amid the rounds of an election, and not between two elections."""


class Step(NamedTuple):
    """Faults that one comment explains."""

    comment: str
    faults: Sequence[Fault]


def cut(link: str | Cable, **keys: Any) -> Table:
    """Return the keys of a cut."""
    return {"do": "cut", "link": link if isinstance(link, str) else "-".join(link), **keys}


def unplug(joint: str) -> Table:
    """Return the keys of an outage."""
    return {"do": "unplug", "joint": joint}


def urgencies(network: Network) -> Iterator[Step]:
    """Change the references, one every ten epochs."""
    joints = spread(network.joints, TARGETS_MAX)
    low, high = joints[0], joints[-1]
    changes: dict[str, list[tuple[str, float]]] = {
        "Each board in turn becomes the most urgent.": [
            (joint, 6 + 4 * place) for place, joint in enumerate(joints)
        ],
        "The urgencies fall to 0, the largest first.": [(joint, 0) for joint in joints[::-1]],
        "Two boards tie.": [(low, 5), (high, 5)],
        "They differ slightly, and overtake each other.": [(low, 5.001), (high, 5.5), (low, 6)],
        "They tie at a very large urgency, and one returns.": [(high, 120), (low, 120), (high, 0)],
    }
    epochs = iter(range(10, 1000, 10))
    for comment, references in changes.items():
        keys = ({"do": "reference", "joint": j, "reference_deg": deg} for j, deg in references)
        yield Step(comment, [Fault(each, next(epochs)) for each in keys])


def changing_urgency(network: Network, end: int) -> Step:
    """A reference cannot be a series, so offsets of the encoders vary the urgencies."""
    joints = spread(network.joints[:-1], 2)
    offset = {"do": "sensor", "fault": "offset", "offset_deg": -6}
    faults = [
        Fault(offset | {"joint": joint}, lasts, lasts, every, end)
        for joint, lasts, every in zip(joints, (7, 19), (17, 43), strict=False)
    ]
    comment = (
        "Encoder offsets keep changing the most urgent board. Each jump of a reading also stops its"
        " board for a moment."
    )
    return Step(comment, faults)


def turns(network: Network, end: int, start: int = 10) -> Step:
    """Isolate one board after the other, starting with the most urgent."""
    joints = spread(network.joints, TARGETS_MAX)[::-1]
    faults = [
        Fault(cut(joint), start + place * TURN_EPOCHS, TURN_EPOCHS, len(joints) * TURN_EPOCHS, end)
        for place, joint in enumerate(joints)
    ]
    comment = "Each board is cut off in turn. It returns as a rival when the next one is cut off."
    return Step(comment, faults)


def partitions(network: Network, end: int) -> Iterator[Step]:
    """Cut single boards off in the first third, and then combine all kinds of cuts."""
    start, top = end // 3 + 10, network.joints[-1]
    lower = network.joints[: len(network.joints) // 2]
    middle = [cable for cable in network.cables if (cable[0] in lower) != (cable[1] in lower)]
    yield changing_urgency(network, end)
    yield turns(network, end // 3)
    yield Step(
        "The network splits in the middle.",
        [Fault(cut(cable), start, 27, 113, end) for cable in middle],
    )
    yield Step("The leader is cut off.", [Fault(cut("leader"), start + 45, 31, 109, end)])
    yield Step("All links fail.", [Fault(cut("all"), start + 90, 12, 131, end)])
    series = zip(spread(network.cables, 3), (37, 44, 51), (3, 6, 2), (29, 47, 37), strict=False)
    yield Step(
        "Single links fail briefly, the first one amid the rounds of an election.",
        [
            Fault(cut(cable), start + after, lasts, every, end, in_rounds=place == 0)
            for place, (cable, after, lasts, every) in enumerate(series)
        ],
    )
    yield Step(
        "The leader receives, but its own frames are lost.",
        [Fault(cut("leader", one_way=True), start + 85, 9, 71, end)],
    )
    yield Step(
        "One direction of a link fails.",
        [Fault(cut(network.tree[0][::-1], one_way=True), start + 74, 7, 53, end)],
    )
    inbound = [cable for cable in network.cables if cable[1] == top]
    yield Step(
        f"{top} sends, but receives nothing.",
        [Fault(cut(cable, one_way=True), start + 30, 13, 79, end) for cable in inbound],
    )


def restarts(network: Network, end: int) -> Iterator[Step]:
    """Restart a majority from below, then from above, and then single boards."""
    third, count = end // 3, len(network.joints)
    yield changing_urgency(network, end)
    for start, joints in ((15, network.joints), (third + 10, network.joints[::-1])):
        until, restarted = start + third - 10, joints[: min(count // 2 + 1, count - 1)]
        yield Step(
            f"A majority restarts. Every second time, {joints[-1]} has just been cut off, and may"
            " still lead.",
            [
                Fault(cut(joints[-1]), start, 7, 26, until),
                *(Fault(unplug(joint), start, REBOOT_EPOCHS, 13, until) for joint in restarted),
            ],
        )
    start, joints = end - third + 5, spread(network.joints, TARGETS_MAX)
    series = zip(joints, (1, 9, REBOOT_EPOCHS, 3), (17, 37, 23, 29), strict=False)
    yield Step(
        "Single boards are lost for various times, the briefest amid the rounds of an election.",
        [
            Fault(unplug(joint), start + 3 * place, lasts, every, end, lasts == REBOOT_EPOCHS)
            for place, (joint, lasts, every) in enumerate(series)
        ],
    )
    yield Step("Meanwhile, the leader is cut off.", [Fault(cut("leader"), start + 8, 6, 19, end)])


def bad_frames(network: Network, end: int, period_ticks: int, tick_ms: float) -> Iterator[Step]:
    """Cut links at random in the first half, and lose single frames in the second."""
    half = end // 2
    begins, ends = (float(f"{1 / (epochs * period_ticks):.2g}") for epochs in (12, 5))
    yield changing_urgency(network, end)
    yield Step("The boards start without links.", [Fault(cut("all"), 0, 5)])
    yield Step(
        "Bursts cut each direction of each link at random, for five epochs on average. Other"
        " values of --seed give other cuts.",
        [Fault({"do": "faults", "burst_start": begins, "burst_end": ends}, 5, half)],
    )
    yield Step(
        "Many votes are lost, and at times nearly all.",
        [
            Fault({"do": "loss", "loss": 0.6}, half, 19, 41, end),
            Fault({"do": "loss", "loss": 0.85}, half + 21, 11, 31, end),
        ],
    )
    yield Step(
        "Votes arrive twice, and out of order.",
        [Fault({"do": "faults", "duplicate": 0.5, "jitter_ms": 3 * tick_ms}, 20, 23, 53, end)],
    )
    yield Step(
        "Votes arrive two rounds late.",
        [Fault({"do": "delay", "delay_ms": 2 * tick_ms}, 50, 7, 67, end)],
    )
    yield Step(
        "Cuts of the leader force new elections meanwhile.",
        [Fault(cut("leader"), half + 5, 5, 23, end)],
    )


def noise(end: int, tick_ms: float) -> Step:
    """Lose, repeat and delay frames at once."""
    keys = {"do": "faults", "loss": 0.5, "duplicate": 0.5, "jitter_ms": 3 * tick_ms}
    return Step("Votes are lost, repeated and late.", [Fault(keys, 30, 17, 61, end)])
