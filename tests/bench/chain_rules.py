"""Versions 3 and 4 of the fail-operational rules on chains.

python -m tests.bench.chain_rules delays pushes roughness unplugs
"""

import argparse
from itertools import product

from decmesh.evaluation.chain_rules import repeat_here
from decmesh.scenario.chain.design import duration_s
from tests.module_agent.firmware.failsafe import chains
from tests.module_agent.firmware.failsafe.runs import event

VERSIONS, SIZES = (3, 4), (5, 8, 12, 16, 24)
DELAYS_MS = 1, 2, 3, 5, 7, 10, 15, 20, 31


def delays():
    print("swing in degrees with all links late by", DELAYS_MS, "ms; inf: a fall")
    for modules, rules in product((*SIZES, 30), VERSIONS):
        faults = (event("delay", 3, link="all", delay_ms=ms) for ms in DELAYS_MS)
        swings = (f"{chains.swing_deg(modules, rules, fault):.1f}" for fault in faults)
        print(f"{modules} modules, version {rules}:", *swings)


def largest_push_n(modules, rules, fault):
    """Bisect to 10 N."""
    stands_n, falls_n = 0, 320
    while falls_n - stands_n > 10:
        force_n = (stands_n + falls_n) // 2
        if chains.pushed(modules, rules, fault, modules, force_n).ending == "complete":
            stands_n = force_n
        else:
            falls_n = force_n
    return stands_n


def pushes():
    faults = event("unplug", 3, joint="j4"), event("delay", 3, link="j2-j3", delay_ms=20)
    for modules, fault, rules in product((8, 12, 16), faults, VERSIONS):
        force_n = largest_push_n(modules, rules, fault)
        print(f"{modules} modules, {fault['do']}, version {rules}: {force_n} N")


def roughness():
    for loss in (0.02, 0.1, 0.2, 0.3, 0.5):
        third_nm, fourth_nm = (chains.roughness_nm(12, rules, loss) for rules in VERSIONS)
        print(f"12 modules, {loss:.0%} loss: {fourth_nm / third_nm:.2f} times as rough")


def unplugs():
    for modules in SIZES:
        failed = []
        for number, outage_s in product(range(1, modules + 1), (3, None)):
            fault = event("unplug", 3, outage_s, joint=f"j{number}")
            run = repeat_here(chains.chain(modules, 4, [fault], duration_s(modules)), frozenset())
            failed += [
                f"{fault}: {reason.message}" for reason in run.counted(run.test_gate(()))[:1]
            ]
        print(f"{modules} modules: {len(failed)} of {2 * modules} do not pass", *failed, sep="\n")


def main():
    parts = {part.__name__: part for part in (delays, pushes, roughness, unplugs)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="+", choices=parts)
    for name in parser.parse_args().parts:
        parts[name]()


if __name__ == "__main__":
    main()
