"""The terminal output of an exact measurement: a block for each search, and then its scope."""

from collections.abc import Iterator, Sequence
from math import floor, log10
from pathlib import Path
from textwrap import wrap

from rich.table import Table

from decmesh.progress import PlainConsole
from decmesh.studies.consensus.exact.counterexample import Counterexample
from decmesh.studies.consensus.exact.examples import (
    board_names,
    line_of_three,
    needs_tie,
    pattern_lines,
    smallest_example,
    winners,
)
from decmesh.studies.consensus.exact.results import ExactResult, Example, Outcome, Scope, Series
from decmesh.studies.consensus.exact.rows import NEVER, ExactRow, period_s, rows_of
from decmesh.studies.consensus.exact.series_text import series_lines
from decmesh.studies.labels import loss_label
from decmesh.studies.tables import titled_table
from protocol.process.shell import quote_path

COLUMNS = 80
NO_BREAK = "\N{NO-BREAK SPACE}"
PLAIN_FROM = 0.01
"""Smaller probabilities are written with an exponent."""
PLAIN_COUNT_MAX, PLAIN_TIME_MAX = 10**12, 10**4
YEAR_S = 365.25 * 86_400
TIME_UNITS_S = {"years": YEAR_S, "days": 86_400.0, "h": 3600.0, "min": 60.0}


def exact_report(
    results: Sequence[ExactResult], scenarios: Sequence[Counterexample], folder: Path
) -> Iterator[Table | str]:
    """Yield the tables and lines. `folder` is the place of the scenarios."""
    for result in results:
        yield _table(result)
        extent = _extent(result), *_later_elections(result.scope), *_sample(result)
        yield _wrapped(" ".join(extent), hanging="  ")
        for outcome in result.outcomes:
            own = [
                each for each in scenarios if (each.case, each.outcome) == (result.case, outcome)
            ]
            by_kind = {type(each.example): each for each in own}
            yield from _pattern(result, outcome, by_kind.get(Example))
            yield from _series(result, outcome, by_kind.get(Series))
        yield ""
    yield from (_wrapped(note, hanging="  ") for note in _scope(results))
    if written := [scenario for scenario in scenarios if scenario.text]:
        path = quote_path(folder / written[0].name)
        yield "\nTo reproduce a failure on the robot, and to draw it:"
        yield f"  decmesh test {path}\n  decmesh run {path} --twin --report"
    yield ""


def _table(result: ExactResult) -> Table:
    case, rows = result.case, list(rows_of(result))
    losses = list(dict.fromkeys(row.loss for row in rows))
    title = f"{case.network}, {case.boards} boards, {rows[0].protocol}, R = {case.rounds}"
    table = titled_table(title)
    table.add_column("outcome", no_wrap=True)
    between = "mean time\nbetween\nfailures"
    for heading in ("fewest\nlost frames", "loss", "per\nelection", "worst\norder", between):
        table.add_column(heading, justify="right", no_wrap=True)
    for outcome, found in result.outcomes.items():
        first, *others = [row for row in rows if row.outcome == outcome]
        if result.scope.is_complete and found.distinct.example is None:
            loss = "any" if len(losses) > 1 else loss_label(first.loss)
            table.add_row(outcome.value, _absence(first), loss, "0", "0", "-")
        else:
            table.add_row(outcome.value, str(first.fewest_lost), *_risk_cells(first))
            for row in others:
                table.add_row("", "", *_risk_cells(row))
        if needs_tie(found):
            table.add_row("  with a tie", str(first.fewest_lost_if_tied), "", "-", "-", "-")
        if found.later and found.later == smallest_example(found):
            table.add_row("  later on", str(len(found.later.lost)), "", "-", "-", "-")
        if found.sampled:
            table.add_row("  with others", str(len(found.sampled.lost)), "", "-", "-", "-")
        if series := result.series(outcome):
            lost = sum(len(each.lost) for each in series.elections)
            cell = str(lost) if series.only_loses_frames else "see below"
            table.add_row("  in a series", cell, "", "-", "-", "-")
    if PlainConsole(width=2 * COLUMNS).measure(table).maximum > COLUMNS:
        table.columns[-1].width, table.columns[-1].no_wrap = len("≥ 1.0e100"), False
    return table


def _absence(row: ExactRow) -> str:
    """State when an outcome does not occur. A bare `never` must not stand beside a failure."""
    if row.fewest_lost == NEVER and row.pattern:
        return "not without\na tie"
    if row.fewest_lost == NEVER and row.rule_fails:
        return "rule fails\nin a series"
    if row.fewest_lost == NEVER and row.series_pattern:
        return "not by\nloss alone"
    return str(row.fewest_lost).replace(" first", "\nfirst").replace(" urg", "\nurg")


def _risk_cells(row: ExactRow) -> tuple[str, ...]:
    mean = _interval(row.probability_min, row.probability)
    between = "-" if row.mtbf_s is None else _time(row.mtbf_s)
    if row.mtbf_s is not None and _shows_bounds(row.probability_min, row.probability):
        between = f"≥ {between}"
    return loss_label(row.loss), mean, _interval(row.worst_order_min, row.worst_order), between


def _shows_bounds(low: float, high: float) -> bool:
    """Return whether two bounds differ in the digits that are printed."""
    return _probability(low) != _probability(high)


def _interval(low: float, high: float) -> str:
    """Format bounds as one number if that shows no difference, and else on a line each."""
    lower, upper = _probability(low), _probability(high)
    if not _shows_bounds(low, high):
        return upper
    return f"≥ {lower}\n≤ {upper}" if low else f"≤ {upper}"


def _probability(value: float) -> str:
    if value in (0.0, 1.0):
        return f"{value:.0f}"
    return f"{value:#.3g}" if value >= PLAIN_FROM else _with_exponent(value, 2)


def _with_exponent(value: float, decimals: int) -> str:
    mantissa, exponent = f"{value:.{decimals}e}".split("e")
    return f"{mantissa}e{int(exponent)}"


def _time(time_s: float) -> str:
    """Format a time with two digits, in the largest unit of which it has at least two."""
    units = ((unit, time_s / size) for unit, size in TIME_UNITS_S.items() if time_s >= 2 * size)
    unit, value = next(units, ("s", time_s))
    rounded = float(f"{value:.2g}")
    return (
        f"{rounded:,g} {unit}" if rounded < PLAIN_TIME_MAX else f"{_with_exponent(value, 1)} {unit}"
    )


def _count(number: int) -> str:
    """Format a count, which can be too large for a float."""
    if number < PLAIN_COUNT_MAX:
        return f"{number:,}"
    exponent = floor(log10(number))
    return f"{number / 10**exponent:.1f}e{exponent}"


def _extent(result: ExactResult) -> str:
    """State which patterns were tried."""
    scope = result.scope
    frames = f"{'up to ' * scope.frames_vary}{scope.frames:,} frames"
    patterns = "" if scope.frames_vary else f" {_count(scope.patterns // scope.orders)}"
    orders = f"for each of {scope.orders} orders of urgency and with all urgencies equal"
    if scope.is_complete:
        return f"All{patterns} patterns of {frames} were tried, {orders}."
    return (
        f"This search is limited, because the case is too large for a complete one. Only the"
        f"{patterns} patterns that lose up to {scope.lost_max} of {frames} were tried, {orders}."
        " The upper bounds count every other pattern as a failure."
    )


def _later_elections(scope: Scope) -> Iterator[str]:
    if scope.reads_enabled:
        yield (
            "The rule reads now.enabled, so they were also tried after every possible result."
            " The probabilities are those of the first election."
        )
    if scope.drifts:
        yield (
            "The rule keeps state or reads the time, so later elections can have other winners."
            " Omit --exact to measure how often those fail."
        )


def _sample(result: ExactResult) -> Iterator[str]:
    if result.sample and result.sample.failure is None:
        yield (
            f"A sample of {result.sample.elections:,} elections in series, with lasting cuts, late"
            " frames and restarts, had none with several winners."
        )
    if result.sample and result.sample.error:
        yield "The rule failed in at least one series, whose rest is not checked."


def _series(
    result: ExactResult, outcome: Outcome, scenario: Counterexample | None
) -> Iterator[str]:
    if series := result.series(outcome):
        yield f"\nSampled series with {outcome}:"
        lines = [*map(_joined_items, series_lines(result.case, series)), *_scenario(scenario)]
        yield from (_wrapped(line, indent="  ") for line in lines)


def _scenario(scenario: Counterexample | None) -> Iterator[str]:
    if scenario is not None and scenario.obstacle:
        yield f"no scenario is written, because {scenario.obstacle}"
    elif scenario is not None:
        yield f"scenario: {scenario.name}"
        if (names := board_names(scenario.case)) != list(scenario.joints):
            pairs = zip(names, scenario.joints, strict=True)
            yield _joined_items("its joints: " + ", ".join(f"{a} = {b}" for a, b in pairs))


def _pattern(
    result: ExactResult, outcome: Outcome, scenario: Counterexample | None
) -> Iterator[str]:
    found = result.outcomes[outcome]
    example = scenario.example if scenario else smallest_example(found) or found.sampled
    if not isinstance(example, Example):
        return
    case, names = result.case, board_names(result.case)
    yield f"\n{'Sampled' if found.sampled else 'Smallest'} pattern with {outcome}:"
    lines = [_joined_items(line) for line in pattern_lines(case, example)]
    lines += ["no frame is lost"] * (not example.lost)
    lines.append(f"enabled: {', '.join(names[n] for n in winners(case, example)) or 'no board'}")
    lines += _scenario(scenario)
    yield from (_wrapped(line, indent="  ") for line in lines)


def _scope(results: Sequence[ExactResult]) -> Iterator[str]:
    """Yield at most four notes on what the results assume and cover."""
    periods = sorted({period_s(result.case) for result in results})
    period = f"{1e3 * periods[0]:g} ms" + ", or R + 1 ticks if that is longer" * (len(periods) > 1)
    yield (
        "per election: all orders of urgency are equally likely. The mean time between failures"
        f" is for an election period of {period}."
    )
    if (burst_ms := next(rows_of(results[0])).burst_ms) is None:
        yield "Losses are independent. Bursts can be far worse; try --burst 30ms."
    else:
        yield f"Each direction of each link loses frames in bursts of {burst_ms:g} ms on average."
    values = max((result.scope.urgencies for result in results), key=len)
    has_scenarios = all(line_of_three(result.case) for result in results)
    yield (
        f"The search covers the first election, with urgencies from {values[0]:g} to"
        f" {values[-1]:g}. The boards share a clock, frames arrive on time or are lost, and no"
        " board restarts."
        + " Scenarios are written only for a line of three boards."
        * (not has_scenarios)
    )
    if any(result.case.variant.protocol.source for result in results):
        yield (
            "It holds for other values and later elections if a rule is deterministic, only"
            " compares urgencies and keeps nothing between elections. Other values, lasting cuts,"
            " late frames and restarts are only sampled, so a failure with them can remain hidden."
            " State in files, clocks or libraries is detected only if it changes a replayed vote."
        )


def _joined_items(line: str) -> str:
    """Let a list wrap only after its commas."""
    return ", ".join(item.replace(" ", NO_BREAK) for item in line.split(", "))


def _wrapped(text: str, indent: str = "", hanging: str = "") -> str:
    lines = wrap(text, COLUMNS, initial_indent=indent, subsequent_indent=hanging or 2 * indent)
    return "\n".join(lines).replace(NO_BREAK, " ")
