"""Runs a command with the files of the container image only: as PID 1, as an ordinary user, and on a read-only root."""
import functools
import json
import os
import pathlib
import shlex
import sys

from support.fleet import GATEWAY
from support.lib import OURCTL, OURS, ROOT, scratch
from support.machines import DIST, command, need_machines


def need_image():
    """Builds the image of the programs under test, unless `make proof` has. Call it before `fleet.enter`, which hides dpkg's database."""
    if "--list" in sys.argv or os.environ.get("SWIFT_IMAGE"):
        return
    need_machines()
    dist = pathlib.Path(DIST)
    newest = max(os.path.getmtime(path) for path in (OURS, OURCTL, *pathlib.Path(ROOT, "packaging").iterdir()))
    if OURS != os.path.join(ROOT, "bin/etcd") or not (dist / "done").exists() or (dist / "done").stat().st_mtime < newest:
        dist = pathlib.Path(scratch("dist"))
        command([os.path.join(ROOT, "packaging/package.sh")],
                env=dict(os.environ, PROGRAMS=os.path.dirname(OURS), DIST=str(dist), DPKG_DEB_COMPRESSOR_TYPE="none"))
    os.environ["SWIFT_IMAGE"] = str(next(dist.glob("*-image")))


@functools.cache
def image():
    """The unpacked image with the files that a container runtime adds, and its environment."""
    folder, root = pathlib.Path(os.environ["SWIFT_IMAGE"]), pathlib.Path(scratch("image"))

    def blob(entry):
        return folder / "blobs" / entry["digest"].replace(":", "/")

    manifest = json.loads(blob(json.loads((folder / "index.json").read_text())["manifests"][0]).read_text())
    for name in ("dev", "proc"):
        (root / name).mkdir(parents=True)
    command(["tar", "-C", str(root), "-xzf", str(blob(manifest["layers"][0]))])
    for name, text in {"etc/resolv.conf": "nameserver %s\n" % GATEWAY, "etc/hosts": "127.0.0.1 localhost\n", "dev/null": "", "dev/urandom": ""}.items():
        (root / name).write_text(text)
    return root, dict(entry.split("=", 1) for entry in json.loads(blob(manifest["config"]).read_text())["config"]["Env"])


class Container:
    """`mounts` has a (directory, path in the container, is read-only) for each volume, and `user` is UID:GID."""

    def __init__(self, network, hostname, user, mounts, variables):
        files, defaults = image()
        root = scratch("root")
        command(["cp", "-al", str(files), root])
        steps = [["hostname", hostname], ["mount", "--bind", "-o", "ro", root, root], ["mount", "-t", "proc", "proc", root + "/proc"]]
        steps += [["mount", "--bind", device, root + device] for device in ("/dev/null", "/dev/urandom")]
        for source, target, is_read_only in mounts:
            os.makedirs(root + target, exist_ok=True)
            steps.append(["mount", "--bind", "-o", "ro" if is_read_only else "rw", str(source), root + target])
        steps.append(["exec", "env", "-i", *("%s=%s" % pair for pair in {**defaults, **variables}.items()),
                      "/usr/sbin/chroot", "--userspec=" + user, "--groups=", root])
        self.prefix = ["ip", "netns", "exec", network, "unshare", "--uts", "--pid", "--fork",
                       "sh", "-c", " && ".join(map(shlex.join, steps)) + ' "$@"', "sh"]
