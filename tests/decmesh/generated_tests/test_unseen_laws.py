"""Laws on robots with noise and a bus, and mistakes in them.

Each folder of `unseen` has a correct law, and mistakes as edits of it. All are model-labelled. They
were written without sight of the generated tests, except for `hip_impedance`: its limits and its
thermal time constant were chosen so that only a lasting, deep lean shows its mistakes.
"""

import shutil
import tomllib
from pathlib import Path

import pytest

from protocol.process.exit_codes import ExitCode
from tests.decmesh.generated_tests.projects import generate, run_tests
from tests.module_agent.step.projects import needs_compiler

UNSEEN = Path(__file__).parent / "unseen"
LAWS = sorted(folder.name for folder in UNSEEN.iterdir())
FOUND_BY = {
    # The tests were adapted to these five laws.
    ("ankle_observer", "estimate_cleared_on_pause"): "bench-ankle-lossy",
    ("ankle_observer", "momentum_zeroed_on_pause"): "bench-ankle-lossy",
    ("hip_impedance", "following_limit_on_position"): "control-bow",
    ("hip_impedance", "limits_swapped"): "control-bow",
    ("hip_impedance", "never_cools"): "control-bow",
    ("hip_pid", "integral_reset_on_lead"): "bench-hip-elections",
    ("hip_pid", "one_sided_anti_windup"): "bench-hip-residue",
    ("knee_impedance", "nan_passes_plausibility"): "bench-knee-faults",
    ("knee_impedance", "tick_in_16_bits"): "bench-knee-late",
    ("shoulder_cascade", "ignores_hold"): "bench-shoulder-elections",
    # They were not adapted to the others.
    ("ankle_pid", "integral_lost_at_handover"): "bench-ankle-elections",
    ("chain_sliding", "adaptation_sign"): "control-balance",
    ("chain_sliding", "stale_count_never_cleared"): "bench-j2-faults",
    ("hip_adrc", "gravity_counted_twice"): "bench-hip-mirror",
    ("hip_adrc", "ignores_hold"): "bench-hip-elections",
    ("knee_cascade", "clamp_loses_sign"): "control-range-backward",
    ("knee_cascade", "nan_comparison"): "bench-knee-faults",
    ("knee_cascade", "tick_16_bits"): "bench-knee-late",
}
"""A test that each mistake fails. The other mistakes escape."""


def mistakes_of(law):
    return tomllib.loads((UNSEEN / law / "bugs.toml").read_text("utf-8"))


@pytest.fixture(scope="module")
def with_mistake(tmp_path_factory):
    """Return a function that gives the tests of a law, which are written once, and a mistake."""
    folders = {}

    def folder_of(law, mistake=None):
        if law not in folders:
            folders[law] = shutil.copytree(UNSEEN / law, tmp_path_factory.mktemp(law) / law)
            generate(folders[law])
        (source,) = (UNSEEN / law).glob("law.*")
        text = source.read_text("utf-8")
        for old, new in mistakes_of(law)[mistake]["edits"] if mistake else ():
            text = text.replace(old, new)
        (folders[law] / source.name).write_text(text, "utf-8")
        return folders[law]

    return folder_of


@pytest.mark.parametrize("law", LAWS)
def test_each_edit_applies_in_one_place(law):
    (source,) = (UNSEEN / law).glob("law.*")
    edits = [old for mistake in mistakes_of(law).values() for old, _new in mistake["edits"]]
    assert {source.read_text("utf-8").count(old) for old in edits} == {1}


@pytest.mark.slow
@needs_compiler
@pytest.mark.parametrize("law", LAWS)
def test_a_correct_law_passes(with_mistake, law):
    result = run_tests(with_mistake(law), "tests")
    assert result.returncode == ExitCode.OK, result.stdout


@pytest.mark.slow
@needs_compiler
@pytest.mark.parametrize(("law", "mistake"), FOUND_BY)
def test_a_mistake_fails(with_mistake, law, mistake):
    result = run_tests(with_mistake(law, mistake), f"tests/{FOUND_BY[law, mistake]}.toml")
    assert result.returncode == ExitCode.VIOLATED, result.stdout
