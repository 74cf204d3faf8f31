"""Ports for a launcher that a test starts in another runtime folder."""

from contextlib import ExitStack, contextmanager
from unittest.mock import patch

from decmesh.launch import reservations, rigs


@contextmanager
def in_rig_folder_only(claim):
    """Enter a claim without keeping its machine-wide reservation, which would block that launcher.

    The rig file still keeps the robots of other tests off the ports.
    """

    def reserve_briefly(ports):
        reservations.reserve(ports).close()
        return ExitStack()

    with ExitStack() as stack:
        with patch.object(rigs, "reserve", reserve_briefly):
            claimed = stack.enter_context(claim)
        yield claimed
