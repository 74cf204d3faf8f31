"""The latency without a body agrees with that of a robot on the same bus."""

import pytest

import decmesh


@pytest.mark.slow
@pytest.mark.parametrize(
    ("bus", "every_ticks", "model_ms", "robot_ms"), [("can-fd", 1, 2, 2), ("can", 4, 8, 7)]
)
@pytest.mark.usefixtures("_forked_workers")
def test_the_model_is_within_a_tick_of_a_robot(bus, every_ticks, model_ms, robot_ms):
    """The robot sends once per round of the model, so its bus is not overloaded."""
    (row,) = decmesh.measure_consensus(
        graph="line", boards=3, loss=0, bus=bus, epochs=20, workers=1
    )
    settings = {
        "run.duration_s": 0.5,
        "run.link_frame": "compact",
        "bus.kind": bus,
        "bus.every_ticks": every_ticks,
        "election.rounds": 13,
        "board.0.lumped_delay_ms": 11,
    }
    robot = decmesh.run("paper", set=settings).measures
    assert robot["agreed"] == 1
    assert (row["latency_ms_max"], robot["latency_max_ms"]) == (model_ms, robot_ms)
