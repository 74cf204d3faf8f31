"""Synthetic recordings: a simulated trajectory with random wall times and frame deliveries."""

import re
from dataclasses import replace
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np

from decmesh.recording.arrays import LinkHistory, Recording
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.recording.epochs import epochs
from decmesh.recording.reading import read_recording
from decmesh.recording.trajectory import Trajectory, simulated
from decmesh.scenario.load import load
from decmesh.scenario.reading import SCENARIOS
from decmesh.tabular.columns import Flags, Floats, Integers
from plant_server.spool.spool import Spool
from protocol.robot.events import Event, LinkChange, Push
from protocol.robot.scenario import ElectionSettings
from tests.recorded import write_mcap

START_NS = 5_000_000_000


@cache
def run(name: str, *settings: str) -> Trajectory:
    """Return the trajectory of an in-process run, cached across tests."""
    scenario = load(name, list(settings))
    return simulated(scenario)


def read_back(spool: Spool) -> Recording:
    """Write a spool as MCAP and read it back, as the report does."""
    with TemporaryDirectory() as folder:
        path = Path(folder) / "run.mcap"
        write_mcap(spool, path)
        return read_recording(path)


def recording(trajectory: Trajectory, *, seed: int = 1, timed: bool = True) -> Recording:
    """Build a recording of a trajectory; with `timed`, it has the wall times of processes."""
    rng = np.random.default_rng(seed)
    ticks, boards = trajectory.torques_nm.shape
    present = trajectory.state > 0
    tick_ns = np.asarray(rng.lognormal(13.0, 0.5, ticks), dtype=np.int64) + 100_000
    opened_ns = START_NS + np.concatenate([[0], np.cumsum(tick_ns)[:-1]]).astype(np.int64)
    closed_ns = opened_ns + (0.9 * tick_ns).astype(np.int64)
    sent_ns = opened_ns[:, None] + (
        tick_ns[:, None] * rng.uniform(0.2, 0.8, (ticks, boards))
    ).astype(np.int64)
    answered_ns = sent_ns + (0.05 * tick_ns).astype(np.int64)[:, None]
    unknown = np.zeros(ticks, dtype=np.int64)
    has_times = present & timed
    return Recording(
        trajectory=trajectory,
        facts={"mode": "processes" if timed else "twin", "versions": {"python": "3.11"}},
        complete=True,
        logical_sha256="0" * 64,
        opened_ns=opened_ns if timed else unknown,
        answered_ns=np.where(has_times, answered_ns, 0),
        closed_ns=closed_ns if timed else unknown,
        taken_up_ns=np.where(has_times, opened_ns[:, None] + 50_000, 0),
        decided_ns=np.where(has_times, sent_ns - 20_000, 0),
        all_sent_ns=np.where(has_times, sent_ns, 0),
        epochs=epochs(trajectory),
        links={
            (a, b): _link(rng, present[:, a], np.where(has_times[:, a], sent_ns[:, a], 0))
            for a in range(boards)
            for b in trajectory.scenario.adjacency[a]
        },
        network_rejections=[{} for _ in range(boards)],
        processes=_processes(trajectory) if timed else {},
        clocks_shared=timed,
    )


def unfinished(complete: Recording) -> Recording:
    """Return the recording marked as incomplete, as after a kill."""
    return replace(complete, complete=False)


def _link(rng: np.random.Generator, sent: Flags, sent_ns: Integers) -> LinkHistory:
    ticks = len(sent)
    drawn = rng.choice(
        [DeliveryStatus.HEARD, DeliveryStatus.LATE, DeliveryStatus.LOST, DeliveryStatus.CORRUPT],
        ticks,
        p=[0.8, 0.08, 0.08, 0.04],
    )
    delivery = np.where(sent, drawn, DeliveryStatus.UNSAID).astype(np.int64)
    sent_tick = np.arange(ticks)
    consumed_tick = np.where(
        delivery == DeliveryStatus.HEARD,
        sent_tick + 1,
        np.where(delivery == DeliveryStatus.LATE, sent_tick + 3, -1),
    )
    delivery[consumed_tick >= ticks] = DeliveryStatus.PENDING
    consumed_tick[consumed_tick >= ticks] = -1
    transit_ns = rng.lognormal(11.5, 0.4, ticks).astype(np.int64)
    return LinkHistory(
        sent=sent.copy(),
        delivery=delivery,
        consumed_tick=consumed_tick,
        frame_bytes=np.where(sent, 104, 0),
        sent_ns=sent_ns - (sent_ns > 0) * 1000,
        arrived_ns=np.where(sent_ns > 0, sent_ns + transit_ns, 0),
        rejected={"corrupt": int((delivery == DeliveryStatus.CORRUPT).sum())},
    )


def _processes(trajectory: Trajectory) -> dict[str, tuple[float, float]]:
    joints = trajectory.scenario.joints
    return {name: (1.0 + i / 10, 33.0) for i, name in enumerate(["plant", *joints])}


LONG_NAMES = {
    "ankle": "m" * 16, "knee": "w" * 16, "hip": "m" * 15 + "w",
    "shank": "m" * 16, "thigh": "w" * 16, "trunk": "m" * 15 + "w",
}  # fmt: skip
"""Replacements for the paper's joint and segment names: maximum length, widest letters."""


def long_names(folder: Path) -> str:
    """Write the `storm` scenario, which has every kind of event that is drawn, with long names."""
    for name, header in (("paper", ""), ("storm", f'extends = "{folder / "paper.toml"}"\n')):
        text = (SCENARIOS / f"{name}.toml").read_text(encoding="utf-8")
        text = re.sub(r'(?<=["-])([a-z]+)(?=["-])', lambda m: LONG_NAMES.get(m[1], m[1]), text)
        text = header + text.replace('extends = "paper"\n', "")
        (folder / f"{name}.toml").write_text(text, encoding="utf-8")
    return str(folder / "storm.toml")


def chain(folder: Path, boards: int, duration_s: float) -> Trajectory:
    """Return a synthetic trajectory of a swaying chain with elections.

    It uses no physics, so the chain can be longer than any body that would stand.
    """
    path = folder / "chain.toml"
    path.write_text(
        f"[run]\nduration_s = {duration_s}\n[election]\nrounds = {boards + 2}\n"
        '[[link]]\nlink = "all"\nloss = 0.1\n'
        + "".join(
            f'[[board]]\njoint = "joint_{i}"\ncontrols = "link-orientation"\n'
            f"imu = {str(i == boards - 1).lower()}\n[board.servo]\nkp_nm_rad = 1.0\n"
            f'kd_nm_s_rad = 1.0\n[board.link]\nname = "link_{i}"\nmass_kg = 1.0\n'
            "length_m = 0.2\ncom_m = 0.1\n"
            for i in range(boards)
        ),
        encoding="utf-8",
    )
    scenario = load(str(path))
    ticks = scenario.run.ticks
    times_s = np.arange(ticks + 1) / 1000.0
    phases = np.arange(boards)
    angles_rad = 0.05 * np.exp(-times_s / 50.0)[:, None] * np.sin(times_s[:, None] + phases)
    return Trajectory(
        scenario=scenario,
        events=_periodic_events(boards, ticks),
        ending="complete",
        wall_s=duration_s,
        angles_rad=angles_rad,
        rates_rad_s=np.gradient(angles_rad, 0.001, axis=0),
        torques_nm=np.ones((ticks, boards)),
        asked_nm=angles_rad[:-1],
        controlled_rad=angles_rad[:-1],
        state=np.full((ticks, boards), 2),
        **_election_columns(np.abs(angles_rad), scenario.election),
    )


def _periodic_events(boards: int, ticks: int) -> list[tuple[int, Event]]:
    """Return a cut, a push and a repair for every second, moving along the chain."""
    events: list[tuple[int, Event]] = []
    for number, tick in enumerate(range(500, ticks, 1000)):
        low = number % (boards - 1)
        pairs = ((low, low + 1), (low + 1, low))
        events.append((tick, LinkChange(pairs, {"cut": 1.0})))
        events.append((tick + 200, Push(low, 3.0, 100)))
        events.append((tick + 400, LinkChange(pairs, {"cut": 0.0})))
    return events


def _election_columns(w_rad: Floats, election: ElectionSettings) -> dict[str, Any]:
    """Simulate max-consensus on a line of boards with 10 % frame loss."""
    rng = np.random.default_rng(7)
    ticks, boards = len(w_rad) - 1, w_rad.shape[1]
    epoch, round_ = np.divmod(np.arange(ticks), election.period_ticks)
    urgency = np.empty((ticks, boards))
    candidate = np.empty((ticks, boards), dtype=np.int64)
    enabled = np.ones((ticks, boards), dtype=np.int64)
    for tick in range(ticks):
        if round_[tick] == 0:
            urgency[tick], candidate[tick] = w_rad[tick], np.arange(boards)
        else:
            urgency[tick], candidate[tick] = urgency[tick - 1], candidate[tick - 1]
        if 0 < round_[tick] <= election.rounds:
            for receivers, senders in ((slice(1, None), slice(-1)), (slice(-1), slice(1, None))):
                delivered = rng.random(boards - 1) > 0.1
                better = delivered & (urgency[tick - 1, senders] > urgency[tick, receivers])
                urgency[tick, receivers][better] = urgency[tick - 1, senders][better]
                candidate[tick, receivers][better] = candidate[tick - 1, senders][better]
        latches = round_[tick] == election.rounds
        won = (candidate[tick] == np.arange(boards)).astype(np.int64)
        enabled[tick] = won if latches else enabled[tick - 1]
    return {
        "epoch": np.broadcast_to(epoch[:, None], (ticks, boards)),
        "round": np.broadcast_to(np.minimum(round_, election.rounds)[:, None], (ticks, boards)),
        "urgency": urgency,
        "candidate": candidate,
        "enabled": enabled,
    }
