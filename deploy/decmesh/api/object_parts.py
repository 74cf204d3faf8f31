"""Construction of custom servos and election rules from class objects, for in-process runs."""

from collections.abc import Mapping

from module_agent.custom.sandbox import SandboxedController, SandboxedRule
from module_agent.firmware.config import BoardConfig, Source
from module_agent.firmware.controller import Controller, ElectionRule


class ObjectParts:
    """A factory that takes a class from `classes` if it is there, and otherwise from its file."""

    def __init__(self, classes: Mapping[str, type]) -> None:
        self._classes = classes

    def servo(self, source: Source, config: BoardConfig, _incarnation: int) -> Controller:
        """Build a board's custom servo."""
        return SandboxedController(self._classes.get(source.reference, source), config)

    def rule(self, source: Source, config: BoardConfig, _incarnation: int) -> ElectionRule:
        """Build a board's custom election rule."""
        cls = self._classes.get(source.reference, source)
        return SandboxedRule(cls, config, config.rule_params)
