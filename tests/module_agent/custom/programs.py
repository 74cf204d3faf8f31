"""Scenarios with the JSON program `agent.py`, and the processes that run in a folder."""

import shutil
from pathlib import Path

import psutil

AGENT = Path(__file__).with_name("agent.py")
COMMAND = "{python} -IS agent.py"
ON_KNEE = f"""
[board.knee]
controller = "program:Program"
params = {{ command = "{COMMAND}" }}
"""
AS_RULE = f"""
[election]
protocol = "program:Program"
params = {{ command = "{COMMAND}" }}
"""


def project(folder: Path, tables: str = ON_KNEE, base: str = "paper") -> Path:
    """Write the program and a short scenario with these tables. Return the scenario's file."""
    folder.mkdir(exist_ok=True)
    shutil.copy(AGENT, folder)
    file = folder / "robot.toml"
    file.write_text(f'extends = "{base}"\nevent = []\nrun.duration_s = 0.12\n{tables}')
    return file


def running_in(folder: Path) -> list[int]:
    """Return the processes whose working folder this is."""
    processes = psutil.process_iter(["cwd"])
    return [each.pid for each in processes if each.info["cwd"] == str(folder.resolve())]
