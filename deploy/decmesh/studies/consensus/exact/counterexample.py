"""A failing pattern or series on a line of three boards, as a scenario that extends `paper`.

1. The body starts straight, and the references set the urgencies of the first election.
2. A cut in tick r loses the frame that round r consumes, although that was sent in tick r - 1
   (S14).
3. Only one command acts per tick (S15), and a rule can behave differently on a robot. A scenario
   therefore counts only if it has been run, and has failed with the winners of the pattern.
4. The middle board becomes the knee, whatever its number in a graph file.
"""

import os
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import count, groupby, product
from math import degrees
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

from decmesh.evaluation.evaluate import evaluate
from decmesh.evaluation.judged_run import Numbers
from decmesh.evaluation.policy import Policy
from decmesh.scenario.formats import CURRENT_FORMAT
from decmesh.scenario.prepare import prepare
from decmesh.scenario.problems import problems_of
from decmesh.scenario.uses import TEST
from decmesh.scenario.writing import toml
from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.examples import (
    JOINTS,
    is_paper_line,
    line_of_three,
    smallest_examples,
    winners,
)
from decmesh.studies.consensus.exact.results import ExactResult, Example, Outcome, Series
from decmesh.studies.consensus.exact.series import PERIOD_TICKS, period_ticks
from decmesh.studies.consensus.exact.series_events import TICKS_PER_S, series_tables
from decmesh.studies.consensus.graphs import arc_table
from decmesh.user_files.atomic_file import atomic_text
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.allow_lists import OF_LONG_SOLE
from decmesh.verdict.records.judgement import Status
from module_agent.firmware.config import Source
from protocol.robot.scenario import ScenarioError

REQUIREMENTS = {
    Outcome.SEVERAL_WINNERS: "several_enabled == 0",
    Outcome.NO_WINNER: "none_enabled == 0",
    Outcome.NO_AGREEMENT: "agreed == 1",
}
STARTS = ((1.0, 10.0), (0.0, 10.0), (0.0, degrees(1.0)))
"""The lean of the body and the error per unit of urgency, in degrees, in the order of preference.

Without a lean, the robot can rest exactly, and `test` then notes that the cuts had no effect. Ties
are exact only without one. Small errors keep the robot standing, but a rule with thresholds needs
the searched values.
"""
SERIES_SCALES_DEG = (10.0, 30.0, degrees(1.0))
"""The errors per unit of urgency in a series. Larger ones keep their order as the body moves."""
_OTHER_NETWORK = "the robot is a line of three boards, with two-way links and no schedule"
_ONE_COMMAND = "its losses need several commands in one tick"
_DIFFERS = "the election ends differently on the robot"
_RENUMBERED = f"{_DIFFERS}, whose middle board has the index 1"


class Counterexample(NamedTuple):
    """The scenario for one outcome of one case, or the reason why there is none."""

    case: ConsensusCase
    outcome: Outcome
    example: Example | Series
    name: str
    """The name of the file."""
    text: str | None
    obstacle: str | None
    joints: tuple[str, ...] = ()
    """The joint of each board in the scenario."""


class Cut(NamedTuple):
    """A cut of the frames from `sender` to `receiver`, and back unless it is `one_way`."""

    start_tick: int
    end_tick: int
    sender: int
    receiver: int
    one_way: bool = True


def counterexamples(results: Sequence[ExactResult]) -> list[Counterexample]:
    """Build and run a scenario for each failing outcome on a line of three, and for each series."""
    found, names = [], Counter[str]()

    def new_name(case: ConsensusCase, subject: str) -> str:
        protocol = case.variant.protocol.name.rpartition(":")[2]
        stem = re.sub(r"[^a-z0-9]+", "-", f"{subject} {protocol} r{case.rounds}".lower())
        names[stem] += 1
        return f"{stem}.toml" if names[stem] == 1 else f"{stem}-{names[stem]}.toml"

    # The line of `paper` is named first, so that other networks do not change its file names.
    for result in sorted(results, key=lambda result: not is_paper_line(result.case)):
        case = result.case
        for outcome, searched in result.outcomes.items():
            examples = (searched.sampled,) if searched.sampled else smallest_examples(searched)
            if examples and line_of_three(case):
                found.append(_first_reproduced(case, outcome, examples, new_name(case, outcome)))
            if series := result.series(outcome):
                found.append(_reproduced_series(case, series, new_name(case, f"{outcome} series")))
    return found


def write_scenarios(found: Sequence[Counterexample], folder: Path) -> list[Path]:
    """Write the scenarios that were reproduced, and return their files. Raises OSError."""
    return [
        _write(folder / example.name, example.text, example.case.variant.protocol.source)
        for example in found
        if example.text is not None
    ]


def _placements(case: ConsensusCase) -> list[tuple[str, ...]]:
    """Return the ways to give each board a joint; none if the robot has another network."""
    line, table = line_of_three(case), arc_table(case.topology)
    if line is None or table.is_scheduled or len(table.senders) < 2 * (len(line) - 1):
        return []
    orders = [line] if is_paper_line(case) else [line, line[::-1]]
    return [tuple(JOINTS[order.index(board)] for board in sorted(order)) for order in orders]


def _first_reproduced(
    case: ConsensusCase, outcome: Outcome, examples: Sequence[Example], name: str
) -> Counterexample:
    obstacle = _ONE_COMMAND if _placements(case) else _OTHER_NETWORK
    for example, joints in product(examples, _placements(case)):
        if example.enabled_before is not None:
            obstacle = "it needs an earlier election"
            continue
        if (cuts := _cuts(example, case.rounds)) is None:
            continue
        for lean_deg, scale_deg in STARTS:
            if lean_deg and len(set(example.urgencies)) == 1:
                continue
            tables = {"board": _boards(example, joints, lean_deg, scale_deg)} | _events(
                cuts, joints
            )
            period = max(PERIOD_TICKS, 2 * case.rounds)
            text = _scenario_text(case, outcome, tables, period, elections=1)
            expected = {joints[board] for board in winners(case, example)}
            if (problem := _problem(case, outcome, text, 0, expected)) is None:
                return Counterexample(case, outcome, example, name, text, None, joints)
            obstacle = problem
    return Counterexample(case, outcome, examples[0], name, None, obstacle)


def _reproduced_series(case: ConsensusCase, series: Series, name: str) -> Counterexample:
    outcome, elections = Outcome.SEVERAL_WINNERS, len(series.elections)
    obstacle = _ONE_COMMAND if _placements(case) else _OTHER_NETWORK
    for scale_deg, joints in product(SERIES_SCALES_DEG, _placements(case)):
        if (tables := series_tables(case, series, joints, scale_deg)) is None:
            break
        text = _scenario_text(case, outcome, tables, period_ticks(case), elections)
        expected = {joints[board] for board in series.winners}
        if (problem := _problem(case, outcome, text, elections - 1, expected)) is None:
            return Counterexample(case, outcome, series, name, text, None, joints)
        obstacle = problem
    return Counterexample(case, outcome, series, name, None, obstacle)


def _cuts(example: Example, rounds: int) -> list[Cut] | None:
    """Return cuts that start and end in distinct ticks; None if the pattern allows none.

    A cut from the first round may start in tick 0, and one into the last round may end later.
    """
    cuts, taken = [], set[int]()
    for cut in _outages(example):
        starts = [1, 0] if cut.start_tick == 1 else [cut.start_tick]
        ends = count(cut.end_tick) if cut.end_tick > rounds else [cut.end_tick]
        start = next((tick for tick in starts if tick not in taken), None)
        end = next((tick for tick in ends if tick not in taken), None)
        if start is None or end is None:
            return None
        taken |= {start, end}
        cuts.append(cut._replace(start_tick=start, end_tick=end))
    return sorted(cuts)


def _outages(example: Example) -> Iterator[Cut]:
    """Join the losses of consecutive rounds, and of both directions in the same rounds."""
    one_way = []
    frames = sorted((frame.sender, frame.receiver, frame.round) for frame in example.lost)
    for (sender, receiver, _), run in groupby(
        enumerate(frames), key=lambda item: (*item[1][:2], item[1][2] - item[0])
    ):
        rounds = [round_ for _, (_, _, round_) in run]
        one_way.append(Cut(rounds[0], rounds[-1] + 1, sender, receiver))
    for cut in sorted(one_way):
        if cut._replace(sender=cut.receiver, receiver=cut.sender) not in one_way:
            yield cut
        elif cut.sender < cut.receiver:
            yield cut._replace(one_way=False)


def _boards(
    example: Example, joints: Sequence[str], lean_deg: float, scale_deg: float
) -> dict[str, Any]:
    """Return the board tables. The knee controls its joint angle, which a lean does not change."""
    return {
        joint: {
            "initial_deg": lean_deg * (joint == "ankle"),
            "reference_deg": round(lean_deg * (joint != "knee") - scale_deg * urgency, 12),
        }
        for joint, urgency in zip(joints, example.urgencies, strict=True)
    }


def _events(cuts: Sequence[Cut], joints: Sequence[str]) -> dict[str, Any]:
    events = [
        {
            "at_s": cut.start_tick / TICKS_PER_S,
            "do": "cut",
            "link": f"{joints[cut.sender]}-{joints[cut.receiver]}",
            "one_way": cut.one_way,
            "duration_s": (cut.end_tick - cut.start_tick) / TICKS_PER_S,
        }
        for cut in cuts
    ]
    return {"event": events} if events else {}


def _scenario_text(
    case: ConsensusCase, outcome: Outcome, tables: dict[str, Any], period: int, elections: int
) -> str:
    """Return a scenario with further `tables`, which ends after its failing election."""
    protocol = case.variant.protocol
    election: dict[str, Any] = {"protocol": protocol.name, "rounds": case.rounds}
    if period > PERIOD_TICKS:
        election["period_s"] = period / TICKS_PER_S
    if protocol.params:
        election["params"] = dict(protocol.params)
    subject = "The first election" if elections == 1 else f"A series of {elections} elections"
    head = {
        "format": CURRENT_FORMAT,
        "extends": "paper",
        "description": f"{subject} ends with {outcome}.",
        "require": [REQUIREMENTS[outcome]],
        # The references are chosen for their urgencies, and must not fail a corrected rule.
        "allow": [*map(str, OF_LONG_SOLE)],
        "run": {"duration_s": elections * period / TICKS_PER_S, "seed": case.seed},
        "election": election,
    }
    return toml(head | tables)


def _problem(
    case: ConsensusCase, outcome: Outcome, text: str, epoch: int, expected: set[str]
) -> str | None:
    """Run a scenario; return None if it fails with the expected winners, or else the reason."""
    with TemporaryDirectory(prefix="decmesh-") as folder:
        path = _write(Path(folder, "trial.toml"), text, case.variant.protocol.source)
        try:
            scenario = prepare(str(path), [], TEST).scenario
            run = evaluate(scenario, Policy(), measure=partial(_election, epoch))
        except ScenarioError as error:
            return f"it is invalid: {problems_of(error)[0].within(path)}"
    if run.error or run.numbers.get("crashed"):
        return "the rule fails on the robot"
    is_violated = run.requirements[REQUIREMENTS[outcome]].status is Status.FAIL
    if is_violated and run.numbers.get("winners") == sorted(map(JOINTS.index, expected)):
        return None
    return _DIFFERS if is_paper_line(case) else _RENUMBERED


def _election(epoch: int, analysis: RunAnalysis) -> Numbers:
    if (epochs := analysis.epochs) is None or len(epochs.number) <= epoch:
        return {}
    enabled = epochs.enabled[epoch].nonzero()[0].tolist()
    return {"winners": enabled, "crashed": bool(epochs.crashed[: epoch + 1].any())}


def _write(path: Path, text: str, source: Source | None) -> Path:
    """Write a scenario, with a symbolic link to the file of its rule.

    A copy would lack the rule's imports, and would still fail after the rule has been corrected.
    Without the link, the scenario works from the folder in which the rule was found.
    """
    with atomic_text(path) as file:
        file.write(text)
    if source is not None:
        module = source.reference.partition(":")[0]
        link = path.parent.joinpath(*module.split(".")).with_suffix(".py")
        with suppress(OSError):
            link.parent.mkdir(parents=True, exist_ok=True)
            link.symlink_to(os.path.relpath(source.path, link.parent.resolve()))
    return path
