"""Suggestions for an unknown command or option: by its meaning, or else for a near typo.

The other words stay errors, because an accepted name would have to be kept for good.
"""

from collections.abc import Collection, Mapping

from decmesh.spelling import near_typo_of

COMMAND_WORDS = {
    "board": "agent agents node",
    "run": "start launch sim simulate",
    "unplug": "kill",
    "plug": "restart replug",
    "measure consensus": "consensus rounds latency",
    "consensus": "rounds latency",
    "report": "plot",
    "live": "watch view",
    "new": "init",
    "study": "sweep",
    "heal": "uncut",
    "resume": "unpause continue",
}
OPTION_WORDS = {
    "--joints": "--modules --boards --agents",
    "--boards": "--modules --joints --agents --nodes",
    "--workers": "--jobs -j",
    "--out": "--output -o",
    "--duration": "--time --for",
    "--for": "--duration",
}


def suggested_name(typed: str, names: Collection[str], words: Mapping[str, str]) -> str | None:
    """Return the one of `names` that was probably meant, with its subcommand if it needs one."""
    for name, others in words.items():
        if typed in others.split() and name.split()[0] in names:
            return name
    return near_typo_of(typed, names)
