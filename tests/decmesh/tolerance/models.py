"""Run the searches on formulas in place of robots."""

from decmesh.tolerance.budget import drive
from decmesh.tolerance.trial import Outcome, Problem

PASSED = Outcome(complete=True, problems=())
FAILED = Outcome(complete=False, problems=(Problem("fall", "the body fell"),))


def run_on(search, model):
    """Run a search on `model`, which maps a plan to an outcome or to whether it fails."""
    requested = []

    def run(plans):
        requested.extend(plans)
        results = map(model, plans)
        return [r if isinstance(r, Outcome) else FAILED if r else PASSED for r in results]

    drive(search, run)
    return requested
