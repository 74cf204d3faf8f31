"""Each name that the manual gives for a Python law or rule exists on the object that it gets."""

import re
from functools import reduce

import pytest

import decmesh
from tests.docs.documents import CHAPTERS, FENCE, blocks, section, text_of

pytestmark = pytest.mark.slow

GUIDE, REFERENCE = CHAPTERS / "your-code.md", CHAPTERS / "reference/custom-code.md"
FIELD_SECTIONS = "Parameters", "Servo", "States", "Gains", "Election rule"
PATH = r"(?<![\w./-])[A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*"
FILE_SUFFIXES = "c", "h", "js", "log", "json", "jsonl", "mcap", "py", "py.bak", "toml"
OTHER_OWNERS = {
    *("election", "hip", "rig", "run"),  # Scenario keys and measures.
    *("knobs", "numpy", "old", "os"),  # Modules.
    *("Hip", "self"),  # The classes of the examples.
}
NO_ATTRIBUTES = {
    "K",
    "x",
    "False",
    "True",
    "None",
    "DECMESH_RUNNING",
    "params",
    "torque_nm",
    "vote",
}


@pytest.fixture(scope="module")
def owners():
    """Return the objects of a run, by the names that the manual uses for them."""
    given = {}

    class Code:
        def __init__(self, config):
            given["config"] = config

        def torque_nm(self, seen):
            given["seen"] = seen
            return 0.0

        def vote(self, now):
            given.update({"now": now} if now.messages else {})
            return decmesh.Vote(decmesh.Candidate(0.0, 0), enabled=False)

    decmesh.run("paper", set={"run.duration_s": 0.01, "controller": Code, "election": Code})
    seen, (message, *_) = given["seen"], given["now"].messages
    return (
        {name: getattr(decmesh, name) for name in decmesh.__all__}
        | given
        | {
            "decmesh": decmesh,
            "load": seen.body.supported,
            "gains": seen.gains,
            "message": message,
            "best": message.best,
        }
    )


def exists(owner, path):
    try:
        reduce(getattr, path.split("."), owner)
    except AttributeError:
        return False
    return True


def inline_code(text):
    return re.findall(r"`([^`\n]+)`", FENCE.sub("", text))


def tables(text):
    """Yield each table as rows of cells, without the line below its header."""
    for table in re.findall(r"(?:^\|.*\n)+", text, re.MULTILINE):
        header, _line, *rows = (row.strip("|").split("|") for row in table.splitlines())
        yield header, rows


@pytest.mark.parametrize("page", [GUIDE, REFERENCE], ids=lambda page: page.stem)
def test_each_dotted_name_exists(owners, page):
    python = (each.text for each in blocks(page) if each.kind == "python")
    code = "\n".join([*python, *inline_code(text_of(page))])
    code = re.sub(r"self\.(own|request\.candidate)\.", "best.", code)  # They are candidates too.
    paths = {each for each in re.findall(PATH, code) if "." in each}
    assert {"State.RUNNING", "config.gains.torque_limit_nm"} <= {
        each.removeprefix("decmesh.") for each in paths
    }
    wrong = [
        f"{owner}.{path}"
        for owner, path in (each.split(".", 1) for each in paths)
        if path not in FILE_SUFFIXES
        and owner not in OTHER_OWNERS
        and not (owner in owners and exists(owners[owner], path))
        and not (owner == "body" and exists(owners["seen"].body, path))
    ]
    assert not wrong


def test_each_table_lists_fields_of_its_own_object(owners):
    listed = {}
    for header, rows in tables(text_of(REFERENCE)):
        if owner := re.fullmatch(r" Field of `(seen|now|Vote)` ", header[0]):
            listed[owner[1]] = [name for row in rows for name in inline_code(row[0])]
    ((_, rows),) = tables(section(REFERENCE, "Gains"))
    listed |= {source.strip(" `"): inline_code(gains) for source, gains, *_ in rows}
    assert listed.keys() == {"seen", "now", "Vote", "seen.gains", "config.gains"}
    paths = (f"{owner}.{name}".split(".", 1) for owner, names in listed.items() for name in names)
    assert not [(owner, path) for owner, path in paths if not exists(owners[owner], path)]


@pytest.mark.parametrize("title", FIELD_SECTIONS)
def test_each_other_name_is_an_attribute_of_an_input_or_a_vote(owners, title):
    seen = owners["seen"]
    inputs = [owners[name] for name in ("seen", "now", "message", "best", "load", "gains")]
    inputs += seen.controlled, seen.observation, seen.observation.neighbours[0]
    inputs += owners["config"].gains, decmesh.State, decmesh.Vote
    spans = inline_code(section(REFERENCE, title))
    code = " ".join(each for each in spans if not each.startswith(("--", "measure ")))
    names = {name for name in re.findall(PATH, re.sub(r'".*?"', "", code)) if "." not in name}
    unknown = names - owners.keys() - NO_ATTRIBUTES
    assert not [name for name in unknown if not any(hasattr(each, name) for each in inputs)]
