"""The modules that boards announce when they enrol for a socket. No I/O.

A board for an occupied socket must announce the attached module. For an empty socket, the announced
module is attached when the board is admitted.
"""

from plant_server.session.plant import Plant
from protocol.robot.modules import Attach, ModuleError, decode_module, encode_module


class ModuleOffers:
    """The module of the enrolled board of each socket."""

    def __init__(self, plant: Plant) -> None:
        self._plant = plant
        self._offers: dict[int, Attach] = {}

    def objection(self, board: int, line: bytes) -> str | None:
        """Note the module that a board announces; return why it is rejected, if it is."""
        plant, joint = self._plant, self._plant.config.joints[board]
        if board not in plant.sockets.boards:
            return None
        if not line:
            return f"{joint} is a socket; start its board with --module FILE"
        try:
            module = decode_module(line)
            offer = Attach(board, encode_module(module))
            expected = plant.sockets.modules.get(board)
            if expected is None and (scheduled := plant.command_queue.next_module(board)):
                expected = decode_module(scheduled)
            if expected is None:
                plant.sockets.check(offer)
        except ModuleError as error:
            return str(error)
        if expected not in (None, module):
            assert expected is not None
            fix = "use that file with --module"
            if not plant.sockets.is_empty(board):
                fix += f", or unplug {joint} first"
            return f"{joint} expects module {expected.name} with other parameters; {fix}"
        self._offers[board] = offer
        return None

    def differs(self, board: int) -> bool:
        """Return whether a socket's latest board has announced another module than the attached."""
        offer = self._offers.get(board)
        return offer is not None and offer.module != encode_module(
            self._plant.sockets.modules[board]
        )

    def prepare(self, board: int) -> bool:
        """Attach a board's module if its socket is empty; return whether it can be admitted."""
        plant = self._plant
        if board not in plant.sockets.boards:
            return True
        offer = self._offers.get(board)
        if offer is None or self.objection(board, offer.module.encode()) is not None:
            return False  # The board asks again, and then gets the reason.
        if plant.sockets.is_empty(board):
            plant.apply_command(offer)
        return True
