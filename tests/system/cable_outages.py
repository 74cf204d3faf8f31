"""Outages of single cables of a `Lan` over datagrams."""

import subprocess
import time

from tests.system.lan import Lan
from tests.system.rig import eventually

SETTINGS = (
    "run.mode=realtime",
    "run.tick_ms=5",
    "realtime.rate_hz=20",
    "realtime.age_max_ms=200",
    "election.period_s=0.5",
    "rig.transport=datagram",
    "board.*.initial_deg=0",
)
CABLES = {"knee-hip": "10.0.2.1", "plant-hip": "10.0.0.1"}
"""The address of each peer that the hip dials."""


def firewall(rules: str) -> str:
    """Run nftables commands on the hip's host, and return their output."""
    command = ["ip", "netns", "exec", "hip", "nft", "-f", "-"]
    return subprocess.check_output(command, input=f"{rules}\n", text=True)


def add_rule(hook: str, rule: str) -> None:
    chain = f"chain {hook} {{ type filter hook {hook} priority 0; {rule}; }}"
    firewall(f"table ip cable {{ {chain}; }}")


def outage(cable: str, duration_s: float) -> None:
    """Drop the packets to the hip, then also those from it. This interrupts any handshake."""
    for hook, match in (("input", "saddr"), ("output", "daddr")):
        add_rule(hook, f"ip {match} {CABLES[cable]} drop")
        time.sleep(duration_s / 2)
    firewall("delete table ip cable")


def wait_for_frames(lan: Lan) -> None:
    """Wait until all boards are present and the count of every link has risen."""
    lowest: dict[int, int] = {}

    def have_risen() -> bool:
        if (status := lan.status()) is None:
            return False
        counts = dict(enumerate(link.consumed for link in status.links))
        if not all(board.incarnation for board in status.boards):
            lowest.clear()
            return False
        lowest.update({link: min(n, lowest.get(link, n)) for link, n in counts.items()})
        return all(n > lowest[link] for link, n in counts.items())

    eventually(have_risen)
