"""The cost of the evidence that a motion settles: follow-ups by length, and the README's test."""

import re
from collections import Counter
from functools import cache, partial
from pathlib import Path

from decmesh.acceptance.runs import OwnRun
from decmesh.scenario.load import load
from decmesh.scenario.reading import EMULATED, available, read_scenario
from decmesh.scenario.specification import allowed_in
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.rules.durations import DOUBLINGS, FOLLOW_UP_S
from protocol.process.exit_codes import ExitCode
from tests.bench.commands import Checkout, checkouts_of
from tests.bench.registry import BASELINE, Contender, Figures, Group, Ratio, Settings

README, TEST = Path(__file__).parents[2] / "README.md", "test robot.toml"
UNDECIDED = "whose follow-up did not decide"
STAGES_S = [FOLLOW_UP_S * 2**doublings for doublings in range(DOUBLINGS + 1)]


def group(settings: Settings) -> Group:
    """Return the README's test, its ratio to the baseline, and the counts of the follow-ups."""
    checkouts = checkouts_of(settings).items()
    contenders = [Contender(TEST + label, partial(_readme_test, each)) for label, each in checkouts]
    contenders += [
        Contender(f"shipped scenarios {label}", partial(_count, label, settings.whole_batches))
        for label in (*map(_label, (0.0, *STAGES_S)), UNDECIDED)
    ]
    ratio = Ratio("of baseline's CPU time", TEST, TEST + BASELINE, "cpu_s")
    return Group("extensions", "Follow-ups until the motion settles", contenders, [ratio])


def _readme_test(checkout: Checkout) -> Figures:
    """Time the README's example, whose claim fails. A first run fills the caches."""
    if not (file := checkout.folder / "robot.toml").exists():
        (text,) = re.findall(r"`robot\.toml`:\s+```toml\n(.*?)```", README.read_text(), re.DOTALL)
        file.write_text(text)
        checkout.timed(TEST, ExitCode.VIOLATED)
    return {"cpu_s": checkout.timed(TEST, ExitCode.VIOLATED)["cpu_s"]}


def _count(label: str, with_chips: bool) -> Figures:
    return {"scenarios": _follow_ups(with_chips)[label]}


@cache
def _follow_ups(with_chips: bool) -> Counter[str]:
    """Test the own run of each shipped scenario. That is deterministic, so once is enough."""
    counts: Counter[str] = Counter()
    for name in available(emulated=True):
        if name in EMULATED and not with_chips:
            continue
        run = OwnRun(load(name), allowed_in(read_scenario(name).tree), 0).evaluate()
        if run.error is not None:
            raise RuntimeError(f"{name}: {run.error}")
        found = run.follow_up or FollowUp(0.0)
        counts[_label(found.simulated_s)] += 1
        counts[UNDECIDED] += bool(found.obstacle or found.open_sway)
    return counts


def _label(followed_s: float) -> str:
    """Name the stage in which a follow-up ended."""
    if not followed_s:
        return "without a follow-up"
    return f"followed for up to {next(end_s for end_s in STAGES_S if followed_s <= end_s):g} s"
