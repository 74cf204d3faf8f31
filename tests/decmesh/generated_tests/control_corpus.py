"""Control laws with and without planted mistakes, and the bodies on which they run.

All are model-labelled. Those of `field_laws` were written without sight of the generated tests. A
scenario showed the effect of each of its mistakes on `paper`.
"""

import shutil

from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.decmesh.generated_tests.projects import EXAMPLES, TIMEOUT_S, generate, with_code

BODIES = {
    "paper": None,
    "neck": "new --joints ankle,knee,hip,neck",
    "typical": "new --mass 70 --height 1.75 --parts typical",
    "imported": "import small.urdf",
}
"""The commands that write them."""
UNSEEN_CORRECT = ("ClampedPid", "FilteredPid", "ObserverPd", "SmoothPid")
CORRECT = (
    *(f"field_laws:{name}" for name in UNSEEN_CORRECT),
    *(f"design_laws:{name}" for name in ("SoftPd", "StiffPd", "Ramped", "Pid", "SoftLimits")),
)
MISTAKES = {
    "field_laws:OneSidedClamp": "hip-wind-up",
    "field_laws:CachedMass": "knee-load",
    "field_laws:WrappingCommand": "hip-saturation",
    "field_laws:LatchedReference": "range",
    "field_laws:RawRate": "knee-faults",
    "field_laws:FirstCallAtTickZero": "hip-far",
    "field_laws:FixedPeriod": "optional/control-other-tick",
    "field_laws:SoftResume": "hip-faults",
    "field_laws:LimpOnStaleData": "knee-lossy",
    "field_laws:LatchedOverspeed": "range",
    "field_laws:TimerRollover": "hip-late",
    "field_laws:AdaptsOnlyNearTarget": None,
    "field_laws:UnsignedRamp": "range",
    "field_laws:ScheduleOverrun": "hip-saturation",
    "field_laws:SlowSlew": None,
    "design_laws:NoGravity": "hip-mirror",
    "design_laws:NoAntiWindUp": "hip-wind-up",
    "design_laws:OneSidedAntiWindUp": "hip-wind-up",
    "design_laws:LimitLosesSign": "hip-saturation",
    "design_laws:SoftLimitWithWrongSign": "range",
    "design_laws:RampStartsAtZero": "bow",
    "design_laws:IgnoresElection": "hip-elections",
    "design_laws:FirstDifferenceFromZero": "hip-far",
    "design_laws:ZeroTorqueOnLoss": "knee-lossy",
    "design_laws:JointRate": "pushes",
    "design_laws:ClippedReference": None,
    "design_laws:SignedTick": "hip-late",
}
"""For each, a part of the name of a test that it fails on `paper`; None if it escapes."""


def write_body(folder, body):
    """Write `body.toml` and the code of all laws."""
    shutil.copy(EXAMPLES / "small.urdf", with_code(folder))
    if command := BODIES[body]:
        result = decmesh(*command.split(), "--out", "body.toml", cwd=folder, timeout_s=TIMEOUT_S)
        assert result.returncode == ExitCode.OK, result.stderr
    else:
        (folder / "body.toml").write_text('extends = "paper"\n')


def use_law(folder, law):
    """Put a law on all joints. The generated tests extend this file, so they run that law."""
    (folder / "robot.toml").write_text(f'extends = "body.toml"\ncontroller = "{law}"\n')


def write_project(folder, body):
    """Write a body and its tests."""
    write_body(folder, body)
    use_law(folder, CORRECT[0])
    generate(folder)
    return folder
