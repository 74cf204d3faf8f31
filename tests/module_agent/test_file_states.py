"""An input of several tools is read again only if it may have changed."""

import hashlib

import pytest

from module_agent.mcu import file_states
from module_agent.mcu.file_states import SECOND_NS, Inputs, observed


@pytest.mark.parametrize("is_old", [False, True])
def test_only_an_old_and_unchanged_input_is_not_read_again(is_old, tmp_path, monkeypatch):
    def state():
        return observed(lambda: (None, Inputs((), [str(file)], complete=True)))[1][str(file)]

    (file := tmp_path / "gain.h").write_bytes(b"1")
    monkeypatch.setattr(file_states, "TIMESTAMP_STEP_NS", (-3600 if is_old else 3600) * SECOND_NS)
    first, reads, read = state(), [], file_states.file_state
    monkeypatch.setattr(file_states, "file_state", lambda path: reads.append(path) or read(path))
    assert state() == first
    assert bool(reads) is not is_old
    file.write_bytes(b"22")
    assert state().sha256 == hashlib.sha256(b"22").hexdigest()
    file.unlink()
    assert state() is None
