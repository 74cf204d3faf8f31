"""A control law as a JSON program, with a line of log per tick."""

import json
import sys
from pathlib import Path

LOG_MODE = "a" if "--append" in sys.argv else "w"

with Path("agent.log").open(LOG_MODE, buffering=1) as log:
    for line in sys.stdin:
        message, reply = json.loads(line), {}
        if message["type"] == "tick":
            load, angle_rad = message["supported"], message["controlled"]["rad"]
            weight_nm = load["mass_kg"] * 9.81 * load["x_m"]
            reply = {"torque_nm": -(weight_nm + 60 * angle_rad + 20 * message["rate_rad_s"])}
            print(message["tick"], angle_rad, sep=",", file=log)
        print(json.dumps(reply), file=sys.stdout, flush=True)
