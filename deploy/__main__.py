"""Alias of `python -m decmesh`, as earlier releases named it."""

from decmesh.__main__ import main

if __name__ == "__main__":
    main()
