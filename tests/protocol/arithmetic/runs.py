"""Short runs that reach every elementary function. Prints their hashes under portable arithmetic.

To check a machine, compare the output with `hashes.json`:

    python -m tests.protocol.arithmetic.runs
"""

import hashlib
import json

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.assembly import build_board

DISTURBED = """event=[
{do="push", at_s=0.01, duration_s=0.25, segment="shank", force_n=10.1},
{do="push", at_s=0.02, duration_s=0.25, segment="thigh", force_n=20.2},
{do="push", at_s=0.03, duration_s=0.25, segment="trunk", force_n=30.3},
{do="tilt", at_s=0.0, peak_to_peak_deg=8.0, stimulus={kind="prts", states=80, cycles=1}},
{do="cut", at_s=0.1, link="ankle-knee", duration_s=0.06},
]""".replace("\n", "")
STIMULI = """event=[
{do="tilt", at_s=0.0, peak_to_peak_deg=1.0, stimulus={kind="ramp", out_s=0.1}},
{do="translation", at_s=0.0, peak_to_peak_m=0.001,
 stimulus={kind="sines", frequencies_hz=[3.0, 11.0], length_s=0.25, fade_s=0.05, seed=1}},
{do="wrench", at_s=0.05, segment="trunk", point_m=0.4, forward_n=-15.0,
 stimulus={kind="raised-cosine", out_s=0.1, hold_s=0.02}},
]""".replace("\n", "")
REFITTED = """event=[
{do="load", at_s=0.05, segment="right_forearm", mass_kg=1.0},
{do="unplug", at_s=0.1, joint="hip"},
{do="plug", at_s=0.15, joint="hip", link={mass_kg=30.0, length_m=0.53, com_m=0.25}},
]""".replace("\n", "")
RUNS = {
    "paper": [DISTURBED],
    "hardware": ["event=[]"],
    "two-arms": [REFITTED],
    "tilt-and-push": [
        STIMULI,
        "run.substeps=auto",
        "board.0.estimators.translation_gain=0.5",
        "board.0.estimators.contact_gain=0.5",
        "board.2.link.com_forward_m=0.02",
    ],
    "dec-pendulum": ["event=[]", "board.0.initial_deg=1.0"],
}


def scenario(name, arithmetic="portable"):
    return load(name, [*RUNS[name], "run.duration_s=0.3", f"run.arithmetic={arithmetic}"])


def digest(records):
    """Hash the motion and the torques."""
    values = [(record.angles_rad, record.rates_rad_s, record.torques_nm) for record in records]
    return hashlib.sha256(json.dumps(values).encode()).hexdigest()[:16]


def hashes():
    return {name: digest(Twin(scenario(name), build_board).run()) for name in RUNS}


if __name__ == "__main__":
    print(json.dumps(hashes(), indent=1))
