"""The note on exact encoders that a board's plausibility check can take for stuck."""

from protocol.robot.scenario import Scenario

FINE_BITS = 20
"""A real encoder whose steps hardly change the motion."""


def encoder_advice(joint: str) -> str:
    """Return the change with which a board accepts that its joint stands still."""
    return f"set board.{joint}.sensors.encoder_bits, e.g. to {FINE_BITS}"


def encoder_notes(scenario: Scenario) -> list[str]:
    """Return a note if dry friction can hold a joint that has an exact encoder."""
    if scenario.run.engine == "mujoco":  # A joint creeps there.
        return []
    joints = [
        board.joint
        for board in scenario.boards
        if board.friction_nm and not board.sensors.encoder_step_rad and board.step is None
    ]
    advice = encoder_advice(joints[0] if len(joints) == 1 else "*")
    note = (
        f"{', '.join(joints)}: while dry friction holds a joint still, its board can take the"
        f" exact encoder for stuck and stop driving; {advice}"
    )
    return [note] if joints else []
