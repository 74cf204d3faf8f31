"""Short runs in fail-operational mode, with faults written as keyword arguments."""

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import resolved
from decmesh.scenario.reading import read_scenario
from decmesh.verdict.analysis import RunAnalysis

MODE = "failsafe.mode=fail-operational"
BRAKES = "unattended.how=braked"
FOOT = ("board.0.foot.ahead_m=0.2", "board.0.foot.behind_m=0.06")
UPRIGHT = "board.*.initial_deg=0"


def event(do, at_s, duration_s=None, **keys):
    return {"do": do, "at_s": at_s, **keys} | ({"duration_s": duration_s} if duration_s else {})


def sensor(name, fault, at_s, duration_s=None):
    joint, kind = name.split(".")
    return event("sensor", at_s, duration_s, joint=joint, sensor=kind, fault=fault)


def scenario(events, duration_s, *settings, source="paper"):
    written = read_scenario(source)
    written.tree["event"] = list(events)
    return resolved(written, [MODE, f"run.duration_s={duration_s}", *settings])


def run(events, duration_s, *settings, source="paper"):
    return RunAnalysis(simulated(scenario(events, duration_s, *settings, source=source)))


def warnings(analysis):
    return {verdict.kind for verdict in analysis.verdicts} - {"failed-elections", "late-fault"}
