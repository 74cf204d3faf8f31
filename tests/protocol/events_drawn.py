"""Hypothesis strategies for events, derived from their types so that all are covered."""

from typing import Any, get_args, get_type_hints

from hypothesis import strategies as st

from protocol.robot import sensors
from protocol.robot.events import (
    ANY,
    DELAY_TICKS_MAX,
    EVENTS,
    RAD_MAX,
    BoardCommand,
    Event,
    LinkChange,
    LinkOrder,
    LinkParameters,
    LinkRequest,
    MotorFault,
    ReferenceOrder,
    SensorFault,
)
from protocol.robot.hardware import BOARDS_MAX, Segment, ServoGains
from protocol.robot.modules import Attach, Module, encode_module
from protocol.robot.stimuli import AbsolutePoints, Points, Prts, RaisedCosine, Ramp, Sines, Stimulus

WHOLE_TICKS = st.integers(0, DELAY_TICKS_MAX).map(float)
PROBABILITY = st.floats(0.0, 1.0)
PARAMETERS: dict[str, st.SearchStrategy[float]] = {
    name: WHOLE_TICKS if name.endswith("_ticks") else PROBABILITY for name in LinkParameters._fields
} | {"cut": st.sampled_from([0.0, 1.0])}

SHORT_S, LONG_S = st.floats(0.001, 1.0), st.floats(2.0, 100.0)
HOLDS_S = st.none() | st.floats(0.0, 100.0)
STIMULI: st.SearchStrategy[Stimulus] = st.one_of(
    st.builds(
        Prts,
        st.sampled_from([80, 242]),
        st.floats(0.01, 1.0),
        st.integers(1, 5),
        SHORT_S,
        st.integers(0, 300),
    ),
    st.builds(RaisedCosine, LONG_S, HOLDS_S),
    st.builds(Ramp, LONG_S, SHORT_S, HOLDS_S),
    st.builds(
        Sines,
        st.lists(st.floats(0.01, 10.0), min_size=1, max_size=3).map(tuple),
        st.just(()),
        LONG_S,
        SHORT_S,
        st.integers(0, 300),
    ),
    st.builds(
        AbsolutePoints, SHORT_S, st.lists(st.floats(-1.0, 1.0), min_size=2, max_size=5).map(tuple)
    ),
    st.builds(Points, SHORT_S, st.lists(st.floats(-1.0, 1.0), min_size=2, max_size=5).map(tuple)),
)
MODULES = st.builds(
    Module,
    name=st.just("head"),
    controls=st.just("joint-angle"),
    reference_rad=st.floats(-1.0, 1.0),
    lumped_delay_ticks=st.integers(0, 20),
    link=st.builds(Segment, LONG_S, SHORT_S, SHORT_S, SHORT_S),
    servo=st.just(ServoGains(1.0, 0.25, 0.0, 1.0, 0.0, 10.0)),
).map(encode_module)


def annotated_fields(kind: type[Event]) -> dict[str, Any]:
    """Return the annotated type of each field of an event."""
    hints = get_type_hints(kind, include_extras=True)
    return {name: hints[name] for name in kind.__struct_fields__}


def values_of_type(hint: Any, boards: int = BOARDS_MAX) -> st.SearchStrategy[Any]:
    """Return a strategy for in-range values of an annotated type, given the board count."""
    ge, end = None, None
    for meta in getattr(hint, "__metadata__", ()):
        ge = meta.ge if meta.ge is not None else ge
        end = meta.le if meta.le is not None else meta.lt - 1 if meta.lt is not None else end
    plain = hint.__origin__ if hasattr(hint, "__metadata__") else hint
    if plain is int:
        return st.integers(ge, boards - 1 if end == BOARDS_MAX - 1 else end)
    if plain is float:
        return st.floats(ge, end, allow_nan=False, allow_infinity=False)
    if plain is str:
        return st.text(max_size=40)
    if getattr(plain, "__origin__", None) is tuple:
        inner, *rest = get_args(plain)
        if rest == [Ellipsis]:
            return st.lists(values_of_type(inner, boards), max_size=4).map(tuple)
        return st.tuples(*(values_of_type(inner, boards) for inner in get_args(plain)))
    return st.from_type(plain)


def events_of_kind(kind: type[Event], boards: int = BOARDS_MAX) -> st.SearchStrategy[Event]:
    """Return a strategy for one event type. Below `BOARDS_MAX`, links are those of a chain."""
    strategies = {
        name: STIMULI if name == "stimulus" else values_of_type(hint, boards)
        for name, hint in annotated_fields(kind).items()
    }
    if "pairs" in strategies and boards < BOARDS_MAX:
        links = [(a, b) for a in range(boards) for b in (a - 1, a + 1) if 0 <= b < boards]
        strategies["pairs"] = st.lists(st.sampled_from(links), max_size=4, unique=True).map(tuple)
    if kind in (LinkChange, LinkRequest):
        strategies["changes"] = st.fixed_dictionaries({}, optional=PARAMETERS).filter(bool)
    if kind is Attach:
        strategies["module"] = MODULES
    if issubclass(kind, SensorFault):
        faults = st.sampled_from(sensors.FAULTS)
        return faults.flatmap(lambda fault: _sensor_fault(kind, fault, boards))
    if kind is MotorFault:
        return st.fixed_dictionaries(strategies).map(_motor_fault)
    return st.builds(kind, **strategies)


def _motor_fault(fields: dict[str, Any]) -> MotorFault:
    share = fields["share"] if fields["fault"] == "weak" else 0.0
    protected = fields["protected"] and fields["fault"] != sensors.OK
    return MotorFault(**fields | {"share": share, "protected": protected})


def _sensor_fault(
    kind: type[SensorFault], fault: sensors.FaultKind, boards: int
) -> st.SearchStrategy[SensorFault]:
    fields = annotated_fields(SensorFault)
    sizes = (0.0, 0.25, -0.1) if fault in sensors.SHIFTS else (0.0, 0.25, 1.0, 30.0)
    amounts = [amount for amount in sizes if sensors.amount_problem(fault, amount) is None]
    names = sensors.SENSORS if fault in sensors.SHIFTS else (*sensors.SENSORS, sensors.ALL)
    return st.builds(
        kind,
        values_of_type(fields["board"], boards),
        st.sampled_from(names),
        st.just(fault),
        st.sampled_from(amounts),
        values_of_type(fields["ticks"]),
    )


ALL: st.SearchStrategy[Event] = st.one_of(*map(events_of_kind, EVENTS.values()))
BOARD_COMMANDS: st.SearchStrategy[BoardCommand] = st.one_of(
    st.builds(LinkOrder, st.integers(ANY, 20), st.builds(LinkParameters, **PARAMETERS)),
    st.builds(ReferenceOrder, st.floats(-RAD_MAX, RAD_MAX)),
)
