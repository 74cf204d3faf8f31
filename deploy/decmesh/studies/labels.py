"""Labels of settings. Unlike results, settings keep the digits that distinguish them."""

from collections.abc import Iterable
from pathlib import Path


def loss_label(loss: float) -> str:
    """Format a share as a percentage, or as itself if that would need an exponent.

    Only floating-point noise is rounded.
    """
    percentage = f"{100.0 * loss:.15g}%"
    return f"{loss:.15g}" if "e" in percentage else percentage


def distinct_labels(values: Iterable[float], decimals: int) -> list[str]:
    """Format values with at least `decimals`, and with more until they and zero all differ."""
    listed = list(values)
    distinct = {0.0, *listed}
    while len({f"{value:.{decimals}f}" for value in distinct}) < len(distinct):
        decimals += 1
    return [f"{value:.{decimals}f}" for value in listed]


def scenario_labels(scenarios: Iterable[str]) -> dict[str, str]:
    """Name each scenario by its stem, with its folder or a number where stems repeat."""
    paths = {scenario: Path(scenario) for scenario in scenarios}
    stems = [path.stem for path in paths.values()]
    labels = [
        f"{path.parent.name}-{path.stem}"
        if path.parent.name and stems.count(path.stem) > 1
        else path.stem
        for path in paths.values()
    ]
    if len(set(labels)) < len(labels):
        labels = [f"{label}-{number}" for number, label in enumerate(labels, 1)]
    return dict(zip(paths, labels, strict=True))
