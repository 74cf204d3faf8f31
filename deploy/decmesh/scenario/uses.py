"""The differences between the commands and API functions that take a scenario."""

from enum import Enum, auto
from typing import NamedTuple


class Execution(Enum):
    """Where the boards of a scenario run."""

    NONE = auto()
    """The caller only inspects or converts the scenario, so it leaves no key unused."""
    PROCESSES = auto()
    IN_PROCESS = auto()
    """Built-in boards replace external programs."""
    AS_NEEDED = auto()
    """In processes if the scenario has external programs, and else in-process."""


class Topic(Enum):
    """The subject of a note. `decmesh.scenario.notes` lists the notes on each."""

    FILES = auto()
    """Inherited values that a file or a setting drops."""
    KEYS = auto()
    """Keys that are not used."""
    CLAIMS = auto()
    """`[tolerate]`, where it is not applied."""
    INPUTS = auto()
    """Bodies, links and stimulus files whose effect may surprise."""
    EVIDENCE = auto()
    """Settings, requirements and faults that a run does not test, or that the model causes."""


RUN_TOPICS = frozenset({Topic.INPUTS, Topic.EVIDENCE})
"""The topics that depend on the resolved scenario, and so on each point of a sweep."""


class Use(NamedTuple):
    """The properties of a caller that decide which code is imported and which notes apply."""

    execution: Execution
    imports_code: bool
    """Whether `prepare` executes and validates custom code. Other callers do so later, or never."""
    tests_requirements: bool
    tests_claims: bool
    """Whether it applies `[tolerate]`. Other runs accept unknown kinds in it and in `allow`."""
    varied: frozenset[Topic] = frozenset()
    """The topics that a sweep reports for each point instead."""


CHECK = Use(Execution.NONE, imports_code=True, tests_requirements=True, tests_claims=True)
CONVERT = Use(Execution.NONE, imports_code=True, tests_requirements=False, tests_claims=False)
"""`deploy`, `keys`, `conform` and `measure consensus`, which take only a part of a scenario."""
INSPECT = CONVERT._replace(imports_code=False)
"""`firmware`, and the callers that look a value up before they prepare a scenario for its use."""

RUN = Use(Execution.PROCESSES, imports_code=True, tests_requirements=True, tests_claims=False)
IN_PROCESS_RUN = RUN._replace(execution=Execution.IN_PROCESS)
PLANT = RUN._replace(imports_code=False)
TEST = Use(Execution.AS_NEEDED, imports_code=False, tests_requirements=True, tests_claims=True)
STRESS = IN_PROCESS_RUN._replace(imports_code=False)
EXPLAIN = TEST._replace(execution=Execution.IN_PROCESS)
"""It applies `allow`, and explains a run without the faults of the claims."""
GENERATE = INSPECT._replace(tests_requirements=True, tests_claims=True)
"""`new --tests`. Code that does not even load must get its tests too."""
TUNE = RUN._replace(tests_requirements=False)
"""Its result is a scenario for any kind of run, which keeps the hosts."""

STUDY = STRESS._replace(varied=frozenset(Topic) - {Topic.FILES})
PERIOD_STUDY = IN_PROCESS_RUN._replace(tests_requirements=False, varied=RUN_TOPICS)
POSTURE_STUDY = STRESS._replace(tests_requirements=False)


def run_use(*, in_process: bool) -> Use:
    """Return the use of a single run."""
    return IN_PROCESS_RUN if in_process else RUN
