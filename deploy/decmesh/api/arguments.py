"""The arguments that the messages of the Python API name in place of flags; see `option_names`."""

from decmesh.option_names import WARNING

_SAME_NAME = (
    *("set", "out", "workers", "scheduler", "vary", "seeds", "samples"),
    *("runs", "only", "rows", "faults", "random", "tolerate"),
    *("boards", "graph", "loss", "epochs", "rounds", "protocol", "bus", "frame", "edges"),
    *("channel", "range", "weakest", "noise", "timer"),
)
ARGUMENTS = {
    **{f"--{name}": name for name in _SAME_NAME},
    "--failover": "failover=True",
    "--exact": "exact=True",
    "--burst": "burst_ms",
    "--third-column": "third_column",
    "--link-trace": "link_trace",
    "--delay": "delay_ms",
    "--tick": "tick_ms",
    "--longest": "longest_s",
    "--time": "time_s",
    "--push": "push_n",
    WARNING: "",  # Python prints the category of a warning.
}
