"""Deployment includes a controller's imports and data files, or reports their omission."""

import pytest

from decmesh.hosts.custom_code import PackagedCode
from module_agent.firmware.config import Source


def collected(folder, files, module="servo"):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    path = folder / f"{module.replace('.', '/')}.py"
    return PackagedCode([Source(f"{module}:Servo", str(path), "")])


@pytest.mark.slow
def test_imports_are_followed_through_packages_cycles_and_functions(tmp_path):
    needed = {
        "lab/__init__.py": "from . import units",
        "lab/units.py": "import math, numpy, decmesh",
        "lab/servo.py": "from .filters.low import ALPHA\ndef f():\n    import gains",
        "lab/filters/low.py": "from .. import servo\nALPHA = HERE / 'data' / 'alpha.csv'",
        "lab/filters/data/alpha.csv": "0.5",
        "gains.py": "import importlib, lab.servo\nimportlib.import_module('late')",
        "late.py": "",
    }
    code = collected(tmp_path, {**needed, "unused.py": "", "lab/plots.py": ""}, "lab.servo")
    assert code.files == {f"controllers/{name}": text.encode() for name, text in needed.items()}
    assert (code.libraries, code.warnings, code.needs_all_packages) == ({"numpy"}, [], False)


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("import absent_module", "absent_module"),
        ("open('absent.csv')", "absent.csv"),
        ("open('hip.pem')", "hip.pem"),
        ("open('../../outside.csv')", "outside.csv"),
        ("__import__(name)", "computed"),
    ],
)
def test_an_omission_is_reported(tmp_path, text, named):
    files = {"servo.py": text, "hip.pem": "", "../../outside.csv": ""}
    code = collected(tmp_path / "a" / "b", files)
    (warning,) = code.warnings
    assert named in warning
    assert list(code.files) == ["controllers/servo.py"]


def test_a_controller_that_imports_the_plant_gets_all_packages(tmp_path):
    assert collected(tmp_path, {"servo.py": "import plant_server.body"}).needs_all_packages


@pytest.mark.parametrize(
    ("line", "needs_all"),
    [
        ("from decmesh import BoardConfig", False),
        ("from decmesh.controller import Vote", False),
        ("from decmesh import Robot", True),
        ("import decmesh.prediction.loop.margins", True),
    ],
)
def test_only_the_controller_interface_of_decmesh_is_on_every_board(tmp_path, line, needs_all):
    assert collected(tmp_path, {"servo.py": line}).needs_all_packages == needs_all
