"""The routes of the peer port, and the certificate with which a holder of the secret calls them."""
import hashlib
import hmac
import pathlib

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

from support import pki
from support.lib import scratch_folder

# What a proxy reads to find the members, and what only a member may call.
OPEN: list[str] = ["GET /members", "GET /history", "GET /version"]
CLOSED: list[str] = [
    "POST /raft", "GET /raft/stream/message/1", "POST /raft/snapshot", "GET /raft/probing", "POST /leases", "POST /leases/internal",
    "GET /members/hashkv", "POST /members/promote/1", "GET /diagnosis", "GET /status", "PUT /join", "GET /cluster/recovery", "PUT /cluster/init",
    "GET /downgrade/enabled", "POST /members", "GET /members/../diagnosis", "GET /members/events", "GET /members/revision"]
P256_ORDER: int = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551


def peer_certificate(secret_file: str) -> str:
    """A directory with the files of a peer that has this secret. The CA is derived as ARCHITECTURE.md specifies."""
    seed = hashlib.pbkdf2_hmac("sha256", pathlib.Path(secret_file).read_bytes().rstrip(), b"etcd-swift secret 1", 100_000)
    key = ec.derive_private_key(int.from_bytes(hmac.digest(seed, b"peer ca", "sha512"), "big") % (P256_ORDER - 1) + 1, ec.SECP256R1())
    point = key.public_key().public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)
    ca = pki.root("/O=etcd/CN=etcd peer CA " + hashlib.sha256(point).hexdigest()[:16], key=key)
    made, directory = pki.make("/O=etcd", ca), scratch_folder("peer")
    for name, content in (("ca.crt", ca.pem), ("tls.crt", made.pem), ("tls.key", made.key_pem())):
        pathlib.Path(directory, name).write_bytes(content)
    return directory
