"""The robot of the corpus, and seeded random faults for it."""

from random import Random

import decmesh

JOINTS = ("ankle", "knee", "hip")
TICK_MS, EPOCH_TICKS, ROUNDS = 5, 20, 4
ROBOT = {
    "run.duration_s": 6.0,
    "run.tick_ms": TICK_MS,
    "network.spare_links": ["ankle-hip"],
    "election.rounds": ROUNDS,
    "unattended.how": "braked",
    "board.*.initial_deg": 0.5,
}
"""A ring that leans so little that no election matters to the body, with a long tick for speed.

It is not fail-operational, because that mode disables an isolated board and so hides split brains.
"""
LINK_FAULTS = ("cut", "one-way", "isolate", "loss", "delay")
ALL_FAULTS = (*LINK_FAULTS, "unplug", "overrun")


def robot(protocol: type, settings: dict | None = None) -> decmesh.Scenario:
    reference = f"{protocol.__module__}:{protocol.__name__}"
    return decmesh.Scenario("paper", ROBOT | {"election.protocol": reference} | (settings or {}))


def random_faults(kinds: tuple[str, ...], seed: int, count: int = 4) -> dict:
    """Return the settings for `count` faults, which may overlap, and end within the run."""
    random = Random(seed)
    events, overruns, back_s = [], {}, dict.fromkeys(JOINTS, 0.0)
    for at_s in sorted(_time_s(random) for _ in range(count)):
        kind, (joint, other) = random.choice(kinds), random.sample(JOINTS, 2)
        duration_s = random.choice((0.01, 0.03, 0.12, 0.35, 0.8, 1.5))
        link = f"{joint}-{other}"
        if kind == "overrun":  # In the last round of ten elections in a row, for up to three ticks.
            ticks = range(ROUNDS, ROUNDS + random.randint(1, 3))
            epochs = range(int(10 * at_s) + 1, int(10 * at_s) + 11)
            overruns.setdefault(joint, set()).update(
                EPOCH_TICKS * e + t for e in epochs for t in ticks
            )
            continue
        if kind == "unplug":
            if at_s < back_s[joint]:
                continue
            back_s[joint] = at_s + duration_s + 0.05
        event = {
            "cut": {"do": "cut", "link": link},
            "one-way": {"do": "cut", "link": random.choice((link, joint)), "one_way": True},
            "isolate": {"do": "cut", "link": joint},
            "loss": {"do": "loss", "link": "all", "loss": random.choice((0.1, 0.3, 0.7))},
            "delay": {"do": "delay", "link": link, "delay_ms": TICK_MS * random.randint(1, 5)},
            "unplug": {"do": "unplug", "joint": joint},
        }[kind]
        events.append(event | {"at_s": at_s, "duration_s": duration_s})
    settings = {"event": events, "run.seed": seed}
    for joint, ticks in overruns.items():
        settings[f"board.{joint}.clock.overrun_at_s"] = [TICK_MS * t / 1000 for t in sorted(ticks)]
    return settings


def _time_s(random: Random) -> float:
    """Draw a time, which in half of the draws lies within the rounds of an election."""
    offset = random.randrange(random.choice((ROUNDS + 1, EPOCH_TICKS)))
    return TICK_MS * (EPOCH_TICKS * random.randrange(1, 40) + offset) / 1000
