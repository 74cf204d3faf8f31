"""Measure the delays, pushes and unplugged boards that fail-operational chains withstand.

python -m tests.bench.failsafe_chains delays pushes unplugs
"""

import argparse
from itertools import product

from decmesh.evaluation.evaluate import evaluate
from decmesh.evaluation.policy import Policy
from decmesh.scenario.chain.design import duration_s
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.records.gates import verdict_gate
from tests.module_agent.firmware.failsafe import chains
from tests.module_agent.firmware.failsafe.runs import event

SIZES = 5, 8, 12, 16, 24
DELAYS_MS = 1, 2, 3, 5, 7, 10, 15, 20, 31


def delays():
    print("swing in degrees with all links late by", DELAYS_MS, "ms; inf: a fall")
    for modules in (*SIZES, 30):
        faults = (event("delay", 3, link="all", delay_ms=ms) for ms in DELAYS_MS)
        swings = (f"{chains.swing_deg(modules, fault):.1f}" for fault in faults)
        print(f"{modules} modules:", *swings)


def largest_push_n(modules, fault):
    """Bisect to 10 N."""
    stands_n, falls_n = 0, 320
    while falls_n - stands_n > 10:
        force_n = (stands_n + falls_n) // 2
        if chains.pushed(modules, fault, modules, force_n).ending == "complete":
            stands_n = force_n
        else:
            falls_n = force_n
    return stands_n


def pushes():
    faults = {
        "no fault": event("delay", 3, link="j2-j3", delay_ms=0),
        "j4 unplugged": event("unplug", 3, joint="j4"),
        "j2-j3 late": event("delay", 3, link="j2-j3", delay_ms=20),
    }
    for modules, (name, fault) in product((8, 12, 16), faults.items()):
        print(f"{modules} modules, {name}: {largest_push_n(modules, fault)} N")


def unplugs():
    for modules in SIZES:
        failed = []
        for number, outage_s in product(range(1, modules + 1), (3, None)):
            fault = event("unplug", 3, outage_s, joint=f"j{number}")
            scenario = chains.chain(modules, [fault], duration_s(modules))
            run = evaluate(scenario, Policy(FollowUpPolicy.TEST, frozenset()))
            failed += [f"{fault}: {reason.message}" for reason in run.counted(verdict_gate())[:1]]
        print(f"{modules} modules: {len(failed)} of {2 * modules} do not pass", *failed, sep="\n")


def main():
    parts = {part.__name__: part for part in (delays, pushes, unplugs)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="+", choices=parts)
    for name in parser.parse_args().parts:
        parts[name]()


if __name__ == "__main__":
    main()
