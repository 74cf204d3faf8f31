"""Real packet loss on the virtual cables of `--namespaces`.

Each end of a cable drops incoming IP packets at random, by an nftables rule inside its own
namespace. The sender is not notified, as on a real cable. The host's own rules are never changed.
"""

import shutil
import subprocess
from collections.abc import Sequence
from typing import NamedTuple

from decmesh.failure import FailedError
from decmesh.launch.namespaces import Hosts
from protocol.process.exit_codes import ExitCode
from protocol.process.shares import fraction
from protocol.process.streams import one_line

ALL, BOARDS = "all", "boards"
RESOLUTION = 1_000_000


class CableLoss(NamedTuple):
    """The loss probability of one cable, in each direction."""

    ends: tuple[int, int]
    """Process numbers, as in `Hosts.cables`."""
    probability: float


def cable_name(hosts: Hosts, ends: tuple[int, int]) -> str:
    """Return a name such as `ankle-knee` or `plant-hip`."""
    return "-".join(hosts.processes[end] for end in ends)


def cable_losses(hosts: Hosts, cable: str, amount: str) -> list[CableLoss]:
    """Resolve a cable's name, `boards` or `all`, and `0.2` or `20%`. Raises `FailedError`."""
    try:
        probability = fraction(amount)
    except ValueError:
        probability = -1.0
    if not 0.0 <= probability <= 1.0:
        line = f"invalid packet loss {amount!r}; expected 0 to 1 or a percentage, e.g. 0.2 or 20%"
        raise FailedError(ExitCode.BAD_INPUT, line)
    chosen = [
        CableLoss((a, b), probability)
        for a, b in hosts.cables
        if cable in (ALL, cable_name(hosts, (a, b)), cable_name(hosts, (b, a)))
        or (cable == BOARDS and a > 0)
    ]
    if not chosen:
        examples = dict.fromkeys(cable_name(hosts, hosts.cables[i]) for i in (-1, 0))
        line = (
            f"no cable matches {cable!r}; use {ALL}, {BOARDS} (all cables between boards) or two"
            f" connected processes, e.g. {' or '.join(examples)}"
        )
        raise FailedError(ExitCode.BAD_INPUT, line)
    if shutil.which("nft") is None:
        raise FailedError(ExitCode.UNFIT, "packet loss needs the nft command; install nftables")
    return chosen


def parse_cable_losses(hosts: Hosts, settings: Sequence[str]) -> list[CableLoss]:
    """Resolve settings of the form `CABLE=LOSS`, or `LOSS` for all cables. Raises `FailedError`."""
    parts = (setting.rpartition("=") for setting in settings)
    return [*cable_losses(hosts, cable or ALL, amount) for cable, _, amount in parts]


def apply_losses(hosts: Hosts, losses: Sequence[CableLoss]) -> None:
    """Set the loss of these cables; the last entry for a cable wins. Raises `FailedError`."""
    scripts: dict[int, list[str]] = {}
    for (a, b), probability in losses:
        for receiver, sender in ((a, b), (b, a)):
            scripts.setdefault(receiver, []).extend(_rules(hosts, sender, probability))
    for process, lines in scripts.items():
        result = subprocess.run(
            hosts.command(hosts.processes[process], ["nft", "-f", "-"]),
            input="\n".join(["add table inet decmesh", *lines, ""]),
            capture_output=True,
            text=True,
            check=False,
        )
        if result.returncode != 0:
            line = f"cannot set packet loss: {one_line(result.stderr.strip())}"
            raise FailedError(ExitCode.UNFIT, line)


def _rules(hosts: Hosts, sender: int, probability: float) -> list[str]:
    chain, dropped = f"inet decmesh from_{sender}", round(probability * RESOLUTION)
    lines = [f"add chain {chain} {{ type filter hook input priority 0; }}", f"flush chain {chain}"]
    if dropped:
        draw = "" if dropped == RESOLUTION else f"numgen random mod {RESOLUTION} < {dropped}"
        lines.append(f'add rule {chain} iifname "{hosts.interface(sender)}" {draw} drop')
    return lines
