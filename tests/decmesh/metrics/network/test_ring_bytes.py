"""With spare links, an election's bytes are those of the frames that were sent."""

import json
from statistics import fmean

import pytest

import decmesh as api
from decmesh.recording.frame_log import link_frames
from decmesh.recording.reading import collect
from decmesh.recording.source import RecordSource
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from tests.commands import decmesh
from tests.decmesh.spools import realtime_spool, run_to_spool

pytestmark = pytest.mark.slow

BYTES = "bytes_per_election"
CUT = 'event=[{at_s=0.05, do="cut", link="ankle-hip"}]'
UNPLUG = 'event=[{at_s=0.05, do="unplug", joint="knee", duration_s=0.1}]'
SHORT = "run.duration_s=0.3", "unattended.how=braked"


def logged_bytes(source, side=""):
    """Sum the logged frames of each election by the vote that they contain."""
    sums, rounds = {}, source.scenario.election.rounds
    frames = [each for each in link_frames(source) if each.tick >= 0 and each.vote]
    for frame in frames:
        is_own = frame.sender.startswith(side) and frame.receiver.startswith(side)
        if is_own and frame.vote.round < rounds and frame.cause != "no-receiver":
            sums[frame.vote.epoch] = sums.get(frame.vote.epoch, 0) + frame.size_bytes
    return [*sums.values()]


@pytest.mark.parametrize(
    "settings",
    [
        ("event=[]",),
        (CUT,),
        (UNPLUG,),
        ("event=[]", "link.loss=0.3"),
        ("event=[]", "link.delay_ms=1"),
        (CUT, "run.link_frame=compact"),
        (CUT, "election.timer=free"),
        (CUT, "election.protocol=quorum"),
    ],
    ids=" ".join,
)
def test_the_bytes_equal_those_of_the_logged_frames(settings):
    scenario = load("ring", [*SHORT, *settings])
    source = RecordSource(run_to_spool(scenario))
    expected = logged_bytes(source)
    assert RunAnalysis(collect(source)).latency.bytes.tolist() == expected
    assert RunAnalysis(simulated(scenario)).measure(BYTES) == fmean(expected)


def test_each_leg_has_its_own_bytes():
    pytest.importorskip("mujoco")
    spare = 'network.spare_links=["right_ankle-right_hip"]'
    scenario = load("biped", [*SHORT, spare, CUT.replace("ankle-hip", "right_ankle-right_hip")])
    source = RecordSource(run_to_spool(scenario))
    for run in RunAnalysis(collect(source)), RunAnalysis(simulated(scenario)):
        for side in run.legs:
            assert run.measure(f"{side}_{BYTES}") == fmean(logged_bytes(source, side))


def test_a_disturbed_realtime_ring_has_no_bytes():
    spool = realtime_spool(*SHORT, "event=[]", 'network.spare_links=["ankle-hip"]')
    run = RunAnalysis(collect(RecordSource(spool)))
    assert (run.measure(BYTES), run.measure("messages_per_election") > 0) == (None, True)


@pytest.mark.usefixtures("_forked_workers")
def test_the_summary_python_and_a_resumed_study_agree(tmp_path):
    folder, settings = tmp_path / "run", [f"--set={each}" for each in (*SHORT, CUT)]
    decmesh("run", "ring", "--twin", "--no-follow-up", *settings, "--out", folder, cwd=tmp_path)
    expected = logged_bytes(RecordSource(folder))
    summary = json.loads((folder / "summary.json").read_text())
    assert summary["consensus"][BYTES]["max"] == max(expected)
    assert api.load(folder).measures[BYTES] == fmean(expected)
    study = "study", "ring", *settings, "--no-follow-up", "--workers=1", "--out=study", "--json"
    study += ("--vary=run.seed=1",)
    decmesh(*study, "--measure=energy_j", cwd=tmp_path)
    resumed = decmesh(*study, f"--measure={BYTES}", cwd=tmp_path)
    assert resumed.returncode == 0, resumed.stderr
    (group,) = json.loads(resumed.stdout)["groups"]
    assert group["spreads"][BYTES]["mean"] == fmean(expected)
