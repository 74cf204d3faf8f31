"""All that the analysis of failed elections has found, as one text to search."""

from decmesh.verdict.records.kinds import clauses


def described(failures):
    finding = failures.problem.finding if failures.problem else ""
    return clauses(finding, *failures.causes, failures.advice)
