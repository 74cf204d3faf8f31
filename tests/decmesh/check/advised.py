"""The linear model's verdicts with its advice, which no trial run has confirmed."""

from decmesh.check.advice import least_stable_leg, stabilising_overrides


def stability_with_advice(scenario, apply):
    leg = least_stable_leg(scenario, apply)
    return leg.result._replace(advice=stabilising_overrides(scenario, leg, apply))
