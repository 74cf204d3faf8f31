"""A certificate problem is reported in one line, with the file and a remedy."""

from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from decmesh.launch.certificates import certificates, holders
from protocol.process.certificates import local_certificate_problem, pem_file

NOW = datetime.now(UTC)


def write_keys(folder: Path, *, now: datetime = NOW) -> Path:
    """Write certificates as `decmesh keys` does, issued at `now` and valid for 10 days."""
    folder.mkdir()
    for name, content in certificates(holders(["knee"]), now=now, valid_days=10).items():
        pem_file(str(folder), name).write_bytes(content)
    return folder


@pytest.mark.slow
def test_certificate_tolerates_a_clock_that_is_years_behind(tmp_path: Path) -> None:
    for hours in (-12, 0, 12, 500_000):
        folder = write_keys(tmp_path / f"{hours}", now=NOW + timedelta(hours=hours))
        assert all(
            local_certificate_problem(str(folder), role) is None for role in holders(["knee"])
        )


@pytest.mark.parametrize(
    ("age_days", "message"),
    [(12, "certificate has expired"), (-3, "certificate is not yet valid")],
)
def test_certificate_outside_its_validity_period_is_reported(
    age_days: int, message: str, tmp_path: Path, monkeypatch
) -> None:
    issued = NOW - timedelta(days=age_days + 1)  # Up to 0.9.0, the validity began here.
    monkeypatch.setattr("decmesh.launch.certificates.VALID_FROM", issued)
    folder = write_keys(tmp_path / "keys", now=NOW - timedelta(days=age_days))
    problem = local_certificate_problem(str(folder), "knee")
    assert problem is not None
    assert problem.startswith(f"{folder}/knee.pem: {message}")


def test_an_unreadable_key_needs_another_owner_and_no_new_keys(tmp_path, monkeypatch):
    def deny(*_arguments, **_options):
        raise PermissionError

    monkeypatch.setattr("ssl.SSLContext.load_cert_chain", deny)
    problem = local_certificate_problem(str(write_keys(tmp_path / "keys")), "knee")
    assert "chown" in problem
    assert "decmesh keys" not in problem


def test_error_names_the_missing_file(tmp_path: Path) -> None:
    folder = write_keys(tmp_path / "keys")
    assert str(local_certificate_problem(str(folder), "hip")).startswith(
        f"{folder}/hip.pem: no such file; copy"
    )
    (folder / "ca.pem").unlink()
    assert str(local_certificate_problem(str(folder), "knee")).startswith(
        f"{folder}/ca.pem: no such file; copy"
    )


def test_certificate_of_another_robot_or_joint_is_rejected(tmp_path: Path) -> None:
    folder, other = write_keys(tmp_path / "keys"), write_keys(tmp_path / "other")
    (folder / "hip.pem").write_bytes((folder / "knee.pem").read_bytes())
    assert "for knee, not for hip; " in str(local_certificate_problem(str(folder), "hip"))
    (folder / "knee.pem").write_bytes((other / "knee.pem").read_bytes())
    assert "decmesh keys" in str(local_certificate_problem(str(folder), "knee"))


@pytest.mark.parametrize("content", [b"", b"rubbish", b"-----BEGIN CERTIFICATE-----\n"])
def test_malformed_certificate_gives_a_one_line_error(content: bytes, tmp_path: Path) -> None:
    for name in ("knee", "ca"):
        folder = write_keys(tmp_path / name)
        pem_file(str(folder), name).write_bytes(content)
        (line,) = str(local_certificate_problem(str(folder), "knee")).splitlines()
        assert line.startswith(f"{folder}/")
