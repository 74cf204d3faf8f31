"""The terminal tables of the posture measurement, at most 80 columns wide."""

from collections.abc import Iterator, Sequence

from rich.table import Table

from decmesh.studies.fall_rate import HEADING, LEFT_OUT, SURVIVORS_LEGEND, fall_rate, rate_text
from decmesh.studies.labels import distinct_labels, scenario_labels
from decmesh.studies.posture.excitation import TILT, TRANSLATION
from decmesh.studies.posture.humans import HumanGroup
from decmesh.studies.posture.means import (
    GAIN_MIN,
    MeanAngleResult,
    PostureMean,
    reference_group,
)
from decmesh.studies.posture.run import BODY_SWAY, TRUNK
from decmesh.studies.tables import titled_table
from protocol.robot.stimuli import Prts

LEGEND = """\
gain, phase: angle relative to the stimulus. coh: coherence. rms: sway about
the mean. p-p, power: peak-to-peak and mean-square ratios of sway to stimulus.
path: mean speed of the centre of mass. D: distance from the mean human tilt
response (humans score 1.8 +- 0.9). -: unavailable or negligible response.
"""
NO_VALUE = "-"
UNIT_SUFFIXES = {TILT: "°", TRANSLATION: " cm"}


def posture_tables(means: Sequence[PostureMean]) -> Iterator[Table | str]:
    """Yield all tables, separated by blank lines."""
    for table in (*response_tables(means), sway_table(means)):
        yield table
        yield ""
    if any(map(_mark, means)):
        yield SURVIVORS_LEGEND


def response_tables(means: Sequence[PostureMean]) -> Iterator[Table]:
    """Yield one table per scenario and angle: gain, phase and coherence of bodies and humans."""
    for scenario, name in scenario_labels(mean.scenario for mean in means).items():
        bodies = [mean for mean in means if mean.scenario == scenario]
        for angle in (BODY_SWAY, TRUNK):
            if any(angle in body.angles for body in bodies):
                yield _response_table(angle, bodies, name)


def sway_table(means: Sequence[PostureMean]) -> Table:
    """Tabulate the sway of each body."""
    falls = any(mean.fell for mean in means)
    headings = (
        "",
        "body\nrms °",
        "trunk\nrms °",
        "body\np-p",
        "body\npower",
        "path\nmm/s",
        "D",
        *([HEADING] if falls else []),
        "fell",
    )
    table = _table("Sway while the support moves", headings)
    names = scenario_labels(mean.scenario for mean in means)
    for number, mean in enumerate(means):
        ends = number + 1 < len(means) and means[number + 1].scenario != mean.scenario
        table.add_row(*_sway_cells(mean, names[mean.scenario], falls=falls), end_section=ends)
    return table


def describe(mean: PostureMean, name: str) -> str:
    """Describe the stimulus, such as `tilt: PRTS, 1° peak to peak, 2 cycles of 20 s`."""
    motion, cycle = mean.excitation.motion, mean.excitation.cycle
    kind = "PRTS" if isinstance(motion.stimulus, Prts) else "sines"
    size = f"{motion.size:.12g}{UNIT_SUFFIXES[motion.axis]} peak to peak"
    cycles = "1 cycle" if mean.cycles == 1 else f"{mean.cycles} cycles"
    return f"{name}: {kind}, {size}, {cycles} of {cycle.duration_s:g} s"


def _response_table(angle: str, bodies: Sequence[PostureMean], name: str) -> Table:
    measured = [body for body in bodies if angle in body.angles]
    group = reference_group(angle, bodies[0].excitation)
    headings = ["Hz"]
    for body in measured:
        headings += [f"{body.body}{_mark(body)}\ngain", "\nphase", "\ncoh"]
    headings += ["humans\ngain", "\nSD", "\nphase"] if group else []
    table = _table(f"{angle.capitalize()} ({describe(bodies[0], name)})", headings)
    frequencies_hz = measured[0].angles[angle].response.frequencies_hz
    for band, label in enumerate(distinct_labels(frequencies_hz, 2)):
        cells = [cell for body in measured for cell in _cells(body.angles[angle], band)]
        table.add_row(label, *cells, *_human_cells(group, band))
    return table


def _cells(result: MeanAngleResult, band: int) -> Iterator[str]:
    response = result.response
    yield f"{response.gain[band]:.2f}"
    responds = response.gain[band] >= GAIN_MIN
    yield f"{response.phase_deg[band]:.0f}°" if responds else NO_VALUE
    yield f"{response.coherence[band]:.2f}" if responds else NO_VALUE


def _human_cells(group: HumanGroup | None, band: int) -> Iterator[str]:
    if group:
        yield f"{group.gain[band]:.2f}"
        yield f"{group.gain_deviation[band]:.2f}"
        yield f"{group.phase_deg[band]:.0f}°"


def _sway_cells(mean: PostureMean, name: str, *, falls: bool) -> Iterator[str]:
    body, trunk = mean.angles.get(BODY_SWAY), mean.angles.get(TRUNK)
    yield f"{name}, {mean.body}"
    for value in (
        body and body.sway.rms_deg,
        trunk and trunk.sway.rms_deg,
        body and body.sway.peak_to_peak_gain,
        body and body.sway.power,
        mean.path_mm_s,
        mean.score,
    ):
        yield NO_VALUE if value is None else f"{value:.2f}{_mark(mean)}"
    if falls:
        yield rate_text(fall_rate(mean.fell, mean.runs - mean.failed))
    yield f"{mean.fell}/{mean.runs}" + (f"\n{mean.failed} failed" if mean.failed else "")


def _mark(mean: PostureMean) -> str:
    """Return the mark of means that cover only some of the runs."""
    return LEFT_OUT if mean.angles and (mean.fell or mean.failed) else ""


def _table(title: str, headings: Sequence[str]) -> Table:
    table = titled_table(title)
    for heading in headings:
        table.add_column(heading, justify="right" if heading else "left", no_wrap=True)
    return table
