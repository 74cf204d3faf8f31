"""On macOS, all work is done without a fork. The tests select that platform on any system."""

import json
import subprocess
import sys

import pytest

pytestmark = pytest.mark.processes

SCRIPT = """
import json, os, sys
from decmesh.isolation.forks import call_isolated, map_in_forks, prefetch_in_fork, run_when_idle
from decmesh.isolation.workers import LocalPool

forks = []
os.register_at_fork(before=lambda: forks.append(1))
sys.platform = sys.argv[1]

results = [map_in_forks(abs, 3, 2), call_isolated(lambda: 7, 600.0)]
with prefetch_in_fork(lambda: iter(range(3)), 2) as items:
    results.append(list(items))
with run_when_idle(lambda: [iter(()), iter(())], 2) as take:
    results.append(take())
with LocalPool(abs, may_fork=bool) as pool:
    results.append(pool.run_tasks([-5], str))
print(json.dumps([bool(forks), results]))
"""


@pytest.mark.parametrize("platform", sorted({"darwin", sys.platform}))
def test_only_linux_forks_and_the_results_are_the_same(platform):
    """A process that has no forks cannot leave forks of them behind either."""
    command = [sys.executable, "-c", SCRIPT, platform]
    process = subprocess.run(command, capture_output=True, check=True, timeout=120)
    has_forked, results = json.loads(process.stdout)
    assert has_forked == (platform == "linux")
    assert results == [[0, 1, 2], 7, [0, 1, 2], [], [[5], True]]
    assert not process.stderr
