"""The deployment folder of a socket."""

import tomllib

from decmesh.hosts.compose import containers
from decmesh.hosts.parts import parts, with_named_hosts
from decmesh.scenario.load import load
from decmesh.scenario.module_file import read_module
from protocol.robot.modules import Attach
from protocol.robot.scenario import decode


def test_a_socket_gets_the_scheduled_modules_exactly_and_starts_with_the_first():
    scenario = load("add-module", ['event.2.module.link.name="head"'])
    neck = parts(scenario, {})[-1]
    files = [text for path, text in neck.files.items() if path.startswith("modules/")]
    scheduled = [e.command.module for e in scenario.events if isinstance(e.command, Attach)]
    assert [read_module(tomllib.loads(text.decode()), 1.0) for text in files] == scheduled
    assert neck.command.endswith("--module modules/head.toml")
    assert decode(neck.files["scenario.json"]).digest == scenario.digest


def test_only_a_socket_with_a_scheduled_module_starts_with_the_other_containers():
    scheduled, free = (with_named_hosts(load("add-module", s)) for s in ([], ["event=[]"]))
    assert "profiles" not in containers(scheduled)
    assert "    profiles: [modules]\nvolumes:" in containers(free)
