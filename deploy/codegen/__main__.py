"""List generated documents and files that are out of date, or regenerate them."""

import argparse
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path

from deploy.codegen.files import files
from deploy.codegen.regions import ROOT, documents, regenerate


def main() -> int:
    """Check or rewrite every generated file. Return 1 if any remains out of date."""
    parser = argparse.ArgumentParser(prog="python -m deploy.codegen", description=__doc__)
    parser.add_argument("--write", action="store_true", help="Regenerate outdated files.")
    write: bool = parser.parse_args().write
    stale = 0
    generators: dict[Path, Callable[[], str]] = {
        path: partial(regenerate, path.read_text(encoding="utf-8")) for path in documents()
    }
    generators |= {ROOT / path: generate for path, generate in files().items()}
    for path, generate in generators.items():
        text = path.read_text(encoding="utf-8") if path.exists() else ""
        generated = generate()
        if generated == text:
            continue
        stale += 1
        if write:
            path.parent.mkdir(exist_ok=True)
            path.write_text(generated, encoding="utf-8")
        print(f"{path.relative_to(ROOT)}: {'rewritten' if write else 'out of date; make docs'}")
    return 1 if stale and not write else 0


if __name__ == "__main__":
    sys.exit(main())
