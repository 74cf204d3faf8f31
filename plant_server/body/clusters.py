"""Linear solver for the segment accelerations, with or without braked joints.

    A x = b        A: positive definite mass matrix in segment orientations; b: generalised forces

A brake fixes a segment to the one below it, or the first segment to the ground. The segments
between two free joints form a rigid *cluster* with one rate, and segments fixed to the ground do
not turn. With x = P u, where P has one column per cluster, d'Alembert's principle gives

    P^T A P u = P^T b

so rows, columns and forces are summed over each cluster, and those of the ground are dropped. A
brake removes a coordinate instead of adding a force, so there is no stiffness and no drift. With
momenta for b, the same equations describe a plastic impact.
"""

from collections.abc import Sequence

GROUND = -1
"""The cluster number of the segments that are fixed to the ground."""


def clusters(braked: Sequence[bool]) -> list[int]:
    """Return the cluster number of each segment, from the ground up."""
    numbers = []
    number = GROUND
    for held in braked:
        if not held:
            number += 1
        numbers.append(number)
    return numbers


def solve_held(
    lower: Sequence[Sequence[float]], right: Sequence[float], cluster_of: Sequence[int]
) -> list[float]:
    """Solve A x = b with one x per cluster and x = 0 for the ground; A is a lower triangle.

    Without braked joints the result is bit-identical to that of `solve`.
    """
    size = cluster_of[-1] + 1
    matrix = [[0.0] * (i + 1) for i in range(size)]
    forces = [0.0] * size
    for i, cluster in enumerate(cluster_of):
        if cluster == GROUND:
            continue
        forces[cluster] += right[i]
        row = matrix[cluster]
        for j in range(i + 1):
            other = cluster_of[j]
            if other == GROUND:
                continue
            # An off-diagonal entry also represents its symmetric counterpart.
            row[other] += 2.0 * lower[i][j] if other == cluster and j < i else lower[i][j]
    solution = solve(matrix, forces)
    return [0.0 if cluster == GROUND else solution[cluster] for cluster in cluster_of]


def solve(lower: list[list[float]], right: list[float]) -> list[float]:
    """Solve A x = b by L D L^T, given the lower triangle of A; overwrite both arguments.

    A must be positive definite.
    """
    n = len(right)
    pivots: list[float] = []
    for i in range(n):
        row = lower[i]
        total = right[i]
        pivot = row[i]
        for j in range(i):
            scaled = row[j]
            other = lower[j]
            for k in range(j):
                scaled -= row[k] * other[k]
            row[j] = scaled
        for j in range(i):
            scaled = row[j]
            row[j] = factor = scaled / pivots[j]
            pivot -= scaled * factor
            total -= factor * right[j]
        pivots.append(pivot)
        right[i] = total
    for i in range(n - 1, -1, -1):
        total = right[i] / pivots[i]
        for k in range(i + 1, n):
            total -= lower[k][i] * right[k]
        right[i] = total
    return right


def differences(thetas: list[float]) -> list[float]:
    """Convert segment values to joint values in place; exactly 0 within a cluster."""
    for i in range(len(thetas) - 1, 0, -1):
        thetas[i] -= thetas[i - 1]
    return thetas


def product(lower: Sequence[Sequence[float]], vector: Sequence[float]) -> list[float]:
    """Return A x for a symmetric A given by its lower triangle."""
    result: list[float] = []
    for i, row in enumerate(lower):
        total = row[i] * vector[i]
        for j in range(i):
            total += row[j] * vector[j]
            result[j] += row[j] * vector[i]
        result.append(total)
    return result
