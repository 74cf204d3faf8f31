"""HELICS: message federates under one broker; the plant steps at even times, the boards at odd."""

from collections import deque

import helics as h

from tests.bench.job import PLANT, JobSetup, partners

PERIOD = 2.0
"""A message sent at one time step is received at the next, so a tick takes two."""


class Helics:
    """A federate with an endpoint for each partner. It waits by requesting the next time step."""

    def __init__(self, setup: JobSetup, role: int) -> None:
        info = h.helicsCreateFederateInfo()
        h.helicsFederateInfoSetCoreTypeFromString(info, "zmq")
        broker = f"--federates=1 --broker_address=tcp://127.0.0.1 --brokerport={setup.port}"
        h.helicsFederateInfoSetCoreInitString(info, broker)
        h.helicsFederateInfoSetTimeProperty(info, h.HELICS_PROPERTY_TIME_PERIOD, PERIOD)
        offset = 0.0 if role == PLANT else PERIOD / 2.0
        h.helicsFederateInfoSetTimeProperty(info, h.HELICS_PROPERTY_TIME_OFFSET, offset)
        self._federate = h.helicsCreateMessageFederate(f"role_{role}", info)
        others = partners(role, setup.boards)
        self._ends = {
            other: h.helicsFederateRegisterGlobalEndpoint(self._federate, f"{role}/{other}", "")
            for other in others
        }
        for other, end in self._ends.items():
            h.helicsEndpointSetDefaultDestination(end, f"{other}/{role}")
        self._received: dict[int, deque[bytes]] = {other: deque() for other in others}
        h.helicsFederateEnterExecutingMode(self._federate)

    def put(self, receiver: int, frame: bytes) -> None:
        """Send a message."""
        h.helicsEndpointSendBytes(self._ends[receiver], frame)

    def get(self, sender: int) -> bytes:
        """Advance the time until a message from `sender` has arrived, and return it."""
        received = self._received[sender]
        while not received:
            h.helicsFederateRequestNextStep(self._federate)
            for other, end in self._ends.items():
                while h.helicsEndpointHasMessage(end):
                    message = h.helicsEndpointGetMessage(end)
                    self._received[other].append(h.helicsMessageGetBytes(message))
        return received.popleft()

    def close(self) -> None:
        """Leave the federation, so that the other federates do not wait for this one."""
        h.helicsFederateDisconnect(self._federate)
        h.helicsCloseLibrary()


open_endpoint = Helics
