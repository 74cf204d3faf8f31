"""Certificates of one robot: an authority of its own, and one for each process and terminal.

Rule 1: the name in a certificate says who its holder is, not where: addresses may change.
Rule 2: the authority signs once and is forgotten. There is no key of it that could be stolen; who
        needs another certificate makes all of them anew.
"""

import json
from collections.abc import Sequence
from datetime import datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from cryptography.x509.oid import NameOID

from decmesh.launch import rigs
from protocol.process.certificates import CA, certificate_name_conflicts, pem_file
from protocol.robot.scenario import Scenario, ScenarioError
from protocol.wire.access import ROLES

CLOCKS_APART = timedelta(days=1)
"""Certificates are valid from so long ago: clocks of hosts differ."""


def holders(joints: Sequence[str]) -> list[str]:
    """Return the names that need a certificate. Raises `ScenarioError` if two would collide."""
    for conflict in certificate_name_conflicts(joints):
        raise ScenarioError(conflict)
    return [*ROLES, *joints]


def key_files(scenario: Scenario, *, now: datetime, valid_days: int) -> dict[str, bytes]:
    """Make the files of a folder of keys, by name. `now` has a time zone."""
    made = certificates(holders(scenario.joints), now=now, valid_days=valid_days)
    rig = scenario.rig
    place = json.dumps({"name": rig.name, "host": rig.host, "base_port": rig.base_port})
    return {
        **{pem_file("", name).name: made[name] for name in made},
        rigs.PLACE_FILE: place.encode(),
    }


def certificates(names: Sequence[str], *, now: datetime, valid_days: int) -> dict[str, bytes]:
    """Make certificates for these names.

    Returns a PEM file by name: certificate and private key. Under `CA` is the certificate of the
    authority, which everybody needs and anybody may read. `now` has a time zone.
    """
    authority = ec.generate_private_key(ec.SECP256R1())
    issuer = _named("decmesh")

    def signed(name: x509.Name, key: ec.EllipticCurvePrivateKey, *, is_ca: bool) -> bytes:
        builder = x509.CertificateBuilder(
            issuer_name=issuer,
            subject_name=name,
            public_key=key.public_key(),
            serial_number=x509.random_serial_number(),
            not_valid_before=now - CLOCKS_APART,
            not_valid_after=now + timedelta(days=valid_days),
        ).add_extension(x509.BasicConstraints(ca=is_ca, path_length=None), critical=True)
        return builder.sign(authority, hashes.SHA256()).public_bytes(Encoding.PEM)

    made = {CA: signed(issuer, authority, is_ca=True)}
    for name in names:
        key = ec.generate_private_key(ec.SECP256R1())
        private = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
        made[name] = signed(_named(name), key, is_ca=False) + private
    return made


def _named(name: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
