"""One-line summaries of the built-in scenarios.

A file's `description` is part of its scenario digest, so rewording it would change the hashes of
existing runs. The text shown to users is kept here instead.

A scenario passes `run`, unless its summary has "It fails:" and the reason.
"""

import tomllib
from importlib.resources import files

from protocol.robot.scenario import Scenario

SUMMARIES = {
    "add-module": "A head is plugged into a free socket, then detached and replaced by a mast.",
    "backpack": "A 15 kg load is added to a standing body, and the automatic gains follow it.",
    "bad-sensors": "Sensor faults of six kinds in sequence. It fails: the body collapses.",
    "biped": "Two legs rise from a bow in 3D, and stand although a cable in the left leg is cut.",
    "blackout": "The ankle-knee link is cut for 1 s. It fails: the foot would tip.",
    "bursty": "Links lose frames in bursts of 25 ms on average (Gilbert-Elliott model).",
    "can-fd": "The paper's experiment with compact frames on a CAN-FD bus at 1/5 Mbit/s.",
    "chain": "A chain of equal modules straightens from a bow; body.modules sets their number.",
    "computed-torque": "The hip runs a custom inverse-dynamics servo (computed_torque.py).",
    "cortex-m": "The paper's experiment on three emulated Cortex-M4F boards at 170 MHz.",
    "dec-pendulum": "A single pendulum with a DEC estimator of support tilt (PRTS, 1°).",
    "hardware": "The paper's experiment with quantisation, noise, bias, lag and clock errors.",
    "hotplug": "The hip board, with the only IMU, is unplugged from 3 to 5 s; its joint is braked.",
    "hotplug-limp": "Like hotplug, but the unplugged joint is limp. It fails: the body falls.",
    "human-delay": "Human delays (ankle: 180 ms) and passive joints. It fails: the foot would tip.",
    "hysteresis": "A custom election rule with 2° of hysteresis (hysteresis.py).",
    "knee-out": "The knee board is unplugged from 2 to 4 s, which partitions the network.",
    "lossy": "Every link loses 20 % of its frames, so some elections fail.",
    "one-way": "Frames from knee to ankle are dropped for 2 s, so two boards lead.",
    "paper": "The paper's experiment: the body rises from a bow, one elected joint at a time.",
    "paper-b": "The paper's experiment, with its omitted parameters fitted to its results.",
    "push": "A standing body is pushed forward for 100 ms at the shank, thigh and trunk in turn.",
    "ring": "Like blackout, but a spare cable from ankle to hip bridges the cut.",
    "short-foot": "A backward push on a foot with a 6 cm heel. It fails: the foot tips.",
    "storm": "All link faults combined, plus a push and a board replacement.",
    "survivor": "On a free foot, the body loses a cable, its IMU and a board in turn, and stands.",
    "testbed": "Emulated boards on CAN-FD with quorum elections, a free foot, a cut and a replug.",
    "tilt": "The support tilts by 1° peak to peak (PRTS), acting through a passive ankle.",
    "tilt-4": "Like tilt, with 4° peak to peak.",
    "tilt-and-push": "Like tilt, with a push and a backward force. It fails: the foot would tip.",
    "tour": "The body rises from its bow through frame loss, a cut link and a replaced board.",
    "translation": "The support moves forward and backward by 2 cm peak to peak (PRTS).",
    "two-arms": "A body with two arms rises from a bow and lowers its arms.",
    "wireless": "Wireless elections: all boards transmit at once and receive the summed signal.",
}


def summary_of(scenario: Scenario) -> str:
    """Return the summary of a built-in scenario, or the description of a custom one."""
    if scenario.name in SUMMARIES:
        built_in = files("decmesh") / "scenarios" / f"{scenario.name}.toml"
        if tomllib.loads(built_in.read_text("utf-8"))["description"] == scenario.description:
            return SUMMARIES[scenario.name]
    return scenario.description
