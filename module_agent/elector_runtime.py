"""Alias of `python -m module_agent.process.elector_runtime`, as release 02fa7b8 named it."""

from module_agent.process.elector_runtime import main
from protocol.process.os_errors import run_main

if __name__ == "__main__":
    run_main(main)
