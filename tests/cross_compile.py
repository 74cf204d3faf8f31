"""Compile and link the host's C sources for other platforms: `make cross-compile`.

Zig brings each platform's C headers. Python's headers are those of this machine, which suffices
for a 64-bit target. Nothing is run.
"""

import os
import subprocess
import sys
import sysconfig
import tomllib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from tempfile import TemporaryDirectory

ROOT = Path(__file__).parents[1]
TARGETS = {
    "aarch64-macos": ["-undefined", "dynamic_lookup"],
    "aarch64-linux-gnu": [],
}
"""Each target, with the flags that leave Python's symbols to the interpreter."""


def builds(headers):
    """Yield the target, name and compiler arguments of each binary."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    board = [
        file
        for file in sorted(ROOT.glob("module_agent/c/*.c"))
        if not file.name.startswith(("python", "hal_zenoh"))
    ]
    runner = sorted(ROOT.glob("module_agent/c/step/runner*.c"))
    for target, link_flags in TARGETS.items():
        for extension in project["tool"]["setuptools"]["ext-modules"]:
            # Zig's linker for macOS has no link-time optimisation.
            flags = [flag for flag in extension["extra-compile-args"] if flag != "-flto"]
            flags += ["-shared", "-fPIC", f"-I{headers}", *link_flags]
            yield target, extension["name"], [*flags, *extension["sources"]]
        yield target, "runner", ["-std=gnu11", "-O2", *runner]
        yield target, "board", ["-std=c11", "-O2", *board]


def link_python_headers(folder):
    """Link Python's headers into `folder`, with this machine's configuration for every target."""
    include = Path(sysconfig.get_path("include"))
    headers = {file.name: file for file in include.iterdir()}
    # Debian's pyconfig.h only selects this file by the compiler's target.
    own = include.parent / (sysconfig.get_config_var("MULTIARCH") or "") / include.name
    if (own / "pyconfig.h").exists():
        headers["pyconfig.h"] = own / "pyconfig.h"
    for name, file in headers.items():
        (folder / name).symlink_to(file)


def compiles(folder, target, name, arguments):
    command = [sys.executable, "-m", "ziglang", "cc", "-target", target, "-g0", *arguments]
    result = subprocess.run([*command, "-o", folder / f"{name}-{target}"], cwd=ROOT, check=False)
    print(f"{'FAILED' if result.returncode else 'compiled'}: {name} for {target}", flush=True)
    return result.returncode == 0


def main():
    with TemporaryDirectory() as name, ThreadPoolExecutor(os.cpu_count()) as pool:
        folder = Path(name)
        link_python_headers(folder)
        results = [pool.submit(compiles, folder, *build) for build in builds(folder)]
        return 0 if all(result.result() for result in results) else 1


if __name__ == "__main__":
    sys.exit(main())
