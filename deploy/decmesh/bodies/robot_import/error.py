"""The error of a failed import."""


class RobotError(ValueError):
    """A robot file cannot be imported. The message is shown to the user."""
