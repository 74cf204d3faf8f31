"""Our board in C says what our firmware says, to the bit."""

import json
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from deploy.conformance.clauses import CLAUSES
from deploy.conformance.examination import Examination
from deploy.conformance.judge import Performance
from deploy.conformance.recipes import ScriptedRobot
from deploy.conformance.script import Script, overheard
from deploy.scenario_file.load import load
from module_agent.firmware.config import board_file
from protocol.robot.canonical_json import canonical_json
from protocol.wire.board_file import encode_board_file
from tests.deploy.spools import SHORT
from tests.module_agent.c_board import compiled, needs_compiler, played, read_steps
from tests.module_agent.c_features import DURATION, FEATURES

VECTORS = sorted((Path(__file__).parents[2] / "protocol" / "vectors").glob("*.json"))
SCRIPTS = [path for path in VECTORS if path.stem != "digest"]
CODE_BYTES_MAX = 64 * 1024
RAM_BYTES_MAX = 64 * 1024
BAD_INPUT = 2


@pytest.mark.slow
@needs_compiler
@pytest.mark.skipif(sys.platform != "linux", reason="reads the output of GNU size")
def test_code_and_static_ram_fit_their_budgets(tmp_path):
    table = subprocess.check_output(
        ["size", compiled(tmp_path, "-Os", "-DBOARD_ON_CHIP=1")], text=True
    )
    code, data, zeroed = map(int, table.splitlines()[1].split()[:3])
    assert code <= CODE_BYTES_MAX
    assert data + zeroed <= RAM_BYTES_MAX


@pytest.mark.slow
@needs_compiler
@pytest.mark.parametrize("path", SCRIPTS, ids=lambda path: path.stem)
def test_it_says_what_the_vectors_say(path: Path, sanitized: Path, tmp_path: Path) -> None:
    """A board in any language can be tested so: nothing of ours is needed but the file."""
    vector = json.loads(path.read_text())
    assert vector["board"].pop("portable") == 0  # Optional: files of 0.1.0 lack it.
    (tmp_path / "board.json").write_bytes(canonical_json(vector["board"]))
    steps = read_steps(vector["steps"])
    told = played(sanitized, tmp_path / "board.json", steps)
    assert list(told) == [step.due for step in steps]


def performed(program: Path, script: Script) -> Performance:
    with TemporaryDirectory() as folder:
        file = Path(folder, "board.json")
        file.write_bytes(encode_board_file(board_file(script.scenario, script.joint)))
        return Performance(tuple(played(program, file, script.steps)))


@needs_compiler
@pytest.mark.slow
@pytest.mark.parametrize("joint", ["ankle", "knee", "hip"])
def test_it_keeps_every_clause(joint: str, sanitized: Path) -> None:
    exam = Examination(
        ScriptedRobot("paper", (), joint), lambda script: performed(sanitized, script)
    )
    assert [verdict for verdict in exam.examine([*CLAUSES], []) if verdict in exam.failed] == []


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
def test_it_equals_the_twin_to_the_bit(
    source: str, settings: Sequence[str], tmp_path: Path
) -> None:
    """Each board, also one that is put in later, until all events are over."""
    scenario = load(source, list(settings))
    program = compiled(tmp_path, "-O2")
    for (joint, incarnation), script in overheard(scenario).items():
        told = performed(program, script).replies
        assert told == tuple(step.due for step in script.steps), f"{joint}, {incarnation}"


@needs_compiler
@pytest.mark.slow
@pytest.mark.parametrize("feature", [name for name in FEATURES if name != "sockets"])
def test_each_feature_runs_under_the_sanitizers(feature: str, sanitized: Path) -> None:
    source, settings = FEATURES[feature]
    for key, script in overheard(load(source, [*settings, DURATION])).items():
        assert performed(sanitized, script).replies == tuple(s.due for s in script.steps), key


@needs_compiler
@pytest.mark.parametrize(
    ("source", "settings", "changes", "named"),
    [
        ("computed-torque", [], {}, "custom-controller"),
        ("hysteresis", [], {}, "custom-rule"),
        ("hardware", ["run.mode=realtime"], {}, "uneven-clock in realtime"),
        ("paper", [], {"features": ("levitation",)}, "features"),
        ("paper", [], {"plain": 0}, "plain"),
        ("paper", [], {"controls": "toes"}, "controls"),
        ("paper", [], {"ticks_per_period": 0}, "ticks_per_period"),
        ("paper", [], {"lumped_delay_ticks": 392}, "SAMPLES"),
        ("paper", [], {"overrun_ticks": tuple(range(257))}, "OVERRUNS_MAX"),
        ("paper", [], {"estimator_further_delay_ticks": 513}, "ESTIMATOR_DELAY_MAX"),
    ],
)
def test_a_rejection_names_the_cause(source, settings, changes, named, sanitized):
    text = encode_board_file(board_file(load(source, settings), "hip")._replace(**changes))
    done = subprocess.run([sanitized, "/dev/stdin"], input=text, capture_output=True, check=False)
    assert done.returncode == BAD_INPUT
    assert named in done.stderr.decode()
