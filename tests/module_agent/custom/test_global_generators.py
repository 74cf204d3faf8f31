"""Each board draws from `random` and `numpy.random` what a process of its own would draw."""
# ruff: noqa: NPY002 - the global generator is under test

import operator
import random
import subprocess
import sys
from functools import partial
from types import ModuleType

import numpy as np
import pytest

import decmesh
from module_agent.custom.board_modules import BoardModules, call_boards
from module_agent.firmware.controller import FaultError
from tests.commands import decmesh as command
from tests.module_agent.custom.test_board_modules import boot, write

LATER = "(seen == 0 and {}.seed(SEED)) or {}"
LAWS = {
    "module": ("import random\nrandom.seed(SEED)", "random.gauss()"),
    "names": ("from random import gauss, seed\nseed(SEED)", "gauss()"),
    "later": ("import random", LATER.format("random", "random.gauss()")),
    "helper": ("import random\nlazy import noise", LATER.format("random", "noise.gauss()")),
    "numpy": ("import numpy as np\nnp.random.seed(SEED)", "np.random.normal()"),
    "numpy names": ("from numpy.random import *\nseed(SEED)", "normal()"),
    "numpy later": ("import numpy as np", LATER.format("np.random", "np.random.randn()")),
    "numpy in a library": (
        "import numpy as np\nnp.random.seed(SEED)",
        "np.random.mtrand._rand.normal()",
    ),
}


def callers_states():
    state = np.random.get_state()
    return random.getstate(), state[1].tobytes(), state[2:], type(random), type(np.random)


@pytest.mark.parametrize("call", [operator.call, call_boards])
def test_each_board_draws_its_own_sequence(tmp_path, call):
    random.gauss(), np.random.normal()  # Each keeps the second value of its pair.
    before, boards, expected = callers_states(), [], []
    for seed, (name, (header, result)) in enumerate([*LAWS.items()] * 2):
        (folder := tmp_path / str(seed)).mkdir()
        write(folder, {"noise.py": "from random import gauss"})
        boards.append(boot(folder, f"SEED = {seed}\n{header}", result))
        is_numpy = name.startswith("numpy")
        expected.append(
            np.random.RandomState(seed).normal if is_numpy else random.Random(seed).gauss
        )
    order = [*range(len(boards)), *random.Random(1).choices(range(len(boards)), k=100)]
    draws = call(lambda: [boards[n].torque_nm(order[:at].count(n)) for at, n in enumerate(order)])
    assert draws == [expected[n]() for n in order]
    assert callers_states() == before


@pytest.mark.parametrize("draw", ["random.random()", "np.random.rand()"])
def test_a_board_does_not_inherit_or_advance_the_callers_state(tmp_path, draw):
    before = callers_states()
    boards = [boot(tmp_path, "import random, numpy as np", draw) for _ in range(2)]
    assert len({board.torque_nm(None) for board in boards}) == 2
    assert callers_states() == before


def test_the_caller_gets_its_states_back_after_an_interruption(tmp_path):
    header = "import random, numpy as np\ndef stop():\n    raise KeyboardInterrupt"
    board, before = (
        boot(tmp_path, header, "random.seed(1) or np.random.seed(1) or stop()"),
        callers_states(),
    )
    with pytest.raises(KeyboardInterrupt):
        call_boards(partial(board.torque_nm, None))
    assert callers_states() == before
    assert type(random) is ModuleType


def test_a_generator_of_the_laws_own_needs_no_exchange():
    board = BoardModules()
    board.call(lambda: (random.Random(1).gauss(), np.random.default_rng(1).normal()))
    assert board.generator_states == {}


def test_a_misspelled_function_names_only_the_users_file(tmp_path):
    with pytest.raises(FaultError) as caught:
        boot(tmp_path, "import random", "random.gaus()").torque_nm(None)
    assert len(caught.value.summary.splitlines()) == 2


FIRST_IMPORT = """
import sys
from module_agent.custom.board_modules import BoardModules
first, second = BoardModules(), BoardModules()
first.call(abs, 1)
assert "numpy" not in sys.modules
def start():
    from numpy.random import rand, seed
    seed(1)
    return rand
draws = [board.call(start) for board in (first, second)]
assert first.call(draws[0]) == second.call(draws[1]) != draws[0]()
"""


@pytest.mark.slow
def test_only_a_law_imports_numpy():
    subprocess.run([sys.executable, "-c", FIRST_IMPORT], check=True)


SEEDED = """
import random, numpy as np
from random import gauss
from decmesh import Vote
random.seed(5)
class Servo:
    def __init__(self, config): np.random.seed(config.index)
    def torque_nm(self, seen): return gauss() + np.random.normal()
class Rule:
    def __init__(self, config): self.board = config.index
    def vote(self, now): return Vote((random.random(), self.board), np.random.rand() < 0.5)
"""


@pytest.mark.slow
@pytest.mark.processes
def test_processes_in_process_runs_and_replay_agree_across_a_replug(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(tmp_path, {"seeded.py": SEEDED})
    replug = {"at_s": 0.02, "do": "unplug", "joint": "hip", "duration_s": 0.02}
    keys = {"controller": "seeded:Servo", "election": "seeded:Rule", "event": [replug]}
    keys["run.duration_s"] = 0.1
    runs = [decmesh.run("paper", set=keys, processes=p, follow_up=False) for p in (False, True)]
    assert len({run.summary["state_sha256"] for run in runs}) == 1
    runs[1].save("run")
    assert command("replay", "run", "--controllers", ".", cwd=tmp_path).returncode == 0
