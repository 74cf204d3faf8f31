"""One role of the job on one system: `python -m tests.bench.peers SYSTEM ROLE FOLDER`."""

import importlib
import sys
from pathlib import Path

from tests.bench import job, knobs, paced_job


def main() -> None:
    """Run one role."""
    system, role, folder = sys.argv[1], int(sys.argv[2]), Path(sys.argv[3])
    setup = job.JobSetup.read(folder)
    knobs.apply(setup.options, role, 1 + setup.boards)
    module = importlib.import_module(f"tests.bench.peers.{system}")
    endpoint = module.open_endpoint(setup, role)
    try:
        job.wait_until_ready(setup, role)
        (paced_job if "rate_hz" in setup.options else job).run_role(setup, role, endpoint)
    finally:
        endpoint.close()


if __name__ == "__main__":
    main()
