"""The public names for controllers work in a deployed folder."""

import pytest

from tests.commands import decmesh
from tests.compatibility.surface import python


@pytest.mark.slow
def test_a_deployed_board_can_import_the_controller_interface(tmp_path):
    assert decmesh("deploy", "paper", "--to", str(tmp_path / "robot")).returncode == 0
    code = (
        "import sys; sys.modules.update(deploy=None, plant_server=None, numpy=None);"
        "import decmesh; print(decmesh.ServoInput.__name__, decmesh.__file__)"
    )
    host = tmp_path / "robot/hip"
    assert python("-c", code, cwd=host) == f"ServoInput {host}/decmesh/__init__.py\n"
