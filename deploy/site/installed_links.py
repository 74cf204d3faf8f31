"""A step of the wheel's build that turns links to files outside the wheel into plain text.

The Markdown pages link by paths in the repository. A wheel has no tests, and installs the README
and the changelog at a distance from the manual that depends on the environment.
"""

import os
import re
from pathlib import Path

from setuptools.command.install import install

CODE_OR_LINK = re.compile(
    r"^ *```.*?^ *```|`[^`]*`|!?\[(?P<label>(?:`[^`]*`|[^][`])*)\]\((?P<target>[^)\s:]+)\)",
    re.MULTILINE | re.DOTALL,
)
"""Code is matched too, so that brackets in it are not taken for a link. URLs do not match."""


def remove_dead_links(page: Path, root: Path) -> None:
    """Replace each dead link of a page by its label and its target's path from `root`."""

    def replacement(match: re.Match[str]) -> str:
        target = match["target"]
        if target is None or (page.parent / target.partition("#")[0]).exists():
            return match[0]
        return f"{match['label']} (`{os.path.relpath(page.parent / target, root)}`)"

    text = page.read_text(encoding="utf-8")
    page.write_text(CODE_OR_LINK.sub(replacement, text), encoding="utf-8")


class Install(install):  # type: ignore[misc]
    """The setuptools command that copies all files into the wheel's staging folder."""

    def run(self) -> None:
        """Copy the files, then edit the copies of the Markdown pages."""
        super().run()
        packages = Path(self.install_lib)
        for page in map(Path, self.get_outputs()):
            if page.suffix == ".md":
                # Data files come from the root of the repository.
                is_data = page.is_relative_to(self.install_data)
                remove_dead_links(page, page.parent if is_data else packages)
