"""What is wrong with a certificate is said in one line, with its file and what to do."""

from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from decmesh.launch.certificates import certificates, holders
from protocol.process.certificates import own_trouble, pem_file

NOW = datetime.now(UTC)


def write_keys(folder: Path, *, now: datetime = NOW) -> Path:
    """What `decmesh keys` makes, at another time perhaps, valid for 10 days."""
    folder.mkdir()
    for name, content in certificates(holders(["knee"]), now=now, valid_days=10).items():
        pem_file(str(folder), name).write_bytes(content)
    return folder


@pytest.mark.slow
def test_a_certificate_is_fine_where_clocks_differ_by_hours(tmp_path: Path) -> None:
    for hours in (-12, 0, 12):
        folder = write_keys(tmp_path / f"{hours}", now=NOW + timedelta(hours=hours))
        assert all(own_trouble(str(folder), role) is None for role in holders(["knee"]))


@pytest.mark.parametrize(
    ("made_days_ago", "complaint"),
    [(12, "certificate has expired"), (-3, "certificate is not yet valid")],
)
def test_one_that_is_not_valid_now_blames_the_clock_too(
    made_days_ago: int, complaint: str, tmp_path: Path
) -> None:
    folder = write_keys(tmp_path / "keys", now=NOW - timedelta(days=made_days_ago))
    trouble = own_trouble(str(folder), "knee")
    assert trouble is not None
    assert trouble.startswith(f"{folder}/knee.pem: {complaint}")


def test_a_file_that_is_not_there_is_named(tmp_path: Path) -> None:
    folder = write_keys(tmp_path / "keys")
    assert str(own_trouble(str(folder), "hip")).startswith(f"{folder}/hip.pem: no such file; copy")
    (folder / "ca.pem").unlink()
    assert str(own_trouble(str(folder), "knee")).startswith(f"{folder}/ca.pem: no such file; copy")


def test_the_certificate_of_another_robot_or_another_joint_is_refused(tmp_path: Path) -> None:
    folder, other = write_keys(tmp_path / "keys"), write_keys(tmp_path / "other")
    (folder / "hip.pem").write_bytes((folder / "knee.pem").read_bytes())
    assert "for knee, not for hip; " in str(own_trouble(str(folder), "hip"))
    (folder / "knee.pem").write_bytes((other / "knee.pem").read_bytes())
    assert "decmesh keys" in str(own_trouble(str(folder), "knee"))


@pytest.mark.parametrize("content", [b"", b"rubbish", b"-----BEGIN CERTIFICATE-----\n"])
def test_what_is_no_certificate_is_one_line(content: bytes, tmp_path: Path) -> None:
    for name in ("knee", "ca"):
        folder = write_keys(tmp_path / name)
        pem_file(str(folder), name).write_bytes(content)
        (line,) = str(own_trouble(str(folder), "knee")).splitlines()
        assert line.startswith(f"{folder}/")
