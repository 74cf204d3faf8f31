"""Synthetic logs of `ping -D`, for several kinds of network, and their check."""

from pathlib import Path
from random import Random

from typer.testing import CliRunner

from decmesh.cli.application import app

KINDS = "lan", "wifi", "bursts", "outages"
RoundTrips = list[float | None]
"""In ms; None for a lost request."""


def check(name, *settings, options=()):
    arguments = [word for each in settings for word in ("--set", each)]
    return CliRunner().invoke(app, ["check", name, *arguments, *options], catch_exceptions=False)


def round_trips(kind: str, count: int, seed: int) -> RoundTrips:
    random = Random(seed)
    base_ms, spread_ms, loss = (0.3, 0.05, 0.0) if kind == "lan" else (1.5, 1.5, 0.01)
    spread_ms *= random.uniform(0.5, 2.0)
    times: RoundTrips = [
        None if random.random() < loss else base_ms + random.expovariate(1 / spread_ms)
        for _ in range(count)
    ]
    number, lengths = {"bursts": (6, (2, 6)), "outages": (2, (12, 40))}.get(kind, (0, (0, 0)))
    for _ in range(number):
        length = random.randint(*lengths)
        start = random.randrange(1, count - length)
        times[start : start + length] = [None] * length
    return times


def write_log(file: Path, times: RoundTrips, interval_s: float = 0.01) -> str:
    """Write a log, and return the setting that replays it."""
    replies = [
        f"[{1.7e9 + number * interval_s + time_ms / 1e3:.6f}] 64 bytes from 192.0.2.1:"
        f" icmp_seq={number} ttl=64 time={time_ms:.3f} ms"
        for number, time_ms in enumerate(times, start=1)
        if time_ms is not None
    ]
    summary = (
        f"{len(times)} packets transmitted, {len(replies)} received,"
        f" {1 - len(replies) / len(times):.0%} packet loss,"
        f" time {1e3 * interval_s * (len(times) - 1):.0f}ms\n"
    )
    lines = (
        "PING 192.0.2.1 (192.0.2.1) 56(84) bytes of data.",
        *replies,
        "\n--- 192.0.2.1 ping statistics ---",
        summary,
    )
    file.write_text("\n".join(lines), encoding="utf-8")
    return f"link.trace={file.as_posix()}"
