"""Root file systems of other Linux distributions, in which the static x86-64 programs run by chroot. Root only."""
import os
import shutil
import subprocess
from pathlib import Path

from support import originals
from support.lib import ROOT, scratch

PROGRAMS: str = os.path.abspath(os.environ.get("STATIC_PROGRAMS", ROOT + "/.build-static/amd64"))
MISSING_PROVIDER: bytes = b"""openssl_conf = init
config_diagnostics = 1
[init]
providers = providers
alg_section = algorithms
[providers]
fips = fips
[fips]
activate = 1
[algorithms]
default_properties = fips=yes
"""


def write(path: Path, content: bytes) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)


def trust_as_red_hat(etc: Path, authority: bytes) -> None:
    write(etc / "pki/ca-trust/extracted/pem/tls-ca-bundle.pem", authority)
    for link, target in (("pki/tls/certs/ca-bundle.crt", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"), ("ssl/certs", "../pki/tls/certs")):
        (etc / link).parent.mkdir(parents=True, exist_ok=True)
        (etc / link).symlink_to(target)


def red_hat_files() -> str:
    """Downloads glibc 2.28 unless it is cached."""
    sysroot = "../x86_64-conda-linux-gnu/sysroot"
    return os.path.join(originals.from_conda_forge("sysroot-2.28", ["sysroot_linux-64=2.28"], [sysroot]), sysroot)


def debian_files() -> str:
    """Downloads the parts of Debian 13 that a static program might read or load, unless they are cached."""
    packages = "libc6 libc-bin libssl3t64 openssl openssl-provider-legacy ca-certificates netbase".split()
    return subprocess.check_output([ROOT + "/packaging/static/unpack.sh", "trixie", "amd64", *packages], text=True).strip()


class SystemRoot:
    """A copy of `base`, with the programs in /opt, and with what a container runtime adds: /proc, /dev/null and resolv.conf."""

    def __init__(self, base: str | None = None) -> None:
        self.path: Path = Path(scratch("root"))
        if base:
            shutil.copytree(base, self.path, symlinks=True, ignore=shutil.ignore_patterns("include", "locale", "i18n", "doc", "man", "*.a"))
        write(self.path / "etc/resolv.conf", b"nameserver 127.0.0.1\n")
        write(self.path / "dev/null", b"")
        for folder in ("opt", "proc"):
            (self.path / folder).mkdir()
        for program in ("etcd", "etcdctl", "etcdutl"):
            self.install(program)

    def install(self, program: str) -> Path:
        """Replaces the program with a new file, as an upgrade does."""
        return Path(shutil.copy(f"{PROGRAMS}/{program}", self.path / "opt/new")).rename(self.path / "opt" / program)

    def command(self, program: str, *words: str, env: dict[str, str] = {}) -> list[str]:
        """The program keeps the command's process ID, and inherits no environment variable."""
        mounts = 'mount -t proc proc "$0/proc"; mount --bind /dev/null "$0/dev/null"; exec "$@"'
        return ["unshare", "--mount", "sh", "-ec", mounts, str(self.path), "env", "-i", *map("=".join, env.items()),
                "/usr/sbin/chroot", str(self.path), "/opt/" + program, *words]


def empty(authority: bytes) -> SystemRoot:
    root = SystemRoot()
    write(root.path / "etc/ssl/certs/ca-certificates.crt", authority)
    return root


def red_hat(authority: bytes) -> SystemRoot:
    root = SystemRoot(red_hat_files())
    trust_as_red_hat(root.path / "etc", authority)
    write(root.path / "etc/nsswitch.conf", b"passwd: sss files\ngroup: sss files\nservices: sss files\nhosts: files myhostname dns\n")
    # Stand-ins that load glibc 2.28, as the real modules do. A static program from Debian would look for them in /lib.
    for module in ("sss", "myhostname"):
        shutil.copy(root.path / "lib/libnss_files.so.2", root.path / f"lib/libnss_{module}.so.2")
    # The last folder is the one that is compiled into the programs.
    for folder in ("etc/pki/tls", "etc/ssl", "usr/lib/ssl"):
        write(root.path / folder / "openssl.cnf", MISSING_PROVIDER)
    return root


def debian_13(authority: bytes) -> SystemRoot:
    root = SystemRoot(debian_files())
    # The packages' installation scripts would create these two files.
    shutil.copy(root.path / "usr/share/libc-bin/nsswitch.conf", root.path / "etc")
    public = [path.read_bytes() for path in root.path.glob("usr/share/ca-certificates/mozilla/*.crt")]
    write(root.path / "etc/ssl/certs/ca-certificates.crt", b"\n".join([*public, authority]))
    return root
