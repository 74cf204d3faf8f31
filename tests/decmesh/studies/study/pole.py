"""A scenario whose runs take milliseconds, for large studies, and an in-process worker pool."""

from pathlib import Path
from typing import Self

from decmesh.studies.study.run import SCENARIO_RUNS, Study
from decmesh.studies.study.task import Row
from decmesh.sweep.journal import Journal, study_folder
from decmesh.sweep.runner import Sweep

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
sensors = {torque_noise_nm_per_sqrt_hz = 0.01}  # Each seed then needs its own run.
link = {name = "pole", mass_kg = 60, length_m = 1.6, com_m = 0.9}
"""


def pole(folder: Path) -> str:
    """Write the scenario file and return its path."""
    path = folder / "pole.toml"
    path.write_text(POLE, encoding="utf-8")
    return str(path)


class SerialPool:
    """A worker pool that runs all tasks sequentially in this process."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        pass

    def run_tasks(self, tasks, on_result, _on_lost):
        """See `decmesh.isolation.workers.WorkerPool.run_tasks`."""
        results = [SCENARIO_RUNS.work(task) for task in tasks]
        for result in results:
            on_result(result)
        return results, True


def rows_of(folder: Path, pool, points: list[dict[str, str]]) -> list[Row]:
    """Run a study of the pole at these points, without follow-ups. `folder` gets its journal."""
    with Journal(study_folder(folder, "pole")) as journal:
        sweep = Sweep(SCENARIO_RUNS, journal, pool)
        return Study(pole(folder.parent), [], sweep, follows=False).run(points)
