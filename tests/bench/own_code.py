"""The CPU time of runs with a custom servo, and of commands that must not become slower.

A measurement fails if its results differ from those of the first measurement of its workload, in
either checkout.
"""

import json
import zlib
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import NamedTuple

from decmesh.recording.mcap import topics
from module_agent.step.templates import SERVO, write_template
from tests.bench.commands import Checkout, checkouts_of
from tests.bench.in_checkout import measure_in
from tests.bench.registry import BASELINE, Contender, Figures, Group, Ratio, Settings

TEMPLATE = "servo/robot.toml"
RING = 'extends = "paper"\n[network]\nspare_links = ["ankle-hip"]\n'
STUDY = "study paper --vary link.loss=0,0.1,0.2,0.3 --seeds 6 --workers 1"
TRIALS = "stress ring.toml --rows cut?ankle-knee --runs 30 --workers 1"
"""The trials of a `cut` claim. A whole claim would take minutes."""
TICK_RUNS = 5


class Workload(NamedTuple):
    """A command, and a checksum of the results that it leaves in a folder."""

    command: str
    checksum: Callable[[Path], int]


def recording_crc(folder: Path) -> int:
    """Cover the hashes, and every message of an in-process run except its host and wall time."""
    from mcap.reader import NonSeekingReader  # noqa: PLC0415 - may be missing

    crc = hashes_crc(folder)
    with (folder / "run/run.mcap").open("rb") as file:
        for _, channel, message in NonSeekingReader(file).iter_messages(log_time_order=False):
            data = message.data
            if channel.topic == topics.OUTCOME:
                data = json.dumps(json.loads(data) | {"wall_s": 0}).encode()
            if channel.topic != topics.FACTS:
                crc = zlib.crc32(f"{channel.topic} {message.log_time}".encode() + data, crc)
    return crc


def hashes_crc(folder: Path) -> int:
    """Cover the hashes of a run. In processes, its messages contain wall times."""
    summary = json.loads((folder / "run/summary.json").read_bytes())
    return zlib.crc32(f"{summary['state_sha256']} {summary['logical_sha256']}".encode())


def _study_crc(folder: Path) -> int:
    return zlib.crc32((folder / "study/runs.csv").read_bytes())


def _trials_crc(folder: Path) -> int:
    """Omit the journal's keys, which change with the rules of the judgement."""
    trials = map(json.loads, (folder / "stress/runs.jsonl").read_bytes().splitlines())
    results = [(each["ending"], each["reasons"], each["numbers"]) for each in trials]
    return zlib.crc32(repr(results).encode())


WORKLOADS = {
    "computed-torque, recorded": Workload("run computed-torque --twin", recording_crc),
    "servo, recorded": Workload(f"run {TEMPLATE} --twin", recording_crc),
    "paper as processes": Workload("run paper", hashes_crc),
    "a study": Workload(STUDY, _study_crc),
    "a claim's trials": Workload(TRIALS, _trials_crc),
}
TICKS = "servo, ticks"


def group(settings: Settings) -> Group:
    """Return each workload, and its speed-up over the baseline if there is one."""
    checkouts, expected = checkouts_of(settings), dict[str, float]()
    roots = {"": None, BASELINE: settings.baseline}
    contenders = [
        Contender(name + label, partial(checked, expected, name, partial(_command, each, workload)))
        for name, workload in WORKLOADS.items()
        for label, each in checkouts.items()
    ]
    for label, checkout in checkouts.items():
        measure = partial(_ticks, checkout, roots[label])
        contenders.append(Contender(TICKS + label, partial(checked, expected, TICKS, measure)))
    ratios = [
        Ratio(f"{name}, speed-up", name, name + BASELINE, "cpu_s", inverted=True)
        for name in (*WORKLOADS, TICKS)
    ]
    return Group("own-code", "Custom servos and whole commands, CPU time", contenders, ratios)


def checked(expected: dict[str, float], name: str, measure: Callable[[], Figures]) -> Figures:
    """Measure a workload. Raises `RuntimeError` if it had other results before."""
    figures = measure()
    if expected.setdefault(name, figures["outcomes_crc"]) != figures["outcomes_crc"]:
        raise RuntimeError(f"{name}: the results differ from those of its first measurement")
    return figures


def _command(checkout: Checkout, workload: Workload) -> Figures:
    _prepare(checkout)
    timed = checkout.timed_ticks if workload.command.startswith("run") else checkout.timed
    cpu_s = timed(workload.command)["cpu_s"]
    return {"cpu_s": cpu_s, "outcomes_crc": workload.checksum(checkout.folder)}


def _ticks(checkout: Checkout, root: str | None) -> Figures:
    _prepare(checkout)
    return measure_in(root, "hashed-runs", checkout.folder / TEMPLATE, TICK_RUNS)


def _prepare(checkout: Checkout) -> None:
    """Write the scenarios. A short run fills the caches of builds and bytecode."""
    if not (ring := checkout.folder / "ring.toml").exists():
        ring.write_text(RING)
        write_template(SERVO, (checkout.folder / TEMPLATE).parent)
        checkout.timed_ticks(f"run {TEMPLATE} --twin --set run.duration_s=0.01")
