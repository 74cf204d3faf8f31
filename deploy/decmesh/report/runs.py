"""The runs of a report. Each is read and analysed once for all sections."""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from decmesh.recording.arrays import Recording
from decmesh.recording.epochs import Epochs
from decmesh.recording.reading import read_recording
from decmesh.recording.time_range import WHOLE_RUN, TimeRange
from decmesh.report.comparison.differences import differences, run_labels
from decmesh.report.limits import on_leg
from decmesh.report.page import Remark
from decmesh.scenario.requirements import Requirement
from decmesh.tabular.column_statistics import parts
from decmesh.verdict.analysis import RunAnalysis
from protocol.robot.scenario import Scenario


@dataclass(frozen=True, slots=True, eq=False)
class ReportedRun:
    """A recording with the results of its analysis."""

    number: int
    """The run's position in the report, starting at 1."""
    label: str
    """The run's label, unique within the report."""
    folder: str
    """The end of the path of the run's folder, unique within the report."""
    recording: Recording
    analysis: RunAnalysis
    leg_suffix: str = ""
    """The end of the file names of one leg's pictures, such as `-left`; empty for a whole run."""
    leg_limits: Sequence[Requirement] | None = None
    """The robot's requirements that apply to this leg; None for a whole run."""

    @property
    def limits(self) -> Sequence[Requirement]:
        """The valid requirements, for plots."""
        if self.leg_limits is not None:
            return self.leg_limits
        results = self.analysis.requirements
        return [Requirement(one.measure, one.operator, one.limit) for one in results if one.measure]

    @property
    def two_legs(self) -> bool:
        """Whether the robot has two legs."""
        return self.scenario.has_two_legs

    @property
    def scenario(self) -> Scenario:
        """The resolved scenario."""
        return self.recording.trajectory.scenario

    @property
    def ending(self) -> str:
        """The termination reason; `fell` also after a collapse."""
        return self.analysis.ending

    @property
    def epochs(self) -> Epochs | None:
        """The elections; None if they are disabled."""
        return self.analysis.epochs

    @property
    def joints(self) -> list[str]:
        """The names of the boards, from the ground up."""
        return self.scenario.joints

    @property
    def in_realtime(self) -> bool:
        """Whether this is a realtime run."""
        return self.recording.realtime is not None

    @property
    def mode(self) -> str:
        """The execution mode: separate processes, in-process (`--twin`) or realtime."""
        return "realtime" if self.in_realtime else self.analysis.mode

    @property
    def versions(self) -> dict[str, str | None]:
        """The software versions that produced the recording."""
        versions: dict[str, str | None] = self.recording.facts.get("versions", {})
        return versions

    @property
    def timed(self) -> bool:
        """Whether the recording has wall times; an in-process run has none."""
        return any(part.any() for part in parts(self.recording.opened_ns))

    @property
    def start_s(self) -> float:
        """Start of the reported time range."""
        return self.recording.trajectory.start_tick * self.recording.trajectory.tick_s

    @property
    def end_s(self) -> float:
        """End of the reported time range."""
        return self.recording.trajectory.end_tick * self.recording.trajectory.tick_s

    @property
    def is_excerpt(self) -> bool:
        """Whether the time range omits part of the recording."""
        return self.recording.trajectory.is_excerpt

    def link_name(self, sender: int, receiver: int) -> str:
        """Return the display name of a directed link."""
        ends = min(sender, receiver), max(sender, receiver)
        kind = " (spare)" if ends in self.recording.trajectory.scenario.spare_links else ""
        return f"{self.joints[sender]} → {self.joints[receiver]}{kind}"


def read_runs(paths: Sequence[Path], time_range: TimeRange = WHOLE_RUN) -> list[ReportedRun]:
    """Read recordings from folders or files. Raises `FailedError` with a one-line message."""
    folders = folder_names([(path.parent if path.is_file() else path).resolve() for path in paths])
    recordings = [read_recording(path, time_range) for path in paths]
    labels = run_labels(differences(recordings), folders)
    return [
        analyse_recording(recording, label, number, folder)
        for number, (recording, label, folder) in enumerate(
            zip(recordings, labels, folders, strict=True), 1
        )
    ]


def folder_names(folders: Sequence[Path]) -> list[str]:
    """Name absolute paths by the shortest ending that no other has. Repeats get their position."""
    names: list[str] = []
    for number, folder in enumerate(folders, 1):
        others, length = set(folders) - {folder}, 1
        while any(other.parts[-length:] == folder.parts[-length:] for other in others):
            length += 1
        name = str(Path(*folder.parts[-length:]))
        names.append(f"{name} ({number})" if name in names else name)
    return names


def analyse_recording(
    recording: Recording, label: str, number: int = 1, folder: str | None = None
) -> ReportedRun:
    """Analyse a recording for the report. `folder` defaults to `label`."""
    folder = label if folder is None else folder
    return ReportedRun(number, label, folder, recording, RunAnalysis(recording))


def by_leg(runs: Sequence[ReportedRun]) -> list[ReportedRun]:
    """Replace each run with two legs by the planar runs of its legs, which keep its number."""
    split = []
    for run in runs:
        split += [] if run.two_legs else [run]
        for side, leg in run.analysis.legs.items():
            assert leg.recording is not None
            label = f"{run.label}, {side} leg" if len(runs) > 1 else f"{side} leg"
            limits = on_leg(run.limits, side)
            split.append(
                ReportedRun(run.number, label, run.folder, leg.recording, leg, f"-{side}", limits)
            )
    return split


def titled(title: str, run: ReportedRun, runs: Sequence[ReportedRun]) -> str:
    """Return a title, with the run's label appended if there are several runs."""
    return f"{title}: {run.label}" if len(runs) > 1 else title


def remarks(
    runs: Sequence[ReportedRun], affected: Sequence[ReportedRun], text: str
) -> list[Remark]:
    """Return a remark about the `affected` runs, if any. It names them in a comparison."""
    if not affected:
        return []
    names = ", ".join(run.label for run in affected)
    return [Remark(text if len(runs) == 1 else f"{names}: {text}")]
