"""The content of a link frame, which has a full encoding (`frames`) and a `compact` one."""

from typing import Annotated, NamedTuple

from protocol.wire.fields import field

NO_TICK = -(2**31)
NO_EPOCH = -1
MAGNITUDE_MAX = 1e6
"""An upper bound on any length, mass, angle, rate or urgency of a body."""
FLOAT32_MAX = 3.4028234663852886e38
FLOAT64_MAX = 1.7976931348623157e308
PAYLOAD_MAX = 4
"""Maximum count of numbers in an election payload."""
COPIES_BYTES_MAX = 1280
"""With these copies, a link frame still fits the long form of a `HeardFrame`."""
BODY_VALUES = slice(10, 23)
"""The fields of a `LinkFrame` from `lower_link_rad` to `moment_nm`."""
ROLL_FIELDS = slice(27, 30)

RunId = Annotated[int, field("run identifier from enrolment; 2**31 to 2**32 - 1")]
SenderIncarnation = Annotated[int, field("sender's incarnation, from 1")]
_MAGNITUDE = {"ge": -MAGNITUDE_MAX, "le": MAGNITUDE_MAX}


class Roll(NamedTuple):
    """A reading of the trunk's roll: the last three fields of a `LinkFrame`."""

    tick: int
    rad: float
    rad_s: float


NO_ROLL = Roll(NO_TICK, 0.0, 0.0)


class LinkFrame(NamedTuple):
    """Board to one neighbour, once per tick: a consensus round and body data.

    The two boards share the upper board's joint, and `lower_link_*` describes the segment below
    that joint. In a downward frame it derives from the IMU; in an upward frame, from the encoders
    from the foot up.

    Mass and centre of mass describe everything above the shared joint, relative to that joint. They
    are 0 in an upward frame, as are the accelerations and forces, which derive from an
    accelerometer above.
    """

    run_id: RunId
    incarnation: SenderIncarnation
    tick: Annotated[int, field("tick in which the frame is sent")]
    heard_tick: Annotated[
        int, field("tick of the newest frame consumed from the recipient; NO_TICK: none yet")
    ]
    epoch: Annotated[
        int, field("election epoch; NO_EPOCH: none, and the next three fields are ignored")
    ]
    round: Annotated[int, field("max-consensus rounds completed in this epoch, 0 to R")]
    urgency: Annotated[
        float,
        field(
            "largest |error| of a controlled variable known in this epoch, the paper's w",
            unit="rad",
            ge=0,
            le=MAGNITUDE_MAX,
        ),
    ]
    candidate: Annotated[int, field("index of the board with that urgency", ge=0)]
    sample_tick: Annotated[
        int,
        field(
            "tick in which the following values were sampled; NO_TICK: no sample, and they are 0"
        ),
    ]
    felt: Annotated[
        int,
        field(
            "1: fields 17 to 22 are valid; 0: they are 0, as in every upward frame",
            ge=0,
            le=1,
        ),
    ]
    lower_link_rad: Annotated[
        float, field("orientation in space of the lower segment", unit="rad", **_MAGNITUDE)
    ]
    lower_link_rad_s: Annotated[
        float, field("angular velocity of the lower segment", unit="rad/s", **_MAGNITUDE)
    ]
    mass_kg: Annotated[
        float,
        field(
            "mass supported by the shared joint; this and all later fields are 0 in an upward "
            "frame",
            unit="kg",
            ge=0,
            le=MAGNITUDE_MAX,
        ),
    ]
    com_x_m: Annotated[
        float,
        field("centre of that mass relative to the shared joint, forward", unit="m", **_MAGNITUDE),
    ]
    com_y_m: Annotated[float, field("upward", unit="m", **_MAGNITUDE)]
    com_x_m_s: Annotated[
        float,
        field(
            "velocity of that centre of mass relative to the shared joint, in space, forward",
            unit="m/s",
            **_MAGNITUDE,
        ),
    ]
    com_y_m_s: Annotated[float, field("upward", unit="m/s", **_MAGNITUDE)]
    lower_link_rad_s2: Annotated[
        float, field("angular acceleration of the lower segment", unit="rad/s²", **_MAGNITUDE)
    ]
    joint_x_m_s2: Annotated[
        float,
        field("acceleration of the shared joint in space, forward", unit="m/s²", **_MAGNITUDE),
    ]
    joint_y_m_s2: Annotated[float, field("upward", unit="m/s²", **_MAGNITUDE)]
    force_x_n: Annotated[
        float,
        field(
            "force required for the measured motion of the supported mass under gravity, forward",
            unit="N",
            **_MAGNITUDE,
        ),
    ]
    force_y_n: Annotated[float, field("upward", unit="N", **_MAGNITUDE)]
    moment_nm: Annotated[
        float,
        field("corresponding moment about the shared joint, forward", unit="N m", **_MAGNITUDE),
    ]
    payload: Annotated[
        tuple[Annotated[float, field("", ge=-FLOAT64_MAX, le=FLOAT64_MAX)], ...],
        field(
            f"optional: up to {PAYLOAD_MAX} numbers defined by the election protocol",
            max_length=PAYLOAD_MAX,
        ),
    ] = ()
    silent: Annotated[
        int,
        field(
            "optional; 1: the sender deliberately has no message in this round, and `urgency`, "
            "`candidate` and `payload` are ignored",
            ge=0,
            le=1,
        ),
    ] = 0
    body_heard_tick: Annotated[
        int,
        field(
            "optional, with `spare-links`: like `heard_tick`, but including the recipient's "
            "copies; NO_TICK: none yet, or the link has no detour"
        ),
    ] = NO_TICK
    copies: Annotated[
        bytes,
        field(
            f"optional, with `spare-links`: up to {COPIES_BYTES_MAX} bytes of copied body data",
            max_length=COPIES_BYTES_MAX,
        ),
    ] = b""
    roll_tick: Annotated[
        int,
        field(
            "optional, with `sideways-balance`: tick of the roll reading; NO_TICK: there is none"
        ),
    ] = NO_TICK
    roll_rad: Annotated[
        float, field("optional: roll of the trunk, to the right", unit="rad", **_MAGNITUDE)
    ] = 0.0
    roll_rad_s: Annotated[float, field("optional: its rate", unit="rad/s", **_MAGNITUDE)] = 0.0
