"""A kept board follows its plant by the lock of the rig file, not by its name."""

import fcntl
import json
import shutil

from decmesh.launch import rigs


def test_a_robot_runs_until_its_lock_ends_even_without_the_folder(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    entry, path = {"base_port": 20_000}, rigs.folder() / "20000.json"
    path.touch(mode=0o600)
    path.write_text(json.dumps(entry))
    with path.open() as held, rigs.watched(entry) as plant_runs:
        fcntl.flock(held, fcntl.LOCK_EX)
        shutil.rmtree(path.parent)
        assert plant_runs()
        held.close()
        assert not plant_runs()
