"""A step of the wheel's build that compiles the changed C extensions in parallel.

Setuptools compares the file times and runs the jobs. This module sets the options for that which
`pyproject.toml` cannot express.

Every build imports it first, so it also rejects an old Python, and must keep to the syntax of one.
pip would report only a missing dependency or `requires-python`, without a fix.
"""

import os
import shutil
import sys
from copy import copy, deepcopy
from pathlib import Path

from setuptools import Extension
from setuptools.command.build_ext import build_ext

if sys.version_info < (3, 15):  # noqa: UP036 - see above
    sys.exit(
        f"decmesh needs Python 3.15 or newer, but this is {sys.version.split()[0]}; run"
        " 'uv venv --seed --python 3.15 FOLDER', and install with FOLDER/bin/pip"
    )


def adjacent_headers(sources: list[str]) -> list[str]:
    """Return the headers in the folders of `sources`. All others must be listed in `depends`."""
    folders = {Path(source).parent for source in sources}
    return sorted(str(header) for folder in folders for header in folder.glob("*.h"))


class BuildExtensions(build_ext):  # type: ignore[misc]
    """The setuptools command that compiles the extensions."""

    parallel: int | None

    def run(self) -> None:
        """Build on all cores, starting with the largest extension."""
        self.parallel = self.parallel or os.cpu_count()
        self.extensions.sort(key=lambda extension: -len(extension.sources))
        if self.editable_mode:
            # The default folders are temporary, so every build would compile everything.
            folder = Path("build", f"editable.{self.plat_name}-{sys.implementation.cache_tag}")
            self.build_lib, self.build_temp = str(folder / "lib"), str(folder / "temp")
        # Setuptools copies each successful build into the source tree, and ignores the others.
        for binary in self.get_output_mapping().values():
            Path(binary).unlink(missing_ok=True)
        super().run()

    def build_extension(self, extension: Extension) -> None:
        """Build an extension if its sources, headers or flags have changed."""
        # Extensions compile the same file with different macros, so each has its own folder.
        command, extension = copy(self), deepcopy(extension)
        command.build_temp = str(Path(self.build_temp, extension.name))
        if not self.debug and "CFLAGS" not in os.environ:
            # Python's default flags contain -g, which takes a sixth of the time.
            extension.extra_compile_args.insert(0, "-g0")
            extension.extra_link_args.insert(0, "-g0")
        extension.depends += adjacent_headers(extension.sources)

        tools = [getattr(self.compiler, name, None) for name in ("compiler_so", "linker_so")]
        flags = ascii([sys.version, self.debug, tools, vars(extension)])
        stamp = Path(command.build_temp, "flags")
        binary = Path(self.get_ext_fullpath(extension.name))
        if not stamp.exists() or stamp.read_text(encoding="ascii") != flags:
            binary.unlink(missing_ok=True)
        # Only a finished build has a stamp, because a killed linker can leave a partial file.
        stamp.unlink(missing_ok=True)
        marker = self._failure_marker(extension)
        marker.unlink(missing_ok=True)
        try:
            build_ext.build_extension(command, extension)
        except Exception:
            # The extension is optional, so setuptools would install the outdated binary.
            binary.unlink(missing_ok=True)
            if shutil.which(self.compiler.compiler_so[0]):
                marker.parent.mkdir(parents=True, exist_ok=True)
                marker.touch()
            raise
        stamp.write_text(flags, encoding="ascii")

    def _failure_marker(self, extension: Extension) -> Path:
        """Return the file that shows `decmesh doctor` that a compiler was found, but failed."""
        root = "." if self.editable_mode else self.build_lib
        return Path(root, *extension.name.split(".")).with_suffix(".failed")
