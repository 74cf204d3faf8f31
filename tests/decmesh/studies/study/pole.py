"""A body whose runs take milliseconds, for studies of thousands, and a crew of this process."""

from pathlib import Path
from typing import Self

from decmesh.studies.study.journal import Journal, study_folder
from decmesh.studies.study.run import SCENARIO_RUNS, Row, Study
from decmesh.studies.sweep import Sweep

POLE = """
[run]
duration_s = 0.01
[election]
enabled = false
[[board]]
joint = "ankle"
controls = "body-sway"
initial_deg = 3.0
lumped_delay_ms = 1
imu = true
link = {name = "pole", mass_kg = 60, length_m = 1.6, com_m = 0.9}
"""


def pole(folder: Path) -> str:
    """A scenario file."""
    path = folder / "pole.toml"
    path.write_text(POLE, encoding="utf-8")
    return str(path)


class Alone:
    """Does all work in this process, one piece after the other."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        pass

    def do(self, pieces, on_result, _given_up):
        """See `decmesh.launch.workers.WorkerPool.do`."""
        results = [SCENARIO_RUNS.work(piece) for piece in pieces]
        for result in results:
            on_result(result)
        return results, True


def rows_of(folder: Path, crew, points: list[dict[str, str]]) -> list[Row]:
    """Run the pole with these values, into a folder."""
    with Journal(study_folder(folder, "pole")) as journal:
        return Study(pole(folder.parent), [], Sweep(SCENARIO_RUNS, journal, crew)).run(points)
