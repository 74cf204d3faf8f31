"""The main loop of the standalone C board: enrolment, and its use of the C library."""

import shutil
import subprocess

import pytest

from decmesh.conformance.script import Cue, enrolment_reply, record_scripts
from decmesh.scenario.load import load
from module_agent.firmware.config import board_file
from protocol.robot.scenario import run_id
from protocol.wire.board_file import encode_board_file
from protocol.wire.enrolment import decode_request
from protocol.wire.frames import Observation, TorqueFrame, decode, encode
from protocol.wire.wire_features import declared_features
from tests.module_agent.c_board import (
    ENROL,
    NOTHING,
    OBSERVATION,
    REPLY,
    SOURCES,
    TORQUE,
    needs_compiler,
    record,
    run_records,
)

pytestmark = [needs_compiler, pytest.mark.slow]


@pytest.fixture
def scenario():
    return load("paper", ["run.duration_s=0.01"])


@pytest.fixture
def file(scenario, tmp_path):
    path = tmp_path / "board.json"
    path.write_bytes(encode_board_file(board_file(scenario, "knee")))
    return path


def test_an_observation_for_the_predecessor_is_ignored(sanitized, scenario, file):
    inputs = record_scripts(scenario, ticks=1)["knee", 1].inputs
    old = next(item.frame for item in inputs if item.cue is Cue.OBSERVE)
    new = encode(decode(Observation, old)._replace(incarnation=2))
    reply = enrolment_reply(run_id(scenario.digest), 2).frame
    records = record(OBSERVATION, 0, old) + record(REPLY, 0, reply) + record(OBSERVATION, 0, new)
    *_, last = run_records(sanitized, file, records)
    assert decode(TorqueFrame, last[TORQUE]).incarnation == 2


@pytest.mark.parametrize(
    "setting",
    [
        "run.seed=1",
        "run.link_frame=compact",
        "bus.kind=uart",
        "election=quorum",
        "network.neighbour_timeout_ms=10",
        "failsafe.mode=fail-operational",
    ],
)
def test_it_declares_the_features_that_the_scenario_uses(sanitized, tmp_path, setting):
    scenario, path = load("paper", [setting]), tmp_path / "board.json"
    path.write_bytes(encode_board_file(board_file(scenario, "knee")))
    request = decode_request(next(run_records(sanitized, path, b""))[ENROL])
    assert request.features == declared_features(scenario)


def test_a_board_without_an_answer_names_the_plant_and_the_security_key_once(
    sanitized, scenario, file
):
    records = b"".join(record(NOTHING, seconds * 10**9) for seconds in range(20))
    result = subprocess.run([sanitized, file], input=records, capture_output=True, check=True)
    (line,) = result.stderr.decode().splitlines()
    assert board_file(scenario, "knee").dial[0] in line
    assert "rig.security" in line


@pytest.mark.skipif(not shutil.which("arm-none-eabi-gcc"), reason="needs arm-none-eabi-gcc")
def test_on_newlib_it_needs_no_files_heap_or_scanf(tmp_path):
    objects = tmp_path / "main.o"
    sources = [SOURCES / name for name in ("main.c", "own_time.c", "trace.c")]
    options = ["-mcpu=cortex-m4", "-std=c11", "-Wall", "-Werror", "-nostdlib", "-r"]
    subprocess.run(["arm-none-eabi-gcc", *options, *sources, "-o", objects], check=True)
    needed = subprocess.check_output(["arm-none-eabi-nm", "-u", objects], text=True).split()
    assert "hal_board_file" in needed
    assert not {"fopen", "malloc", "calloc", "sscanf"} & set(needed)
