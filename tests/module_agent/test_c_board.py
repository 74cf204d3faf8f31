"""The standalone C board is bit-identical to the Python firmware in lockstep."""

import json
import subprocess
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from msgspec.structs import replace

from decmesh.conformance.clauses import CLAUSES
from decmesh.conformance.comparison import ScriptRun
from decmesh.conformance.script import Script, record_scripts
from decmesh.conformance.script_builders import ScriptedRobot
from decmesh.conformance.suite import ConformanceSuite
from decmesh.scenario.load import load
from module_agent.firmware.config import board_file
from protocol.robot.canonical_json import canonical_json
from protocol.robot.scenario import LinkFaults
from protocol.wire.board_file import encode_board_file
from tests.decmesh.spools import SHORT
from tests.module_agent.c_board import (
    SOURCES,
    compile_board,
    needs_compiler,
    read_steps,
    run_script,
)
from tests.module_agent.c_features import DURATION, FEATURES

VECTORS = sorted((Path(__file__).parents[2] / "protocol" / "vectors").glob("*.json"))
SCRIPTS = [path for path in VECTORS if path.stem != "digest"]
STATE_BYTES_MAX = 59 * 1024
"""Leaves 5 kB of a chip's 64 kB for the stack and the port."""
BAD_INPUT = 2


@pytest.fixture(scope="module")
def optimised(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return compile_board(tmp_path_factory.mktemp("optimised"), "-O2")


@needs_compiler
def test_the_state_of_a_chip_build_fits_its_budget():
    size = "sizeof(board_t) + sizeof(board_file_t)"
    source = f'#include "board.h"\n_Static_assert({size} <= {STATE_BYTES_MAX}, "too large");'
    command = ["cc", "-fsyntax-only", "-DBOARD_ON_CHIP=1", f"-I{SOURCES}", "-xc", "-"]
    subprocess.run(command, input=source, text=True, check=True)


@pytest.mark.slow
@needs_compiler
@pytest.mark.parametrize("path", SCRIPTS, ids=lambda path: path.stem)
def test_output_matches_the_vectors(path: Path, sanitized: Path, tmp_path: Path) -> None:
    """A board in any language can be tested this way, using only the vector file."""
    vector = json.loads(path.read_text())
    assert vector["board"].pop("portable") == 0  # Optional: files of 0.1.0 lack it.
    (tmp_path / "board.json").write_bytes(canonical_json(vector["board"]))
    steps = read_steps(vector["steps"])
    replies = run_script(sanitized, tmp_path / "board.json", steps)
    assert list(replies) == [step.expected for step in steps]


def perform(program: Path, script: Script) -> ScriptRun:
    with TemporaryDirectory() as folder:
        file = Path(folder, "board.json")
        file.write_bytes(encode_board_file(board_file(script.scenario, script.joint)))
        return ScriptRun(tuple(run_script(program, file, script.steps)))


@needs_compiler
@pytest.mark.slow
@pytest.mark.parametrize("joint", ["ankle", "knee", "hip"])
def test_passes_every_conformance_clause(joint: str, sanitized: Path) -> None:
    suite = ConformanceSuite(
        ScriptedRobot("paper", (), joint), lambda script: perform(sanitized, script)
    )
    assert [verdict for verdict in suite.run([*CLAUSES], []) if verdict in suite.failed] == []


@needs_compiler
@pytest.mark.slow
@pytest.mark.parametrize(
    ("source", "settings"),
    [
        ("paper", ["run.duration_s=1"]),
        ("storm", [*SHORT["storm"], "run.arithmetic=portable"]),
        ("lossy", ["run.duration_s=2"]),
        ("storm", SHORT["storm"]),
        ("hotplug", SHORT["hotplug"]),
    ],
)
def test_is_bit_identical_to_the_in_process_run(
    source: str, settings: Sequence[str], optimised: Path
) -> None:
    """This covers every board, including hot-plugged ones, until all events are over."""
    scenario = load(source, list(settings))
    for (joint, incarnation), script in record_scripts(scenario).items():
        replies = perform(optimised, script).replies
        assert replies == tuple(step.expected for step in script.steps), f"{joint}, {incarnation}"


@needs_compiler
@pytest.mark.slow
def test_small_buffers_give_the_same_frames(tmp_path: Path) -> None:
    """The delays are the longest that a chip build accepts, and the samples have gaps."""
    program = compile_board(tmp_path, "-DBOARD_ON_CHIP=1")
    source, settings = FEATURES["estimators"]
    longest = ["board.*.lumped_delay_ms=39", "board.*.estimators.further_delay_ms=32"]
    scenario = load(source, [*settings, *longest, "run.arithmetic=portable", "run.duration_s=0.4"])
    late = LinkFaults(2, 1, {"delay_ticks": 4.0, "jitter_ticks": 10.0, "reorder": 0.5})
    for key, script in record_scripts(replace(scenario, link_faults=(late,))).items():
        assert perform(program, script).replies == tuple(s.expected for s in script.steps), key


@needs_compiler
@pytest.mark.slow
@pytest.mark.parametrize("feature", FEATURES)
def test_each_feature_runs_under_the_sanitizers(feature: str, sanitized: Path) -> None:
    source, settings = FEATURES[feature]
    scenario = load(source, [*settings, DURATION])
    for key, script in record_scripts(scenario).items():
        if script.joint in scenario.joints[: len(scenario.built_in)]:
            assert perform(sanitized, script).replies == tuple(s.expected for s in script.steps), (
                key
            )


@pytest.mark.slow
@needs_compiler
@pytest.mark.parametrize(
    ("source", "settings", "changes", "named"),
    [
        ("computed-torque", [], {}, "custom-controller"),
        ("hysteresis", [], {}, "custom-rule"),
        (
            "paper",
            ["run.mode=realtime", "board.hip.clock.skew_ppm=50"],
            {},
            "uneven-clock in realtime",
        ),
        ("paper", [], {"features": ("levitation",)}, "features"),
        ("paper", [], {"plain": 0}, "plain"),
        ("paper", [], {"controls": "toes"}, "controls"),
        ("paper", [], {"ticks_per_period": 0}, "ticks_per_period"),
        ("ring", [], {"detours": (2, 1)}, "detours"),
        ("ring", [], {"detours": (2, 1, 7)}, "detours"),
        ("ring", [], {"detours": (7, 2, 2)}, "detours"),
        ("paper", [], {"lumped_delay_ticks": 392}, "SAMPLES"),
        ("paper", [], {"overrun_ticks": tuple(range(257))}, "OVERRUNS_MAX"),
        ("paper", [], {"estimator_further_delay_ticks": 513}, "ESTIMATOR_DELAY_MAX"),
    ],
)
def test_a_rejection_names_the_cause(source, settings, changes, named, sanitized):
    text = encode_board_file(board_file(load(source, settings), "hip")._replace(**changes))
    result = subprocess.run([sanitized, "/dev/stdin"], input=text, capture_output=True, check=False)
    assert result.returncode == BAD_INPUT
    assert named in result.stderr.decode()
