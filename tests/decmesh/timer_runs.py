"""A short run on own timers in which epoch numbers repeat, for the tests of the views."""

from functools import cache

from tests.decmesh.spools import native_spool

REBOOTS = ", ".join(
    f'{{at_s=0.07, do="unplug", joint="{joint}", duration_s=0.103}}'
    for joint in ("ankle", "knee", "hip")
)
REBOOTED = (
    "run.duration_s=0.35",
    "election.period_s=0.03",
    "election.timer=gossip",
    "board.knee.clock.offset_ms=11",
    "board.hip.clock.offset_ms=17",
    "unattended.how=braked",
    f"event=[{REBOOTS}]",
)
REBOOT_OPTIONS = [word for setting in REBOOTED for word in ("--set", setting)]


@cache
def rebooted():
    """Epochs 0 to 2 open at the ankle. All boards then reboot, and count from 0 again."""
    return native_spool("paper", *REBOOTED)
