"""Prepares the firmware of a scenario's emulated boards. Loading a scenario builds nothing."""

from protocol.robot.scenario import Scenario, run_id


def check_emulation(scenario: Scenario) -> None:
    """Build, validate and boot each emulated board's firmware. Raises `ScenarioError`."""
    for board in sorted(scenario.emulated):
        from module_agent.assembly import build_board  # noqa: PLC0415 - keeps other commands fast
        from module_agent.firmware.config import board_config  # noqa: PLC0415 - as above

        build_board(board_config(scenario, scenario.joints[board]), run_id(scenario.digest), 1)


def built_in_firmware_hashes(scenario: Scenario) -> list[str]:
    """Hash the ELF files that the digest omits because they depend on the toolchain.

    Raises `ScenarioError`.
    """
    boards = sorted(scenario.emulated - scenario.external)
    if not boards:
        return []
    from module_agent.emulation import firmware_sha256  # noqa: PLC0415 - as above
    from module_agent.firmware.config import board_config  # noqa: PLC0415 - as above

    return [firmware_sha256(board_config(scenario, scenario.joints[board])) for board in boards]
