"""Credentials: how a Zenoh session proves who it is, and has others prove it.

On one machine the processes of a run share a secret that only their user can read. Zenoh lets
nobody in who does not know it (its `usrpwd`, when a connection is made; frames cost no more).

Among machines each process has a certificate with its name. Every link is TLS with both sides
proved, and each process takes from another what that one may say (`wire.access`).
"""

from typing import Any

from protocol.process.addresses import Reach, reach
from protocol.process.rig_folder import secret_file, shared_secret
from protocol.robot.scenario import ScenarioError, Security
from protocol.wire.access import Access, access_control
from protocol.wire.wiring import Rig


def with_credentials(session: dict[str, Any], rig: Rig, access: Access) -> dict[str, Any]:
    """Give the Zenoh configuration of a process what its run demands.

    Raises `OSError`, and `ScenarioError` if its certificate is none that others accept.
    """
    if rig.security is Security.OPEN:
        return session
    if rig.security is Security.MTLS:
        return _with_certificate(session, rig, access)
    return _with_secret(session, rig, shared_secret(rig.base_port))


def _with_secret(session: dict[str, Any], rig: Rig, secret: str) -> dict[str, Any]:
    user, _, password = secret.partition(":")
    dictionary = str(secret_file(rig.base_port))
    known = {"user": user, "password": password, "dictionary_file": dictionary}
    return {**session, "transport": {**session["transport"], "auth": {"usrpwd": known}}}


def with_terminal_credentials(session: dict[str, Any], rig: Rig, access: Access) -> dict[str, Any]:
    """Do so for a terminal, which makes no secret: without one the robot is open, or not there."""
    if rig.security is not Security.SECRET:
        return with_credentials(session, rig, access)
    try:
        return _with_secret(session, rig, secret_file(rig.base_port).read_text())
    except FileNotFoundError:
        return session


def prepare_credentials(rig: Rig) -> None:
    """Make what the processes of a run share before anybody can look for it. Raises `OSError`."""
    if rig.security is Security.SECRET:
        shared_secret(rig.base_port)


def forget_credentials(rig: Rig) -> None:
    """Let the next run on these ports have a secret of its own. Raises `OSError`."""
    if rig.security is Security.SECRET:
        secret_file(rig.base_port).unlink(missing_ok=True)


def certificate_trouble(rig: Rig, role: str) -> str | None:
    """Put into one line why others would refuse a process of this machine; None if they would not.

    `role`: the joint, or `wire.access.PLANT`.
    """
    if rig.security is not Security.MTLS:
        return None
    from protocol.process import certificates  # noqa: PLC0415 - `ssl`, needed only now

    return certificates.own_trouble(_keys(rig), role)


def refusal(rig: Rig, role: str) -> str | None:
    """Put into one line why the plant and a process refuse each other; None if nothing is known."""
    if rig.security is not Security.MTLS:
        return None
    from protocol.process import certificates  # noqa: PLC0415 - `ssl`, needed only now

    plant = rig.address(0)
    return certificates.peer_trouble(plant.host, plant.port, _keys(rig), role)


def likely_cause(security: Security) -> str | None:
    """Return a hint for a process that waits in vain for a peer; None without authentication."""
    if security is Security.SECRET:
        return "the likely cause is a different secret: use the same user and XDG_RUNTIME_DIR"
    if security is Security.MTLS:
        return "the likely cause is a wrong certificate: use one set from decmesh keys"
    return None


def silence_trouble(rig: Rig, role: str) -> str:
    """Return one line on why the plant does not answer a control client."""
    line = f"the plant at {rig.endpoint(0)} does not respond"
    plant = rig.address(0)
    if reach(plant.host, plant.port) is not Reach.OPEN:
        return line
    if rig.security is Security.MTLS:
        return refusal(rig, role) or line
    line += ", although its port is open; unless it is stopped, "
    if rig.security is Security.OPEN:
        return line + "it probably requires a certificate: give --rig the folder from decmesh keys"
    file = secret_file(rig.base_port)
    missing = "" if file.exists() else f" ({file} does not exist)"
    return f"{line}{likely_cause(rig.security)}{missing}"


def _with_certificate(session: dict[str, Any], rig: Rig, access: Access) -> dict[str, Any]:
    from protocol.process import certificates  # noqa: PLC0415 - `ssl`, needed only now

    trouble = certificate_trouble(rig, access.role)
    if trouble is not None:
        raise ScenarioError(trouble)
    folder = _keys(rig)
    own = str(certificates.pem_file(folder, access.role))
    tls = {
        "root_ca_certificate": str(certificates.pem_file(folder, certificates.CA)),
        "enable_mtls": True,
        "listen_certificate": own,
        "listen_private_key": own,
        "connect_certificate": own,
        "connect_private_key": own,
        "verify_name_on_connect": False,  # A certificate says who somebody is, not where.
    }
    link = {**session["transport"]["link"], "protocols": ["tls"], "tls": tls}
    transport = {**session["transport"], "link": link}
    return {**session, "transport": transport, "access_control": access_control(access)}


def _keys(rig: Rig) -> str:
    if rig.keys is None:
        raise ScenarioError(
            "rig.keys: required with mtls; set it to the folder created by decmesh keys"
        )
    return rig.keys
