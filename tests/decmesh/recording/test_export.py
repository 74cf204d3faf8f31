"""Exported tables are self-contained: they use names for indices and one column per field."""

import json
from math import isnan
from pathlib import Path

import numpy as np
import pytest
from pyarrow import parquet

from decmesh.recording.reading import read_recording
from decmesh.recording.table_files import Table, write_tables
from protocol.robot.events import event_of, tag_of
from protocol.robot.named_events import fields_with_names
from tests.decmesh.spools import native_spool, timed
from tests.recorded import tables, write_mcap

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def events(tmp_path_factory: pytest.TempPathFactory) -> Table:
    """Return the event table of a run with many kinds of event."""
    path = tmp_path_factory.mktemp("storm") / "run.mcap"
    records = timed(native_spool("storm"))
    write_mcap(records, path)
    return tables(read_recording(path))["events"]


def test_an_event_has_a_column_for_each_of_its_fields_and_names_boards(events: Table) -> None:
    records = native_spool("storm")
    recorded = [(r.tick, event) for r in records.ticks for event in r.events]
    rows = zip(*(column.tolist() for column in events.values()), strict=True)
    for (tick, event), values in zip(recorded, rows, strict=True):
        row = {name: value for name, value in zip(events, values, strict=True) if value is not None}
        assert (row.pop("tick"), row.pop("what")) == (tick, tag_of(event))
        assert row.pop("time_s") == pytest.approx(tick / 1000)
        assert event_of(json.loads(row.pop("event_json"))) == event
        expected = fields_with_names(event, records.scenario)
        expected.update(expected.pop("changes", {}))
        assert set(row) == set(expected)
        for name in set(row) - {"pairs", "sides"}:
            assert row[name] == expected[name]
    assert events["what"][0] == "admitted"
    assert events["board"][0] == "ankle"
    assert "knee_to_hip hip_to_knee" in events["pairs"]
    assert "ankle knee | hip" in events["sides"]


def test_missing_cells_are_empty_null_or_a_fill_value(events: Table, tmp_path: Path) -> None:
    """Missing cells are empty in CSV and null in Parquet. npz has no null and uses fill values."""
    for ending in ("csv", "parquet", "npz"):
        write_tables({"events": events}, tmp_path, ending)
    first_line = (tmp_path / "events.csv").read_text(encoding="utf-8").splitlines()[1]
    assert first_line.startswith("-10,-0.01,admitted,,ankle,,")
    row = parquet.read_table(tmp_path / "events.parquet").to_pylist()[0]
    assert (row["board"], row["incarnation"], row["force_n"]) == ("ankle", 1, None)
    with np.load(tmp_path / "events.npz") as arrays:
        assert (arrays["board"][0], arrays["incarnation"][0]) == ("ankle", 1)
        assert isnan(arrays["force_n"][0])
        assert (arrays["ticks"][0], arrays["why"][0]) == (-1, "")
