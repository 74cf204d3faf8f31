"""Fitting the values that the paper does not print: an evolution strategy, from a seed.

Candidates are drawn anywhere at first. The closest to the print are the parents of the next: each
child is one of them with some of its values moved, by less from generation to generation; parents
stay until a child is closer (a (mu + lambda) strategy, Beyer and Schwefel 2002, whose step is not
adapted but shrinks by a plan). A candidate is a pair of bodies in a `swarm`, of which one elects.

Rule: values are on a grid, so that what is found can be written down and had again.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from decmesh.metrics.com_path import CM_PER_M, measured
from decmesh.metrics.indices import SAMPLES_PER_S, indices, variables_of
from decmesh.metrics.summary import Summary
from decmesh.recording.posture import com_m
from decmesh.studies.interpretations.batch_simulation import LOST_RAD, BatchMotion, Bodies, simulate
from decmesh.studies.interpretations.catalogue import KNOWN, TextReading, Values
from decmesh.studies.interpretations.score import Score, score
from decmesh.tabular.columns import Floats
from plant_server.session.record import COMPLETE, FELL
from protocol.robot.scenario import Scenario

HORIZON_S = 3.0
"""The body has risen by then; what comes later counts among the finalists."""
WHOLE_S = 10.0
FINALISTS = 12
PARENTS = 16
STEP_FIRST, STEP_LAST = 0.15, 0.01
"""Standard deviation of a moved value, as a share of its range."""
MOVED = 0.5
"""Share of a child's values that are moved; one at least."""


class SearchEffort(NamedTuple):
    """How much a search looks at."""

    candidates: int
    """In each generation."""
    generations: int


class Found(NamedTuple):
    """A candidate and what came of it in the swarm."""

    values: Values
    score: Score


def search(scenario: Scenario, reading: TextReading, effort: SearchEffort, seed: int) -> Found:
    """Fit the values of a reading; `scenario` is that reading's."""
    random = np.random.default_rng(seed)
    places = random.uniform(size=(2 * effort.candidates, len(reading.ranges)))
    places[: len(KNOWN)] = [reading.place(values) for values in KNOWN]
    found = _judged_at(places, scenario, reading)
    for step in np.geomspace(STEP_FIRST, STEP_LAST, effort.generations).tolist():
        parents = np.argsort([one.score.cost for one in found], kind="stable")[:PARENTS]
        children = _children(random, places[parents], step, effort.candidates)
        places = np.concatenate([places[parents], children])
        found = [found[i] for i in parents] + _judged_at(children, scenario, reading)
    closest = sorted(dict.fromkeys(found), key=lambda one: one.score.cost)[:FINALISTS]
    finalists = [one.values for one in closest]
    final = map(Found, finalists, scores(scenario, finalists, WHOLE_S))
    return max(final, key=lambda one: one.score.rank)


def _children(random: np.random.Generator, parents: Floats, step: float, children: int) -> Floats:
    """Places of children; what would be beyond an end of a range is mirrored there."""
    count, values = children, parents.shape[1]
    moved = random.uniform(size=(count, values)) < MOVED
    moved[np.arange(count), random.integers(0, values, size=count)] = True
    by = np.where(moved, random.normal(scale=step, size=(count, values)), 0.0)
    above = np.abs(parents[random.integers(0, len(parents), size=count)] + by)
    within: Floats = np.clip(1.0 - np.abs(1.0 - above), 0.0, 1.0)
    return within


def _judged_at(places: Floats, scenario: Scenario, reading: TextReading) -> list[Found]:
    candidates = [reading.at(place) for place in places.tolist()]
    return list(map(Found, candidates, scores(scenario, candidates, HORIZON_S)))


def scores(scenario: Scenario, candidates: Sequence[Values], horizon_s: float) -> Iterator[Score]:
    """Judge each candidate by a pair of bodies, the first without elections."""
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
        yield score(_judged(scenario, motion, i), _judged(scenario, motion, count + i))


def _judged(scenario: Scenario, motion: BatchMotion, body: int) -> Summary:
    """What of a summary is compared, of one body of a swarm."""
    orientations_rad = motion.orientations_rad[:, :, body]
    times_s = np.arange(len(orientations_rad)) / SAMPLES_PER_S
    if np.abs(orientations_rad).max() >= LOST_RAD:
        return {"ending": FELL}
    path = measured(CM_PER_M * com_m(scenario.boards, orientations_rad))
    return {
        "ending": COMPLETE,
        "indices": {
            variable.name: indices(times_s, variable)._asdict()
            for variable in variables_of(scenario, orientations_rad)
        },
        "energy_j": {"positive": float(motion.positive_j[body])},
        "com_path": path._asdict(),
    }
