"""The work for the result, the report and the page grows no faster than the number of faults."""

import io
from functools import partial

import pytest
from rich.console import Console

from decmesh.live.page_sources import RecordedSource
from decmesh.live.recorded_run import RecordedRun
from decmesh.live.server import Request
from decmesh.report.compose import compose
from decmesh.report.runs import analyse_recording
from decmesh.text.overview import overview
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh import recordings
from tests.work import lines_run

QUORUM = "election.protocol=quorum"
CUT, UNPLUG = 'do="cut", link="all"', 'do="unplug", joint="knee"'
SENSOR = 'do="sensor", joint="knee", fault="off"'
FAULTS = {
    "cuts": ([QUORUM], [CUT]),
    "isolation": (["failsafe.mode=fail-operational"], [CUT]),
    "unplugs": ([], [UNPLUG]),
    "mixed": ([QUORUM], [CUT, SENSOR, UNPLUG]),
}


def result(recording):
    analysis = RunAnalysis(recording)
    Console(file=io.StringIO()).print(overview(analysis.summary, analysis, "Result"))


def report(recording):
    compose([analyse_recording(recording, "run")])


def page(recording):
    source = RecordedSource([RecordedRun("run", recording)])
    source.describe()
    for route in ("GET figures", "GET range"):
        source.routes[route](Request({}))


def recorded(name, count):
    """Return a run with a fault in every second election."""
    settings, kinds = FAULTS[name]
    series = f"duration_s=0.012, every_s={0.04 * len(kinds)}, count={count // len(kinds)}"
    events = (f"{{at_s={0.098 + 0.04 * i:.3f}, {kind}, {series}}}" for i, kind in enumerate(kinds))
    keys = f"run.duration_s={0.2 + 0.04 * count:.2f}", f"event=[{', '.join(events)}]"
    run = recordings.run(
        "paper", "election.period_s=0.02", "unattended.how=braked", *keys, *settings
    )
    assert run.ending == "complete"
    return recordings.recording(run, timed=False)


@pytest.mark.slow
@pytest.mark.parametrize("output", [result, report, page])
@pytest.mark.parametrize("name", FAULTS)
def test_each_further_fault_takes_the_same_work(name, output):
    output(recorded(name, 6))  # The first call also imports modules and fills caches.
    few, more, most = (lines_run(partial(output, recorded(name, n))) for n in (30, 60, 180))
    assert few < more
    assert (most - more) / 120 < 1.1 * (more - few) / 30
