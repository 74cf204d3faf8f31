"""The custom code that a scenario has. `CustomCode.of(scenario)` answers each question about it.

The kinds differ in how they run:

    Kind               Scenario key                      An in-process run
    Python class       controller, baseline, rule        executes it
    Law in C or C++    controller, baseline              executes it, on the host or on a chip
    JSON program       controller, rule                  starts it
    Step firmware      source, or an ELF file            executes it, on the host or on a chip
    Mailbox firmware   an ELF file with the mailbox      executes it on a chip
    External program   command                           substitutes a built-in board

A chip is an emulated microcontroller. Without custom code, it runs the built-in firmware.
"""

from dataclasses import dataclass
from typing import Self

from protocol.robot.scenario import CustomClass, Scenario


@dataclass(frozen=True, kw_only=True)
class CustomCode:
    """The custom code of a scenario, by kind."""

    rule: CustomClass | None
    """The election rule."""
    laws: tuple[CustomClass, ...]
    """The controller and the baseline of each board: Python classes, C laws and JSON programs."""
    law_joints: frozenset[str]
    """The joints that have one of the `laws`, or step firmware."""
    has_step_firmware: bool
    has_firmware: bool
    """Whether a board has step firmware or mailbox firmware."""
    has_external_programs: bool
    has_chips: bool
    runs_on_host: bool
    """Whether an in-process run executes custom code outside a chip, where it can read files."""

    @classmethod
    def of(cls, scenario: Scenario) -> Self:
        """List the custom code of a scenario. This reads no file."""
        boards, rig, rule = scenario.boards, scenario.rig, scenario.election.rule
        # A baseline never runs on a chip, and neither does a rule.
        has_host_law = any(
            board.custom_baseline or (board.mcu is None and (board.controller or board.step))
            for board in boards
        )
        return cls(
            rule=rule,
            laws=tuple(law for board in boards for law in board.custom_laws),
            law_joints=frozenset(
                board.joint for board in boards if board.custom_laws or board.step
            ),
            has_step_firmware=scenario.has_step_boards,
            has_firmware=scenario.has_step_boards or bool(rig.firmware),
            has_external_programs=bool(rig.commands),
            has_chips=bool(scenario.emulated),
            runs_on_host=rule is not None or has_host_law,
        )

    @property
    def classes(self) -> tuple[CustomClass, ...]:
        """The `rule`, if there is one, and the `laws`."""
        return self.laws if self.rule is None else (self.rule, *self.laws)

    @property
    def is_built_in(self) -> bool:
        """Whether an in-process run has neither custom code nor chips.

        This also holds with external programs, because such a run does not start them.
        """
        return not (self.classes or self.has_step_firmware or self.has_chips)

    @property
    def runs_in_process(self) -> bool:
        """Whether an in-process run executes custom code, on the host or on a chip."""
        return bool(self.classes) or self.has_firmware

    @property
    def is_used(self) -> bool:
        """Whether a board has custom code of any kind."""
        return self.runs_in_process or self.has_external_programs

    @property
    def has_control_law(self) -> bool:
        """Whether a board has a custom law, step firmware or an external program."""
        return bool(self.law_joints) or self.has_external_programs

    @property
    def has_json_programs(self) -> bool:
        """Whether a controller or the rule is a JSON program."""
        return any(each.is_program for each in self.classes)

    @property
    def has_c_code(self) -> bool:
        """Whether a board has a law in C or C++, or step firmware."""
        return self.has_step_firmware or any(law.spec for law in self.laws)

    @property
    def has_only_c_code(self) -> bool:
        """Whether the robot has such C code, but neither a Python class nor a JSON program."""
        return self.has_c_code and all(each.spec for each in self.classes)
