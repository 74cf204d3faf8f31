"""Keep operations whose rounding depends on the platform or Python version out of the loop."""

import ast
import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
PACKAGES = (
    "protocol",
    "module_agent",
    "plant_server",
    "deploy/decmesh/scenario",
    "deploy/decmesh/scenarios",
)
REPRODUCIBLE = re.compile(
    "ceil|copysign|degrees|e|fabs|factorial|floor|fmod|frexp|gcd|inf|isclose|isfinite|isinf|isnan"
    "|isqrt|lcm|ldexp|nan|nextafter|pi|radians|sqrt|tau|trunc"
)
LIBM_CALL = re.compile(
    r"\b(?:a?(?:sin|cos|tan)h?|atan2|exp(?:2|m1)?|log(?:2|10|1p)?|pow|hypot)f?\("
)
EXEMPT = {
    "protocol/arithmetic/functions.py": "selects libm",
    "protocol/arithmetic/functions.h": "selects libm",
    "protocol/process/fingerprint.py": "measures libm",
    "module_agent/c/fingerprint.c": "measures libm",
    "plant_server/session/pose.py": "for display only",
    "plant_server/body/biped_kinematics.py": "for display only",
    "plant_server/body/mujoco_model.py": "wraps MuJoCo; `portable_plant` is then false",
    "plant_server/body/biped_model.py": "wraps MuJoCo",
    "plant_server/body/step_memo.py": "allocates the memory for copies of MuJoCo's steps",
    "plant_server/body/biped_body.py": "converts MuJoCo's readings",
    "plant_server/body/c/biped_body.c": "converts MuJoCo's readings",
    "deploy/decmesh/scenario/pushes.py": "rounds its results to a nanonewton",
    "deploy/decmesh/scenario/two_legs/holders.py": "rounds its results to three digits",
    "deploy/decmesh/scenario/conflicts.py": "validates input",
    "protocol/process/host_load.py": "measures the host",
}
INTEGER_SUMS = {
    "plant_server/__main__.py": 1,
    "plant_server/native/remote.py": 1,
    "plant_server/process/realtime_loop.py": 3,
    "protocol/wire/trace_differences.py": 2,
    "plant_server/bus/frame_times.py": 1,
    "plant_server/bus/response_times.py": 3,
    "plant_server/bus/scheduler.py": 4,
    "plant_server/hardware/actuators.py": 1,
    "plant_server/session/plant.py": 1,
    "module_agent/mcu/image.py": 1,
    "module_agent/mcu/memory_map.py": 1,
    "module_agent/process/gdb_connection.py": 1,
    "module_agent/firmware/links/inbox.py": 1,
    "module_agent/firmware/enrolment.py": 1,
    "module_agent/firmware/load_reporter.py": 1,
    "module_agent/firmware/realtime/mailbox.py": 1,
    "plant_server/session/telemetry.py": 1,
    "plant_server/spool/chunks.py": 1,
    "protocol/robot/stimuli.py": 1,
    "protocol/robot/structure.py": 1,
    "protocol/wire/floods.py": 2,
    "deploy/decmesh/scenario/stimulus_file.py": 1,
    "deploy/decmesh/scenario/traces/csv_losses.py": 1,
    "deploy/decmesh/scenario/traces/gaps.py": 3,
    "deploy/decmesh/scenario/traces/ping_log.py": 1,
    "deploy/decmesh/scenario/traces/steps.py": 2,
}
"""Number of uses of `sum` that add integers only. Floats need `ordered_sum`."""


def sources(pattern):
    for package in PACKAGES:
        for path in (ROOT / package).rglob(pattern):
            if (name := path.relative_to(ROOT).as_posix()) not in EXEMPT:
                yield name, path.read_text(encoding="utf-8")


def unportable(source):
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Name(id="sum" | "pow" as name):
                yield name
            case (
                ast.alias(name="numpy" | "statistics" as name)
                | ast.ImportFrom(module="numpy" | "statistics" as name)
            ):
                yield name
            case ast.ImportFrom(module="math", names=names):
                yield from (alias.name for alias in names if not REPRODUCIBLE.fullmatch(alias.name))
            case ast.Attribute(value=ast.Name(id="math"), attr=name) if not REPRODUCIBLE.fullmatch(
                name
            ):
                yield name
            case ast.BinOp(op=ast.Pow()) | ast.AugAssign(op=ast.Pow()):
                if not re.fullmatch(
                    r"\d+ \*\* (\d+|\S+_bits)|2\.0 \*\* \(?-?\d+\)?", ast.unparse(node)
                ):
                    yield ast.unparse(node)


@pytest.mark.slow
def test_python_uses_the_selected_arithmetic():
    uses_by_file = {
        name: uses for name, source in sources("*.py") if (uses := list(unportable(source)))
    }
    assert uses_by_file == {name: ["sum"] * count for name, count in INTEGER_SUMS.items()}


def test_c_uses_the_selected_arithmetic():
    for name, source in sources("*.[ch]"):
        assert LIBM_CALL.findall(re.sub(r"(?s)/\*.*?\*/", "", source)) == [], name


@pytest.mark.parametrize(
    "code",
    ["sum(xs)", "x**2", "x **= 2", "2.0**x", "math.exp(x)", "from math import sin", "import numpy"],
)
def test_check_detects_unportable_code(code):
    assert list(unportable(code))
