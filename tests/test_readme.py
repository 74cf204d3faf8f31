"""The README links the manual, and the architecture page lists every folder."""

import re
from pathlib import Path

from tests.docs.documents import CHAPTERS, ROOT, section, text_of

README = ROOT / "README.md"
PACKAGES = ("protocol", "module_agent", "plant_server", "deploy", "deploy/decmesh")


def test_the_readme_links_an_index_that_lists_every_page_once() -> None:
    assert "](deploy/docs/README.md)" in text_of(README)
    listed = re.findall(r"\]\(([\w-]+\.md)\) \|", text_of(CHAPTERS / "README.md"))
    assert sorted([*listed, "README.md"]) == sorted(path.name for path in CHAPTERS.glob("*.md"))


def test_the_architecture_page_lists_every_folder() -> None:
    tree = section(CHAPTERS / "reference/architecture.md", "Source layout")
    shown = re.findall(r"(?:^| )([a-z_]+)/ ", tree, re.MULTILINE)
    folders = [
        name for package in PACKAGES for name in (Path(package).name, *subfolders(ROOT / package))
    ]
    assert set(folders) <= set(shown)


def subfolders(package: Path) -> list[str]:
    return [path.name for path in package.iterdir() if path.is_dir() and path.name[0] != "_"]


def test_the_table_of_the_paper_names_existing_code() -> None:
    table = section(CHAPTERS / "reference/architecture.md", "The paper in the code")
    rows = re.findall(r"\]\(([\w./]+\.py)\) \| `([\w.]+)` \|", table)
    assert len(rows) == table.count("\n| ") - table.count("\n|---")
    assert "architecture.md#the-paper-in-the-code" in text_of(README)
    for file, code in rows:
        source = text_of(CHAPTERS / file)
        for name in code.split("."):
            assert re.search(rf"^ *(class |def )?{name}[(:]", source, re.MULTILINE), code
