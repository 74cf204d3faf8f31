"""The standing verdict of `new`, `import` and `tune`, for a run of a given length."""

from decmesh.tuning.standing import Verification


def verify_standing(scenario, duration_s):
    return Verification(min_s=duration_s, max_s=duration_s).standing(scenario)
