"""Observations use the stream from a command until the board has confirmed it."""

from decmesh.scenario.load import load
from plant_server.session.command_delivery import CommandDelivery
from plant_server.session.config import plant_config
from plant_server.session.plant import Plant
from protocol.wire.frames import NO_TICK, Observation, decode, encode


def test_the_stream_is_used_until_the_latest_command_is_confirmed():
    plant = Plant(plant_config(load("paper", [])), run_id=1)
    plant.admit(0, 1)
    template, delivery = decode(Observation, plant.observation(0)), CommandDelivery()

    def reliable(tick, confirmed, command=b"", board=0):
        payload = encode(template._replace(tick=tick, command=command))
        return delivery.needs_stream(board, payload, confirmed)

    assert not reliable(0, NO_TICK)
    assert reliable(1, NO_TICK, b"first")
    assert not reliable(1, NO_TICK, board=1)
    assert reliable(2, 0)
    assert reliable(3, 1, b"second")
    assert reliable(4, 2)
    assert not reliable(5, 3)
