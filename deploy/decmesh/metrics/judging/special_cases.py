"""The categories that a warning has only in some runs, instead of the one in `CATEGORIES`."""

from decmesh.metrics.judging.kinds import Category, VerdictKind

SPECIAL_CASES = {
    Category.LATER_FAILURE: VerdictKind.LATE_FAULT,
    Category.FAULTY_ELECTIONS: VerdictKind.FAILED_ELECTIONS,
    Category.AT_REST: VerdictKind.LOST_EVENT,
}
