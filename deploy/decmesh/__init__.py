"""decmesh emulates the distributed joint boards of a humanoid robot.

    import decmesh

    result = decmesh.run("paper", set={"election.period_s": 0.2}, seed=3)
    result.ticks.angles_rad, result.indices["TS"].overshoot_deg

    run, load     run a scenario; read a recording
    Scenario      build, edit, validate and save a scenario
    Robot         step a simulation tick by tick and inject events
    Result        the data of a run, as arrays

An invalid scenario raises `ScenarioError`, an invalid event `EventError`, and a failed launch or
unreadable recording `FailedError`.

The implementation is imported on first use, which keeps the command's start-up short. Other
projects also use the package names `protocol` and `deploy`; if another module shadows one of
decmesh's four packages, that first use raises `ImportError`.
"""

from typing import TYPE_CHECKING, Any

from .packages import complaint, strangers  # Relative: in a checkout it has a longer name.

if TYPE_CHECKING:
    from deploy.scripting.names import (
        EventError,
        FailedError,
        Result,
        Robot,
        Scenario,
        ScenarioError,
        load,
        run,
    )

__all__ = [
    "EventError",
    "FailedError",
    "Result",
    "Robot",
    "Scenario",
    "ScenarioError",
    "load",
    "run",
]


def __getattr__(name: str) -> Any:
    """Import what is asked for. Raises ImportError if a stranger has the name of our packages."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    for package, place in strangers().items():
        raise ImportError(complaint(package, place))
    from deploy.scripting import names  # noqa: PLC0415 - whose it is had to be known first

    found = globals()[name] = getattr(names, name)
    return found


def __dir__() -> list[str]:
    return __all__
