"""Loads on a link: what both are together, and that nobody takes off what is not there."""

import random
from math import isclose

import pytest

from protocol.robot.body_changes import Load, LoadError, Swap, heard_of, loaded, refitted, said_of
from protocol.robot.hardware import Segment

TRUNK = Segment(30.0, 0.5, 0.25, 30.0 * 0.5**2 / 12.0)


def second_moment_kg_m2(link: Segment) -> float:
    """About the joint."""
    return link.inertia_kg_m2 + link.mass_kg * (link.com_m**2 + link.com_forward_m**2)


@pytest.mark.parametrize("seed", range(50))
def test_moments_about_the_joint_add_up_and_a_load_taken_off_leaves_what_was(seed: int) -> None:
    dice = random.Random(seed)
    link = Segment(
        dice.uniform(0.5, 40.0),
        0.5,
        dice.uniform(0.05, 0.5),
        dice.uniform(0.0, 2.0),
        dice.choice((0.0, dice.uniform(-0.2, 0.2))),
    )
    put_on = Load(0, dice.uniform(0.1, 60.0), dice.uniform(0.0, 0.8), dice.uniform(0.0, 2.0))
    both = loaded(link, put_on)
    alone_kg_m2 = put_on.inertia_kg_m2 + put_on.mass_kg * put_on.at_m**2
    assert both.length_m == link.length_m
    assert isclose(both.mass_kg, link.mass_kg + put_on.mass_kg)
    moment_kg_m = link.mass_kg * link.com_m + put_on.mass_kg * put_on.at_m
    assert isclose(both.mass_kg * both.com_m, moment_kg_m)
    assert isclose(second_moment_kg_m2(both), second_moment_kg_m2(link) + alone_kg_m2)
    heard = heard_of(Segment(*said_of(both)), link)
    assert isclose(heard.com_forward_m, both.com_forward_m), "what nobody says can be reckoned"
    assert isclose(both.mass_kg * both.com_forward_m, link.mass_kg * link.com_forward_m)
    taken_off = Load(0, -put_on.mass_kg, put_on.at_m, put_on.inertia_kg_m2)
    left = loaded(both, taken_off)
    assert isclose(left.mass_kg, link.mass_kg, rel_tol=1e-12)
    assert isclose(left.com_m, link.com_m, rel_tol=1e-9)
    assert isclose(left.inertia_kg_m2, link.inertia_kg_m2, rel_tol=1e-9, abs_tol=1e-9)


def test_a_link_without_inertia_gets_rid_of_its_load_again() -> None:
    """What rounding leaves below nothing is nothing."""
    point = Segment(3.1, 0.5, 0.3, 0.0)
    for mass_kg in (0.7, 1.1, 12.3):
        both = loaded(point, Load(0, mass_kg, 0.17, 0.0))
        assert loaded(both, Load(0, -mass_kg, 0.17, 0.0)).inertia_kg_m2 < 1e-12


@pytest.mark.parametrize(
    ("load", "why"),
    [
        (Load(0, -40.0, 0.25, 0.0), "40 kg .* 30 kg"),
        (Load(0, -30.0, 0.25, 0.0), "30 kg .* 30 kg"),
        (Load(0, -20.0, 0.5, 0.0), "-20 kg at 0.5 m .* invalid"),
        (Load(0, -20.0, 0.25, 5.0), "-20 kg at 0.25 m .* invalid"),
    ],
)
def test_what_is_not_there_cannot_be_taken_off(load: Load, why: str) -> None:
    with pytest.raises(LoadError, match=why):
        loaded(TRUNK, load)


def test_a_link_with_its_mass_beside_its_line_is_not_exchanged() -> None:
    """Nobody could say of the next one where its mass is."""
    with pytest.raises(LoadError, match="off its axis"):
        refitted([Segment(30.0, 0.5, 0.25, 0.6, 0.02)], Swap(0, 40.0, 0.6, 0.3, 1.2))


def test_one_link_is_another_and_the_others_stay() -> None:
    links = (TRUNK, TRUNK, TRUNK)
    other = Segment(40.0, 0.6, 0.3, 1.2)
    assert refitted(links, Swap(1, 40.0, 0.6, 0.3, 1.2)) == (TRUNK, other, TRUNK)
    lower, middle, upper = refitted(links, Load(2, 15.0, 0.25, 0.0))
    assert (lower, middle, upper.mass_kg) == (TRUNK, TRUNK, 45.0)
