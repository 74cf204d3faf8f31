"""The lines `Degraded` of a result."""

import random

from decmesh.metrics.failsafe import FailsafeSummary
from decmesh.text.degraded import WORST_FIRST, degraded_lines, degraded_text
from protocol.robot.states import ON_WIRE


def test_every_state_is_normal_or_ranked():
    assert {state.name.lower() for state in ON_WIRE} == {"syncing", "running", *WORST_FIRST}


def test_many_boards_are_summarised_by_their_worst_states():
    times_s = {f"j{n}": {"holding": 2.0, "isolated": n / 10} for n in range(1, 13)}
    times_s["j5"]["safe"] = 0.01
    failsafe = FailsafeSummary("fail-operational", [], times_s)
    assert degraded_lines(failsafe) == [
        "safe: 1 board, 0.010 s (j5)",
        "isolated: 12 boards, up to 1.200 s (j12)",
        "also holding; --verbose lists all",
    ]
    assert degraded_text(failsafe).endswith("; holding: 12 boards, up to 2.000 s (j1)")
    first, *others = degraded_lines(failsafe, verbose=True)
    assert (first, len(others)) == ("j5: safe 0.010 s, isolated 0.500 s, holding 2.000 s", 11)
    assert degraded_lines(failsafe._replace(mode="basic")) == []


def test_any_robot_takes_at_most_three_lines_of_80_columns():
    for rng in map(random.Random, range(200)):
        times_s = {
            "j" * rng.randint(1, 40): {
                state: 10 ** rng.uniform(-3, 5)
                for state in rng.sample(WORST_FIRST, rng.randint(1, 8))
            }
            for _ in range(rng.randint(1, 12))
        }
        lines = degraded_lines(FailsafeSummary("fail-operational", [], times_s))
        assert 1 <= len(lines) <= 3
        assert all(len(f"Degraded     {line}") <= 80 for line in lines)
