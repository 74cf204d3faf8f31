"""A folder for each host of a robot: copied there, one command starts its process.

plant/  ankle/  knee/  hip/        start, its files, our packages, requirements.txt
compose.yaml                       the same in containers, with a network for each cable
"""

import shutil
import sys
from collections.abc import Iterable
from importlib.resources import as_file, files
from pathlib import Path

from deploy.atomic_file import atomic_new
from deploy.hosts.parts import PLANT, HostPart
from protocol.robot.scenario import Scenario

START = """#!/bin/sh
# Starts {about}. The first start installs the dependencies.
set -e
cd "$(dirname "$0")"
if ! [ -e .venv/ready ]; then
    python3 -m venv .venv
    .venv/bin/pip install --quiet --disable-pip-version-check -r requirements.txt
    touch .venv/ready
fi
exec .venv/bin/python {command} "$@"
"""
SERVICE = """# Copy to /opt, then run: systemctl enable --now /opt/{name}/decmesh-{name}.service
[Unit]
Description={about}
Wants=network-online.target
After=network-online.target

[Service]
ExecStart=/opt/{name}/start

[Install]
WantedBy=multi-user.target
"""
CONTAINER = """FROM docker.io/library/python:{python}-slim
WORKDIR /opt/{name}
COPY requirements.txt .
RUN pip install --no-cache-dir -r requirements.txt
COPY . .
CMD ["python", {words}]
"""
NOT_COPIED = ("__pycache__", "*.so", "docs")


def write(scenario: Scenario, parts: Iterable[HostPart], folder: Path) -> list[Path]:
    """Write a folder for each part, and `compose.yaml`; return them. Raises OSError."""
    folder.parent.mkdir(parents=True, exist_ok=True)
    with atomic_new(folder) as unfinished:
        unfinished.mkdir()
        written = [_write_part(part, scenario.rig.name, unfinished / part.name) for part in parts]
        compose = unfinished / "compose.yaml"
        compose.write_text(containers(scenario), encoding="utf-8")
    return [folder / path.name for path in (*written, compose)]


def _copy_package(source: Path, target: Path) -> None:
    """Copy a tree and stop at the first error; `shutil.copytree` would discard its errno."""
    target.mkdir(parents=True)
    for path in source.iterdir():
        if not any(map(path.match, NOT_COPIED)):
            copy = _copy_package if path.is_dir() else shutil.copy2
            copy(path, target / path.name)


def _write_part(part: HostPart, rig: str, folder: Path) -> Path:
    what = "plant" if part.name == PLANT else f"board of the {part.name}"
    facts = {
        "name": part.name,
        "about": f"the {what} of {rig}",
        "command": part.command,
        "words": ", ".join(f'"{word}"' for word in part.command.split()),
        "python": "{}.{}".format(*sys.version_info),
    }
    for package in part.packages:
        with as_file(files(package)) as source:
            _copy_package(source, folder / package)
    for name, content in part.files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).touch(mode=0o600)  # A certificate is with its key.
        (folder / name).write_bytes(content)
    for name, template in {
        "start": START,
        f"decmesh-{part.name}.service": SERVICE,
        "Containerfile": CONTAINER,
    }.items():
        (folder / name).write_text(template.format(**facts), encoding="utf-8")
    (folder / "start").chmod(0o755)
    (folder / "requirements.txt").write_text("\n".join(part.libraries) + "\n", encoding="utf-8")
    return folder


def containers(scenario: Scenario) -> str:
    """Write a compose file: a service for each process, a network for each cable."""
    joints = scenario.joints
    cables = [(PLANT, joint) for joint in joints]
    cables += [
        (joints[other], joint)
        for board, joint in enumerate(joints)
        for other in scenario.near[board]
        if other < board
    ]
    lines = ["# docker compose up --build", "services:"]
    for name in (PLANT, *joints):
        own = ", ".join("-".join(cable) for cable in cables if name in cable)
        lines += [f"  {name}:", f"    build: {{context: ./{name}, dockerfile: Containerfile}}"]
        lines += [f"    networks: [{own}]"]
        if name == PLANT:
            lines += ["    volumes: [./runs:/opt/plant/runs]"]
    lines += ["networks:", *(f"  {'-'.join(cable)}: {{internal: true}}" for cable in cables)]
    return "\n".join(lines) + "\n"
