"""Short scenarios that exercise each feature of the board configuration."""

ESTIMATORS = [
    f"board.*.estimators.{setting}"
    for setting in (
        "gravity_gain=0.2",
        "gravity_threshold_deg=0.5",
        "tilt_gain=0.3",
        "tilt_threshold_deg_s=0.3",
        "translation_gain=0.4",
        "translation_threshold_m_s2=0.05",
        "contact_gain=0.5",
        "contact_threshold_nm=0.2",
        "feedback_deg_nm=0.1",
        "further_delay_ms=7",
    )
]
SERVO_VARIANTS = [
    "board.*.servo.derivative=error",
    "board.*.servo.delay_line=empty",
    "board.*.actuator.torque_rate_nm_s=900",
]
OFF_AXIS = "board.*.link.com_forward_m=0.02"
CUT = '{do="cut",at_s=0.08,link="knee-hip",duration_s=0.06}'
LOAD = '{do="load",at_s=0.05,segment="trunk",mass_kg=5.0}'
RING = 'network.spare_links=["ankle-hip"]'

QUORUM = [
    "election.protocol=quorum",
    "election.period_s=0.01",
    "link=[{link='all',loss=0.3,duplicate=0.2,jitter_ms=1}]",
    "board.*.clock.overrun_at_s=[0.027,0.028,0.029]",
    f"event=[{CUT}]",
]

FEATURES = {
    "load-gains": ("backpack", ["event.0.at_s=0.1", OFF_AXIS]),
    "servo-variants": ("paper", SERVO_VARIANTS),
    "estimators": (
        "paper",
        [*ESTIMATORS, OFF_AXIS, "board.*.passive.damping_nm_s_rad=2", f"event=[{LOAD},{CUT}]"],
    ),
    "compact-frame": (
        "paper",
        [
            *ESTIMATORS,
            "run.link_frame=compact",
            "election.period_s=0.01",
            "board.knee.clock.overrun_at_s=[0.051,0.052,0.053]",
            f"event=[{CUT}]",
        ],
    ),
    "lags": ("dec-pendulum", []),
    "clocks": (
        "hardware",
        ["board.knee.clock.skew_ppm=-10000", "board.*.clock.overrun_at_s=[0.0,0.101,0.102]"],
    ),
    "wireless": ("wireless", ["election.period_s=0.01", f"event=[{CUT}]"]),
    "wireless-noise": (
        "wireless",
        ["election.period_s=0.01", "election.weakest=0.5", "election.noise=0.02"],
    ),
    "quorum": ("paper", QUORUM),
    "quorum-compact": ("paper", [*QUORUM, "run.link_frame=compact"]),
    "spare-links": ("paper", [*QUORUM, RING, "failsafe.mode=fail-operational"]),
    "bus": ("can-fd", ["bus.background_load=0.5", "link.jitter_ms=2", f"event=[{CUT}]"]),
    "branches": (
        "two-arms",
        [*ESTIMATORS, 'event=[{do="cut",at_s=0.02,link="hip-left_shoulder",duration_s=0.05}]'],
    ),
    "neighbour-timeout": (
        "paper",
        [
            "network.neighbour_timeout_ms=4",
            "election.period_s=0.01",
            "election.incomplete=keep-last",
            "failsafe.mode=fail-operational",
            "unattended.how=braked",
            "link=[{link='all',loss=0.3,jitter_ms=2}]",
            f"event=[{CUT}]",
        ],
    ),
    "own-timer": (
        "paper",
        [
            "election.timer=gossip",
            "election.period_s=0.01",
            "board.ankle.clock={skew_ppm=10000,offset_ms=3}",
            "board.knee.clock={skew_ppm=-10000,offset_ms=14}",
            "link=[{link='all',loss=0.3}]",
            f"event=[{CUT}]",
        ],
    ),
    "sockets": ("add-module", ["event.0.at_s=0.05", "event.1.at_s=0.12", "event.2.at_s=0.18"]),
}
"""Scenario and settings, to be run for `DURATION`."""
DURATION = "run.duration_s=0.25"
