"""Sideways gains in the file of `new` or `import`."""

import tomllib

from decmesh.bodies.anthropometry.bodies import two_legs_table
from decmesh.cli.sideways_choice import with_sideways_gains


def test_only_the_sideways_gains_of_a_tuned_body_are_added():
    text = two_legs_table(1.8, "boards")
    body = tomllib.loads(text)["body"]
    assert with_sideways_gains(text, body) == text
    tuned = body | {"sideways_gain": 3.0, "sideways_kd_s": 0.06}
    assert tomllib.loads(with_sideways_gains(text, tuned)) == {"body": tuned}
