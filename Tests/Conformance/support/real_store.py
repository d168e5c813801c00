"""A real S3 server on loopback: `rclone serve s3`, with one bucket in a directory.

The program is the one that RCLONE names, or in the cache of `originals.py`. If it is not there, micromamba installs it from conda-forge.
Debian 12's rclone is too old to serve S3, so the PATH is not searched.
"""
import os
import socket
import subprocess

from support import originals
from support.lib import free_port, scratch, started, until


def program() -> str:
    """Of several processes, one installs and the others wait for it."""
    named = os.environ.get("RCLONE")
    if named:
        if not os.path.exists(named):
            raise originals.Missing("RCLONE names no program")
        return named
    return os.path.join(originals.from_conda_forge("rclone", ["rclone"], ["rclone"]), "rclone")


class RealStore:
    """`folder` holds the objects of the bucket `backups`. `env` has the keys and the address, as AWS's tools read them."""

    def __init__(self) -> None:
        binary, root, self.port, self.log = program(), scratch("rclone"), free_port(), scratch("log")
        self.folder = root + "/backups"
        os.makedirs(self.folder)
        self.env = {"AWS_ACCESS_KEY_ID": "dummy", "AWS_SECRET_ACCESS_KEY": "dummy-secret", "AWS_SESSION_TOKEN": "", "no_proxy": "*",
                    "AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL_S3": "http://127.0.0.1:%d" % self.port}
        # Without ETags, because rclone would hash every file again for each listing.
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [binary, "serve", "s3", root, "--addr", "127.0.0.1:%d" % self.port, "--auth-key", "dummy,dummy-secret", "--config", "",
                 "--dir-cache-time", "1s", "--etag-hash", "", "--cache-dir", scratch("cache")],
                stdout=log, stderr=log, env={**os.environ, **self.env})
        started(self)
        assert until(self.is_listening), "rclone does not start"

    def is_listening(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
