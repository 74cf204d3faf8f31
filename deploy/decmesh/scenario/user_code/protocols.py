"""Construction of built-in or custom election rules for graphs that have no scenario."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from decmesh.scenario.problems import Problem, problems_of
from decmesh.scenario.schema.params import checked_params
from decmesh.scenario.ticks import ResolutionError
from decmesh.scenario.user_code import controllers
from decmesh.scenario.user_code.class_folders import without_class_folders
from decmesh.scenario.user_code.program_command import program_folder, program_source
from module_agent.custom.program import COMMAND
from module_agent.custom.sandbox import SandboxedRule
from module_agent.firmware.config import ProgramSource, Source
from module_agent.firmware.controller import ElectionRule
from module_agent.firmware.election.protocols import PROTOCOLS, NodeConfig
from protocol.robot.scenario import ScenarioError


@dataclass(frozen=True, slots=True)
class RuleFactory:
    """A validated protocol with its parameters. It can be pickled for worker processes."""

    name: str
    params: Mapping[str, Any]
    source: Source | None
    """The file of a custom class; None for a built-in protocol."""

    def __call__(self, node: NodeConfig) -> ElectionRule:
        """Build the rule of one board. A custom rule's `vote` may raise `FaultError`."""
        if self.source is None:
            return PROTOCOLS[self.name](node, **self.params)
        return SandboxedRule(self.source, node, self.params)


def rule_factory(
    name: str, params: Mapping[str, Any] | None = None, folders: Sequence[Path] = (Path(),)
) -> RuleFactory:
    """Validate a built-in protocol or a `[FOLDER/]module:Class`. Raises `ScenarioError`."""
    try:
        params = checked_params(dict(params or {}))
    except ValueError as error:
        raise ScenarioError(f"{name}: {error}") from error
    tree: dict[str, Any] = {"election": {"protocol": name, "params": params}}
    try:
        tree, modules = without_class_folders(tree, folders)
    except ResolutionError as error:
        raise ScenarioError(problems_of(error)[0].reason) from error
    name = tree["election"]["protocol"]
    custom = controllers.find(tree, folders, lambda _source: True, modules)
    if custom.errors:
        raise ScenarioError("\n".join(Problem.of(line).reason for line in custom.errors))
    source = custom.sources.get(name)
    if isinstance(source, ProgramSource):
        source = program_source(str(params[COMMAND]), program_folder(params, folders))
    return RuleFactory(name, params, source)
