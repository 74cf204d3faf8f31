"""Alias of `python -m decmesh.upgrade.adapter`, as release 0.2.0 named it."""

from runpy import run_module

if __name__ == "__main__":
    run_module("decmesh.upgrade.adapter", run_name="__main__")
