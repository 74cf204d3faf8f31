"""A failed run names `explain`, and a folder without results names `recover`."""

import pytest

from decmesh.cli.recover_hint import note_missing_results
from tests.commands import decmesh

PUSH = "event=[{at_s=0.1, do='push', segment='trunk', force_n=5, duration_s=0.05}]"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("events", "fell", "hints"), [(PUSH, 1, 1), (PUSH, 0, 0), ("event=[]", 1, 0)]
)
def test_only_a_failed_run_with_events_names_explain(tmp_path, events, fell, hints):
    options = "--set", "run.duration_s=0.3", "--set", events, "--require", f"fell == {fell}"
    done = decmesh("run", "paper", "--twin", *options, "--out", "a b", cwd=tmp_path)
    assert done.returncode == 24 * fell
    assert done.stdout.count("decmesh explain 'a b'\n") == hints


def test_only_a_folder_without_its_mcap_names_recover(tmp_path, capsys):
    for name, hints in ("scenario.json", 0), ("run.spool", 1), ("run.mcap", 0):
        (tmp_path / name).touch()
        note_missing_results(tmp_path)
        assert capsys.readouterr().err.count(f"decmesh recover {tmp_path}") == hints
