"""Pushes and wrenches last for their durations and add up."""

import random

import pytest

from plant_server.body.disturbances import Contact, Disturbances
from protocol.robot.events import Push, Wrench
from protocol.robot.stimuli import RaisedCosine, Ramp
from tests.plant_server.body.bodies import random_chain, random_numbers


def test_pushes_last_their_ticks_and_add_up_on_a_segment() -> None:
    disturbances = Disturbances(2, 1e-3)
    disturbances.begin(Push(1, 5.0, 3))
    disturbances.begin(Push(1, -2.0, 1))
    disturbances.begin(Push(0, 1.0, 2))
    loads = [disturbances.next_loads() for _ in range(4)]
    assert [load.forces_n for load in loads] == [[1.0, 3.0], [1.0, 5.0], [0.0, 5.0], [0.0, 0.0]]
    assert [load.acting for load in loads] == [True, True, True, False]


def test_a_wrench_follows_its_stimulus_and_ends_with_it() -> None:
    """The stimulus is sampled in the middle of each tick."""
    stimulus = RaisedCosine(0.005, 0.0)
    disturbances = Disturbances(2, 1e-3)
    disturbances.begin(Wrench(1, 0.3, 10.0, -20.0, 4.0, stimulus))
    disturbances.begin(Push(1, 1.0, 3))
    loads = [disturbances.next_loads() for _ in range(11)]
    for tick, load in enumerate(loads[:10]):
        share = stimulus.at((tick + 0.5) * 1e-3).value
        assert load.contacts == (Contact(1, 0.3, 10.0 * share, -20.0 * share, 4.0 * share),)
        assert load.forward_n == pytest.approx(10.0 * share + (1.0 if tick < 3 else 0.0))
        assert load.up_n == -20.0 * share
    assert not loads[10].acting


def test_a_wrench_with_a_non_zero_final_value_is_permanent() -> None:
    disturbances = Disturbances(1, 1e-3)
    disturbances.begin(Wrench(0, 0.3, 10.0, 0.0, 0.0, Ramp(0.003, 0.001, None)))
    loads = [disturbances.next_loads() for _ in range(50)]
    assert loads[-1].contacts == (Contact(0, 0.3, 10.0, 0.0, 0.0),)


@pytest.mark.parametrize("seed", range(5))
def test_work_of_a_contact_equals_that_of_its_joint_torques(seed: int) -> None:
    """The two agree to second order in a small rotation."""
    rng = random.Random(seed)
    chain = random_chain(rng, 3)
    contact = Contact(rng.randrange(3), 0.2, *random_numbers(rng, 3, 50.0))
    angles, turns = random_numbers(rng, 3, 1.0), random_numbers(rng, 3, 1e-6)
    halfway = [angle + 0.5 * turn for angle, turn in zip(angles, turns, strict=True)]
    after = [angle + turn for angle, turn in zip(angles, turns, strict=True)]
    torques = contact.torques_nm(chain, halfway)
    work_j = sum(torque * turn for torque, turn in zip(torques, turns, strict=True))
    assert contact.work_j(chain, angles, after) == pytest.approx(work_j, abs=1e-13)
