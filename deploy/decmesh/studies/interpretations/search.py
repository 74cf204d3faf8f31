"""Fit the parameter values that the paper omits, with a seeded evolution strategy.

The first generation is drawn uniformly. The candidates closest to the published results become the
parents of the next generation. A child is a parent with some values mutated, and parents survive
until a child is closer. This is a (mu + lambda) strategy (Beyer and Schwefel 2002) whose step size
shrinks on a fixed schedule instead of adapting.

A candidate is a pair of bodies in `batch_simulation`, one with elections and one without. Values
lie on a grid, so that a result can be written down and reproduced exactly.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from decmesh.metrics.posture.com_path import CM_PER_M, measure_path
from decmesh.metrics.posture.indices import SAMPLES_PER_S, indices, variables_of
from decmesh.recording.posture import com_m
from decmesh.studies.interpretations.batch_simulation import (
    FALLEN_RAD,
    BatchMotion,
    Bodies,
    simulate,
)
from decmesh.studies.interpretations.catalogue import INITIAL_GUESSES, Interpretation, Values
from decmesh.studies.interpretations.score import Score, score
from decmesh.tabular.columns import Floats
from decmesh.verdict.summary import Summary
from plant_server.session.record import COMPLETE, FELL
from protocol.robot.scenario import Scenario

HORIZON_S = 3.0
"""Simulated time per candidate, by which the body has risen. Only finalists run for longer."""
FINAL_HORIZON_S = 10.0
FINALISTS = 12
PARENTS = 16
STEP_FIRST, STEP_LAST = 0.15, 0.01
"""Standard deviation of a mutation, as a fraction of the value's range."""
MUTATION_RATE = 0.5
"""Fraction of a child's values that are mutated. At least one always is."""


class SearchEffort(NamedTuple):
    """The size of a search."""

    candidates: int
    """Candidates per generation."""
    generations: int


class ScoredValues(NamedTuple):
    """A candidate and its score in the batch simulation."""

    values: Values
    score: Score


def search(
    scenario: Scenario, interpretation: Interpretation, effort: SearchEffort, seed: int
) -> ScoredValues:
    """Fit the values of an interpretation. `scenario` must have that interpretation's settings."""
    random = np.random.default_rng(seed)
    positions = random.uniform(size=(2 * effort.candidates, len(interpretation.ranges)))
    positions[: len(INITIAL_GUESSES)] = [
        interpretation.position(values) for values in INITIAL_GUESSES
    ]
    population = _score_positions(positions, scenario, interpretation)
    for step in np.geomspace(STEP_FIRST, STEP_LAST, effort.generations).tolist():
        parents = np.argsort([candidate.score.cost for candidate in population], kind="stable")[
            :PARENTS
        ]
        children = _children(random, positions[parents], step, effort.candidates)
        positions = np.concatenate([positions[parents], children])
        population = [population[i] for i in parents] + _score_positions(
            children, scenario, interpretation
        )
    closest = sorted(dict.fromkeys(population), key=lambda candidate: candidate.score.cost)[
        :FINALISTS
    ]
    finalists = [candidate.values for candidate in closest]
    final = map(ScoredValues, finalists, scores(scenario, finalists, FINAL_HORIZON_S))
    return max(final, key=lambda candidate: candidate.score.rank)


def _children(random: np.random.Generator, parents: Floats, step: float, children: int) -> Floats:
    """Return the positions of new children. A position beyond a range is reflected at its end."""
    count, values = children, parents.shape[1]
    mutated = random.uniform(size=(count, values)) < MUTATION_RATE
    mutated[np.arange(count), random.integers(0, values, size=count)] = True
    mutations = np.where(mutated, random.normal(scale=step, size=(count, values)), 0.0)
    above = np.abs(parents[random.integers(0, len(parents), size=count)] + mutations)
    within: Floats = np.clip(1.0 - np.abs(1.0 - above), 0.0, 1.0)
    return within


def _score_positions(
    positions: Floats, scenario: Scenario, interpretation: Interpretation
) -> list[ScoredValues]:
    candidates = [interpretation.at(position) for position in positions.tolist()]
    return list(map(ScoredValues, candidates, scores(scenario, candidates, HORIZON_S)))


def scores(scenario: Scenario, candidates: Sequence[Values], horizon_s: float) -> Iterator[Score]:
    """Score each candidate with a pair of bodies, without and with elections."""
    count = len(candidates)
    pairs = [*candidates, *candidates]
    tick_s = scenario.run.tick_s
    bodies = Bodies(
        np.radians([values.posture_deg for values in pairs]).T,
        np.array([values.gravity_weight for values in pairs]),
        np.array([values.ki_per_s for values in pairs]),
        np.array([round(values.period_s / tick_s) for values in pairs]),
        np.arange(2 * count) >= count,
    )
    motion = simulate(scenario, bodies, samples=round(horizon_s * SAMPLES_PER_S))
    for i in range(count):
        yield score(
            _partial_summary(scenario, motion, i), _partial_summary(scenario, motion, count + i)
        )


def _partial_summary(scenario: Scenario, motion: BatchMotion, body: int) -> Summary:
    """Return the scored parts of a run summary for one body of a batch."""
    orientations_rad = motion.orientations_rad[:, :, body]
    times_s = np.arange(len(orientations_rad)) / SAMPLES_PER_S
    if np.abs(orientations_rad).max() >= FALLEN_RAD:
        return {"ending": FELL}
    path = measure_path(CM_PER_M * com_m(scenario.boards, orientations_rad))
    by_name = {
        variable.name: indices(times_s, variable)._asdict()
        for variable in variables_of(scenario, orientations_rad)
    }
    if len(times_s) < FINAL_HORIZON_S * SAMPLES_PER_S:
        # A variable that is still short may yet arrive. Only the finalists' runs can show that.
        for values in by_name.values():
            values["overshoot_deg"] = values["overshoot_deg"] or 0.0
    return {
        "ending": COMPLETE,
        "indices": by_name,
        "energy_j": {"positive": float(motion.positive_j[body])},
        "com_path": path._asdict(),
    }
