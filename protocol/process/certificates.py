"""Diagnosis of TLS certificates, before use and when a peer does not respond.

Zenoh retries a rejected connection forever without reporting the cause. This module repeats the
handshake with Python's `ssl`, which does report it.
"""

import socket
import ssl
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from protocol.wire.access import OPERATOR, READ_ONLY

CA = "ca"
REMEDY = "create new certificates with decmesh keys"
REPLY_TIMEOUT_S = 1.0


def certificate_name_conflicts(joints: Iterable[str]) -> list[str]:
    """Return an error for each joint whose certificate would replace a client's or the CA's."""
    return [
        f"board.{i}.joint: {joint!r} is reserved when certificates are used; rename the joint"
        for i, joint in enumerate(joints)
        if joint in (CA, OPERATOR, READ_ONLY)
    ]


def pem_file(folder: str, name: str) -> Path:
    """Return the path of a certificate. A process's own file also holds its private key."""
    return Path(folder) / f"{name}.pem"


def local_certificate_problem(folder: str, role: str) -> str | None:
    """Return a one-line error if peers would reject a role's certificate, otherwise None."""
    pem = pem_file(folder, role)
    for file in (pem_file(folder, CA), pem):
        if not file.is_file():
            return f"{file}: no such file; copy it from the folder created by decmesh keys"
    try:
        common_name = _handshake(
            _ssl_context(folder, role, server=True), _ssl_context(folder, role, server=False)
        )
    except ssl.SSLCertVerificationError as error:
        return f"{pem}: {error.verify_message} according to this machine's clock; {REMEDY}"
    except PermissionError:
        return (
            f"{pem}: cannot be read; run as its owner, or change the owner of {folder} with chown"
        )
    except (ssl.SSLError, OSError) as error:
        return f"{pem}: invalid certificate or private key: {error.strerror or error}; {REMEDY}"
    if common_name != role:
        return f"{pem}: the certificate is for {common_name}, not for {role}; copy the correct file"
    return None


def peer_problem(host: str, port: int, folder: str, role: str) -> str | None:
    """Return a one-line error if the TLS handshake with a peer fails.

    Return None if it succeeds or the peer is unreachable.
    """
    context = _ssl_context(folder, role, server=False)
    try:
        with (
            socket.create_connection((host.strip("[]"), port), REPLY_TIMEOUT_S) as connection,
            context.wrap_socket(connection) as secured,
        ):
            secured.recv(1)  # The peer's rejection arrives only after the handshake.
    except ssl.SSLCertVerificationError as error:
        reason = (
            f"the peer's certificate failed verification against {pem_file(folder, CA)}: "
            f"{error.verify_message}"
        )
    except ssl.SSLError as error:
        alert = (error.reason or str(error)).lower().replace("_", " ")
        reason = f"the peer rejected {pem_file(folder, role)}: {alert}"
    except OSError:
        return None
    else:
        return None
    return (
        f"{host}:{port}: {reason}; check both clocks, and that both certificates come from the "
        "same run of decmesh keys"
    )


def _ssl_context(folder: str, role: str, *, server: bool) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if server else ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False  # A certificate names a role, not a host.
    context.verify_mode = ssl.CERT_REQUIRED
    context.load_verify_locations(pem_file(folder, CA))
    context.load_cert_chain(pem_file(folder, role))
    return context


def _handshake(server: ssl.SSLContext, client: ssl.SSLContext) -> str:
    """Perform a TLS handshake in memory and return the common name of the server."""
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    dialler = client.wrap_bio(down, up)
    sides = [dialler, server.wrap_bio(up, down, server_side=True)]
    while sides:
        for side in list(sides):
            try:
                side.do_handshake()
                sides.remove(side)
            except ssl.SSLWantReadError:
                pass
    peer: Any = dialler.getpeercert()
    return str(dict(pair for part in peer["subject"] for pair in part)["commonName"])
