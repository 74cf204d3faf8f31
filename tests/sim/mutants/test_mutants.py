"""Tests that the invariants detect some mutants. `python -m tests.sim --planted` runs all."""

import pytest

from tests.sim.mutants.detection import detect

QUICK_MUTANTS = {
    "all_boards_are_elected": "S12",
    "tie_break_is_reversed": "S11",
    "latch_is_a_round_early": "S11",
    "sample_is_extrapolated_a_tick_too_long": "S9",
    "integral_starts_over_when_switched": "S10",
    "late_frames_are_a_tick_later": "S14",
    "links_stay_as_they_were": "S15",
    "lease_never_ends": "S26",
    "bus_is_ignored": "S14",
    "receipts_understate_the_size": "S25",
    "minority_elects": "S26",
    "brakes_do_not_hold": "S17",
}
"""Mutants that one of the first seeds detects, with the rule that each violates."""


@pytest.mark.slow
@pytest.mark.parametrize(("name", "rule"), QUICK_MUTANTS.items(), ids=QUICK_MUTANTS)
def test_mutant_violates_the_expected_invariant(name: str, rule: str) -> None:
    assert detect(name).invariant_name.startswith(f"{rule} ")
