"""`python -m tests.bench.wrong_table TABLE`: fit the paper's robot to a wrong Table II.

This is a negative control for `decmesh study readings --only equation --thorough`, with the same
search, effort and seed. Only the overshoots and rise times change; the energies and the path
criteria stay. The search still starts with the guesses that were tuned to the published table,
which favours that table.
"""

import argparse
import json
from collections.abc import Callable
from unittest.mock import patch

from decmesh.studies.interpretations import run
from decmesh.studies.interpretations.catalogue import EQUATION
from decmesh.text.table_ii import FITTED_KEYS, PAPER, PublishedIndex

SEED = 1
FACTOR = 1.5
CHANGES: dict[str, Callable[[PublishedIndex], PublishedIndex]] = {
    "scaled": lambda row: PublishedIndex(FACTOR * row.original, FACTOR * row.distributed),
    "swapped": lambda row: PublishedIndex(row.distributed, row.original),
}
"""The change that each wrong table makes to a row of Table II."""


def wrong_rows(table: str) -> dict[tuple[str, str], PublishedIndex]:
    """Return the overshoots and rise times of a wrong table, with the keys of `PAPER`."""
    change = CHANGES[table]
    return {(name, key): change(row) for (name, key), row in PAPER.items() if key in FITTED_KEYS}


def main() -> None:
    """Print the best fit, with the keys of `decmesh study readings --json`."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("table", choices=CHANGES)
    table = parser.parse_args().table
    _built_in, case = run.cases([EQUATION], run.THOROUGH, SEED)
    with patch.dict(PAPER, wrong_rows(table)):
        fit = run.measure(case)
    print(json.dumps(run.facts(fit) | {"settings": fit.settings}, indent=2))


if __name__ == "__main__":
    main()
