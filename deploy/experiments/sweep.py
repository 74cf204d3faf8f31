"""The runner of all studies: independent cases on a worker pool, resumable from a journal.

Each result is appended to the journal as soon as it arrives, under the key of its case. A case
whose key is already there is not run again. Results do not depend on the number of workers.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import partial
from hashlib import sha256
from pathlib import Path
from typing import Generic, TypeVar

from deploy.experiments.study.journal import Entry, Journal
from deploy.launch.workers import Crew, LostWorkError, insist
from protocol.robot.canonical_json import canonical_json
from protocol.robot.scenario import Scenario

Case = TypeVar("Case")
Result = TypeVar("Result")


def journal_key(scenario: Scenario, **inputs: object) -> str:
    """Identify a result by its scenario and any other inputs (JSON values) that affect it.

    Inputs that are None are omitted, so a new input that defaults to None keeps existing journals
    valid. Without inputs, the key is the scenario digest.
    """
    given = {name: value for name, value in sorted(inputs.items()) if value is not None}
    if not given:
        return scenario.digest.hex()
    return sha256(scenario.digest + canonical_json(given)).hexdigest()


@dataclass(frozen=True, kw_only=True)
class Experiment(Generic[Case, Result]):
    """How to run, identify and store one kind of case."""

    task: Callable[[Case], Result]
    """Runs in a worker, so it must be picklable."""
    key: Callable[[Case], str]
    """Must cover every input that affects the result; see `journal_key`."""
    encode: Callable[[Result], Entry | None]
    """Returns None for a result that should be retried on resuming."""
    decode: Callable[[Case, Entry], Result]
    """Raises KeyError, TypeError or ValueError for an unusable entry; the case then runs again."""
    lost: Callable[[Case, LostWorkError], Result] = insist
    """Supplies the result of a case that kills its workers. By default the sweep fails."""

    @property
    def work(self) -> Callable[[tuple[int, Case]], tuple[int, Result]]:
        """The function for the worker pool of a `Sweep`."""
        return partial(_numbered, self.task)


def _numbered(task: Callable[[Case], Result], piece: tuple[int, Case]) -> tuple[int, Result]:
    number, case = piece
    return number, task(case)


class Sweep(Generic[Case, Result]):
    """Runs the cases of one experiment."""

    def __init__(
        self,
        experiment: Experiment[Case, Result],
        journal: Journal,
        crew: Crew[tuple[int, Case], tuple[int, Result]],
    ) -> None:
        self.complete = False
        """Whether the last `run` finished without being interrupted."""
        self._experiment = experiment
        self._journal = journal
        self._crew = crew

    @property
    def folder(self) -> Path:
        """The output folder, which contains the journal."""
        return self._journal.folder

    def run(
        self, cases: Iterable[Case], on_result: Callable[[Case, Result], object]
    ) -> list[Result]:
        """Return the results in the order of `cases`; if interrupted, only the finished ones.

        Cases are consumed as workers become free. `on_result` also receives reused results.
        """
        results: dict[int, Result] = {}
        running: dict[int, tuple[Case, str]] = {}

        def pending() -> Iterator[tuple[int, Case]]:
            for number, case in enumerate(cases):
                key = self._experiment.key(case)
                stored = self._stored(case, key)
                if stored is None:
                    running[number] = case, key
                    yield number, case
                else:
                    results[number] = stored
                    on_result(case, stored)

        def finish(done: tuple[int, Result]) -> None:
            number, result = done
            case, key = running.pop(number)
            if (entry := self._experiment.encode(result)) is not None:
                self._journal.write(key, entry)
            results[number] = result
            on_result(case, result)

        def lost(piece: tuple[int, Case], error: LostWorkError) -> tuple[int, Result]:
            number, case = piece
            return number, self._experiment.lost(case, error)

        _, self.complete = self._crew.do(pending(), finish, lost)
        return [results[number] for number in sorted(results)]

    def _stored(self, case: Case, key: str) -> Result | None:
        entry = self._journal.find(key)
        try:
            return None if entry is None else self._experiment.decode(case, entry)
        except (KeyError, TypeError, ValueError):
            return None
