"""The example board as an external program, with a report in the last tick of its scenario."""

import json
import sys
from pathlib import Path

import hip_board

TICKS = json.loads(Path(sys.argv.pop()).read_text())["run"]["ticks"]


class ReportingHip(hip_board.Hip):
    def step(self, observation):
        if observation.tick == TICKS - 1:
            Path("report.txt").write_text("completed\n")
        return super().step(observation)


hip_board.Hip = ReportingHip
hip_board.main()
