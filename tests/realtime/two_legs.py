"""Scenarios of two legs in realtime."""

from decmesh.scenario.load import load

BENT_AND_UNEQUAL = [
    "run.duration_s=0.5",
    "board.ankle.initial_deg=20",
    "board.knee.initial_deg=-20",
    "board.knee.reference_deg=-40",
    "board.hip.initial_deg=0",
    "realtime.rate_hz=250",
    "board.left_ankle.rate_hz=500",
    "board.left_hip.rate_hz=1000",
    "board.right_knee.rate_hz=200",
    (
        "event=["
        "{at_s=0.02, do='push', segment='trunk', force_n=40, direction_deg=90, duration_s=0.1},"
        "{at_s=0.1, do='cut', link='left_ankle-left_knee', duration_s=0.2},"
        "{at_s=0.35, do='unplug', joint='right_hip', duration_s=0.05}]"
    ),
]
"""Both knees use the roll, and the left ankle follows the right one, across four rates."""


def two_legs(*settings):
    return load("biped", ["run.mode=realtime", "realtime.rate_hz=250", *settings])
