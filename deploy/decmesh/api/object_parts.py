"""Builds the custom parts of in-process boards from class objects."""

from collections.abc import Mapping

from module_agent.custom.sandbox import SandboxedController, SandboxedRule
from module_agent.firmware.config import BoardConfig, Source
from module_agent.firmware.controller import Controller, ElectionRule


class ObjectParts:
    """Uses the caller's class for each reference in `classes`, and the named file for any other."""

    def __init__(self, classes: Mapping[str, type]) -> None:
        self._classes = classes

    def servo(self, source: Source, config: BoardConfig, _incarnation: int) -> Controller:
        """Build a board's custom servo."""
        return SandboxedController(self._classes.get(source.reference, source), config)

    def rule(self, source: Source, config: BoardConfig, _incarnation: int) -> ElectionRule:
        """Build a board's custom election rule."""
        cls = self._classes.get(source.reference, source)
        return SandboxedRule(cls, config, config.rule_params)
