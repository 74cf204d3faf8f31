"""The sideways test as a part of `check`: its verdict, and advice that passes it too."""

from collections.abc import Iterator
from functools import partial
from importlib.util import find_spec

from decmesh.check.overrides import Apply, Overrides
from decmesh.check.trial_run import TICK_MIN_S
from decmesh.prediction.network.bus import is_overloaded
from decmesh.prediction.stability import SidewaysStability, Stability, is_unstable
from decmesh.progress import spinner
from decmesh.scenario.two_legs.holders import ROTOR_SHARE_MIN, default_rotor_kg_m2
from decmesh.scenario.user_code.inventory import CustomCode
from decmesh.tuning.gains import KINDS, changed_gains
from decmesh.tuning.sideways import SidewaysTest
from decmesh.tuning.sideways_gains import body_gains, candidates
from decmesh.verdict.repeats.custom_repeat import HUNG, call_in_copy
from module_agent.assembly import SANDBOXED, CustomParts
from protocol.robot.scenario import Scenario, ScenarioError

CANDIDATES_MAX = 4
"""Each costs a simulation, so `check` leaves the others to `tune`."""


def with_sideways(
    scenario: Scenario,
    planar: Stability,
    apply: Apply,
    custom: CustomParts | None = SANDBOXED,
) -> Stability:
    """Add the sideways verdict to the planar analysis of a robot with two legs.

    `custom` builds the custom classes; None forbids executing any custom code. As in the planar
    analysis, the built-in board stands in for an external program.
    """
    if (hindrance := _hindrance(scenario, planar, may_execute=custom is not None)) is not None:
        return planar._replace(sideways=SidewaysStability(None, f"not analysed: {hindrance}"))
    parts = custom or SANDBOXED
    result = call_in_copy(partial(_tested, scenario, planar, apply, parts), scenario, parts)
    return result or planar._replace(sideways=SidewaysStability(None, f"undecided: {HUNG}"))


def _tested(scenario: Scenario, planar: Stability, apply: Apply, custom: CustomParts) -> Stability:
    with spinner("testing the sideways balance"):
        if is_unstable(planar):
            sideways = SidewaysStability(None, "not analysed: the planar robot is not stable")
            needs_advice = bool(planar.advice)
        else:
            sideways = SidewaysTest(scenario, custom).verdict
            needs_advice = bool(planar.advice) or not (sideways.stable or is_overloaded(scenario))
        advice = _advice(scenario, planar.advice, apply, custom) if needs_advice else ()
    agreement = planar.agreement
    if agreement and (found := agreement.recommended) and found.overrides == planar.advice != ():
        # The recommended rounds come with the advice, so they share its outcome.
        recommended = found._replace(overrides=advice) if advice else None
        agreement = agreement._replace(recommended=recommended)
    return planar._replace(sideways=sideways, advice=advice, agreement=agreement)


def _hindrance(scenario: Scenario, planar: Stability, *, may_execute: bool) -> str | None:
    if find_spec("mujoco") is None:
        return "it needs MuJoCo; pip install mujoco"
    if scenario.realtime is not None:
        return "check does not simulate realtime mode; run the scenario with a sideways push"
    is_slow = scenario.emulated or scenario.has_step_boards
    if scenario.rig.serial or (is_slow and planar.stable is None):
        return "check does not simulate this firmware; use decmesh test"
    if not (may_execute or CustomCode.of(scenario).is_built_in):
        return "--no-import forbids simulating custom code; omit it"
    if scenario.run.tick_s < TICK_MIN_S:
        return f"check does not simulate ticks below {1e3 * TICK_MIN_S:g} ms; use decmesh test"
    return None


def _advice(scenario: Scenario, planar: Overrides, apply: Apply, custom: CustomParts) -> Overrides:
    """Extend the planar advice until it passes the sideways test; empty if it never does."""
    for changes in _remedies(scenario):
        overrides = (*planar, *changes)
        try:
            if overrides and SidewaysTest(apply(overrides), custom).is_confirmed:
                return overrides
        except ScenarioError:  # A resolved scenario accepts no overrides.
            break
    return ()


def _remedies(scenario: Scenario) -> Iterator[Overrides]:
    """Yield the changes to try. Other gains come first, because a rotor changes the hardware."""
    gains = body_gains(scenario, KINDS)
    for values in candidates(gains)[:CANDIDATES_MAX]:
        yield tuple(f"{gain.path}={value:g}" for gain, value in changed_gains(gains, values))
    if rotors := _missing_rotors(scenario):
        yield rotors


def _missing_rotors(scenario: Scenario) -> Overrides:
    """Give the default rotor to each holder that has none, as `import` does."""
    assert scenario.body is not None
    rotor_kg_m2 = default_rotor_kg_m2(scenario.body)
    bare = [
        scenario.joints[holder]
        for holder in scenario.holders
        if scenario.boards[holder].link.armature_kg_m2 < ROTOR_SHARE_MIN * rotor_kg_m2
    ]
    kinds = [joint.partition("_")[2] for joint in bare]
    names = (
        kind if kinds.count(kind) > 1 else joint for joint, kind in zip(bare, kinds, strict=True)
    )
    return tuple(
        f"board.{name}.actuator.armature_kg_m2={rotor_kg_m2:g}" for name in dict.fromkeys(names)
    )
