"""The CPU time of runs on a ping log, against a baseline checkout."""

import subprocess
from collections.abc import Iterator
from functools import partial
from random import Random

from tests.bench.commands import Checkout, checkouts_of, children_cpu_s
from tests.bench.registry import BASELINE, Contender, Figures, Group, Ratio, Settings

LOG, DURATION_S, RATE_HZ = "ping.txt", 60, 100
ON_LOG = f"--twin --no-mcap --set link.trace={LOG} --set election.rounds=20"
COMMANDS = {
    "60 s on a ping log (goal: 3 times 0.19.0)": f"run paper {ON_LOG} --duration {DURATION_S}",
    "60 s on a ping log and a bus": f"run can-fd {ON_LOG} --duration {DURATION_S}",
}
SCRIPT = f"""
import decmesh
changes = {{"link.trace": "{LOG}", "election.rounds": 20, "run.duration_s": {DURATION_S}}}
robot = decmesh.Robot("paper", set=changes)
robot.step(robot.scenario.run.ticks)
assert robot.over and not robot.fallen
"""


def group(settings: Settings) -> Group:
    """Return the commands and a script that steps a `Robot`, each with its speed-up."""
    measures = {name: partial(_command, command) for name, command in COMMANDS.items()}
    measures["60 s on a ping log in Robot"] = _script
    checkouts = checkouts_of(settings)
    for checkout in checkouts.values():
        (checkout.folder / LOG).write_text("".join(ping_log()))
    contenders = [
        Contender(name + label, partial(measure, checkout))
        for name, measure in measures.items()
        for label, checkout in checkouts.items()
    ]
    ratios = [
        Ratio(f"{name}, speed-up", name, name + BASELINE, "cpu_s", inverted=True)
        for name in measures
    ]
    return Group("ping", "Runs on a ping log", contenders, ratios)


def ping_log() -> Iterator[str]:
    """Yield the lines of `ping -D`, with round trips of 1 to 8 ms and bursts of loss."""
    rng, is_lost, count = Random(0), False, DURATION_S * RATE_HZ
    yield "PING 192.0.2.2 (192.0.2.2) 56(84) bytes of data.\n"
    for number in range(1, count + 1):
        is_lost = rng.random() < (0.6 if is_lost else 0.01) and 1 < number < count
        trip_ms = 1.0 + 7.0 * rng.random() * rng.random()
        if not is_lost:
            reply = f"64 bytes from 192.0.2.2: icmp_seq={number} ttl=64 time={trip_ms:.2f} ms"
            yield f"[{1.7e9 + number / RATE_HZ + trip_ms / 1e3:.6f}] {reply}\n"


def _command(command: str, checkout: Checkout) -> Figures:
    return {"cpu_s": checkout.timed(command)["cpu_s"]}


def _script(checkout: Checkout) -> Figures:
    began_s = children_cpu_s()
    subprocess.run([checkout.python, "-Wignore", "-c", SCRIPT], cwd=checkout.folder, check=True)
    return {"cpu_s": children_cpu_s() - began_s}
