"""An election's bytes are labelled with spare links, and only then."""

import json

import pytest

import decmesh as api
from decmesh.metrics.network.ring_bytes import RING_LABEL
from tests.commands import decmesh
from tests.decmesh.report.pages import report_html

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("scenario", ["ring", "paper"])]


def labels(text):
    words = " ".join(text.split())
    return min(words.count(RING_LABEL), words.count("log --frames"))


def test_each_view_of_a_run_has_the_label(scenario, tmp_path):
    folder, expected = tmp_path / "run", int(scenario == "ring")
    options = "--twin", "--verbose", "--duration=0.4", "--out", folder
    assert labels(decmesh("run", scenario, *options, cwd=tmp_path).stdout) == expected
    summary = json.loads((folder / "summary.json").read_text())
    assert labels(summary.get("bytes_note", "")) == expected
    assert labels(decmesh("export", folder).stderr) == expected
    if expected:
        assert f"bytes, {RING_LABEL}" in report_html(folder)


def test_a_requirement_has_the_label(scenario):
    result = api.run(scenario, set={"run.duration_s": 0.4})
    with pytest.raises(AssertionError) as error:
        result.require("bytes_per_election < 1", "messages_per_election < 1")
    assert labels(str(error.value)) == (scenario == "ring")


@pytest.mark.usefixtures("_forked_workers")
def test_a_study_logs_the_label_once(scenario, caplog):
    api.study(
        scenario, vary={"run.duration_s": [0.5, 0.4]}, measure="bytes_per_election", workers=1
    )
    assert labels(caplog.text) == (scenario == "ring")
