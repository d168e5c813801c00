"""Makes certificates of any kind, and their authorities."""
import datetime
import ipaddress
import os
import warnings

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from cryptography.x509.oid import ExtendedKeyUsageOID as Usage, NameOID

# SHA-1 is what some kinds are about.
warnings.simplefilter("ignore")
NOW = datetime.datetime.utcnow()
DAY = datetime.timedelta(days=1)
BOTH = [Usage.SERVER_AUTH, Usage.CLIENT_AUTH]
HOSTS = [x509.DNSName("localhost"), x509.IPAddress(ipaddress.ip_address("127.0.0.1"))]
FLAGS = ("digital_signature content_commitment key_encipherment data_encipherment key_agreement key_cert_sign crl_sign "
         "encipher_only decipher_only").split()


def name(text):
    kinds = {"CN": NameOID.COMMON_NAME, "O": NameOID.ORGANIZATION_NAME, "DC": NameOID.DOMAIN_COMPONENT}
    return x509.Name([x509.NameAttribute(kinds[part.split("=")[0]], part.split("=")[1]) for part in text.split("/") if part])


class Made:
    """A certificate with its key, and what it is to be shown with."""

    def __init__(self, certificate, key, issuer=None):
        self.certificate, self.key, self.issuer = certificate, key, issuer

    @property
    def pem(self):
        return self.certificate.public_bytes(serialization.Encoding.PEM)

    def key_pem(self, form=serialization.PrivateFormat.PKCS8, password=None):
        seal = serialization.BestAvailableEncryption(password) if password else serialization.NoEncryption()
        return self.key.private_bytes(serialization.Encoding.PEM, form, seal)


def make(subject, issuer=None, names=HOSTS, usage=BOTH, flags=("digital_signature", "key_encipherment"), authority=None, length=None,
         begins=-1, ends=2, key=None, digest=hashes.SHA256, more=(), identifiers=False):
    """`more`: further extensions as (extension, is critical)."""
    key = key or ec.generate_private_key(ec.SECP256R1())
    subject = name(subject) if isinstance(subject, str) else subject
    made = (x509.CertificateBuilder().subject_name(subject).issuer_name(issuer.certificate.subject if issuer else subject)
            .public_key(key.public_key()).serial_number(x509.random_serial_number())
            .not_valid_before(NOW + begins * DAY).not_valid_after(NOW + ends * DAY))
    if authority is not None:
        made = made.add_extension(x509.BasicConstraints(authority, length), True)
    if flags:
        made = made.add_extension(x509.KeyUsage(**{flag: flag in flags for flag in FLAGS}), True)
    if usage:
        made = made.add_extension(x509.ExtendedKeyUsage(usage), False)
    if names:
        made = made.add_extension(x509.SubjectAlternativeName(names), not subject.rdns)
    if identifiers:
        made = made.add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), False)
    for extension, is_critical in more:
        made = made.add_extension(extension, is_critical)
    signer = issuer.key if issuer else key
    return Made(made.sign(signer, None if isinstance(signer, ed25519.Ed25519PrivateKey) else digest()), key, issuer)


def root(subject="/CN=root", issuer=None, **how):
    how = {"names": None, "usage": None, "flags": ("key_cert_sign",), "authority": True, **how}
    return make(subject, issuer, **how)


def revocation_list(ca: Made, *revoked: Made, encoding: serialization.Encoding = serialization.Encoding.PEM) -> bytes:
    builder = x509.CertificateRevocationListBuilder().issuer_name(ca.certificate.subject).last_update(NOW - DAY).next_update(NOW + DAY)
    for made in revoked:
        builder = builder.add_revoked_certificate(x509.RevokedCertificateBuilder().serial_number(made.certificate.serial_number).revocation_date(NOW).build())
    return builder.sign(ca.key, hashes.SHA256()).public_bytes(encoding)


def replace(path: str, content: bytes) -> str:
    """Writes a file as an operator should: no reader sees half of it."""
    with open(path + ".new", "wb") as file:
        file.write(content)
    os.rename(path + ".new", path)
    return path
