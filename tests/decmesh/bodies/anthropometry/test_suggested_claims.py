"""The claim that `new` suggests holds for each of its default bodies.

The bodies with the least margin get all runs of their claim, and the others its first run.
`DECMESH_ALL_BODIES=1` gives all runs to every body, which takes about fifteen minutes.
"""

import os
import tomllib
from itertools import combinations, product

import pytest
from typer.testing import CliRunner

import decmesh
from decmesh.cli.application import app
from tests.decmesh.emulation import needs_mujoco

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_forked_workers")]

SHAPES = [
    *(
        f"--joints {','.join(('ankle', *above))}"
        for count in range(4)
        for above in combinations(("knee", "hip", "neck"), count)
    ),
    "--legs 2 --others boards",
    "--legs 2 --others rigid",
]
BODIES = [
    pytest.param(
        f"{shape} --table {table} --parts {parts}", marks=[needs_mujoco] * ("legs" in shape)
    )
    for shape, table, parts in product(SHAPES, ("winter", "de-leva"), ("ideal", "typical"))
    if table == "de-leva" or "neck" not in shape
]
LEAST_MARGIN = {
    "--joints ankle,knee,hip --table winter --parts ideal",
    "--joints ankle,knee,hip --table winter --parts typical",
}


def generated(options, folder):
    file = folder / "body.toml"
    with pytest.MonkeyPatch.context() as patch:
        if "--legs 2" not in options:
            # On one leg, the runs with each set of parts affect neither the file nor the exit code.
            patch.setattr("decmesh.cli.tuning.verify_parts", lambda *_: {})
        arguments = ["new", *options.split(), "--out", str(file)]
        result = CliRunner().invoke(app, arguments, catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return file


@pytest.mark.parametrize("options", BODIES)
def test_the_suggested_claim_holds_for_a_default_body(options, tmp_path):
    file = generated(options, tmp_path)
    text, _, commented = file.read_text().partition("# [tolerate]")
    assert "untested" not in text
    claims = tomllib.loads(commented.replace("\n# ", "\n"))
    assert decmesh.test(file, out=tmp_path / "own", workers=1)
    can_chatter = "typical" in options and ("--legs 2" in options or "ankle,neck" in options)
    assert bool(claims) != can_chatter
    if not claims:
        return
    is_full = options in LEAST_MARGIN or os.environ.get("DECMESH_ALL_BODIES")
    runs = None if is_full else 1
    result = decmesh.stress(file, tolerate=claims, runs=runs, out=tmp_path / "claim", workers=1)
    assert [claim.status for claim in result.claims] == ["holds" if is_full else "unconfirmed"]


def test_the_claim_for_another_body_is_marked_as_untested(tmp_path):
    assert "untested" in generated("--joints ankle,hip --mass 60", tmp_path).read_text()
