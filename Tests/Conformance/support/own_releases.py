"""The programs of etcd-swift's last release, which are built from the Git history.

A release never changes, so each is built once per machine, into the user's cache directory. EARLIER_RELEASE selects the commit from which the
upgrade tests start, and EARLIER_ETCD names an `etcd` that is built already.
"""
import os
import shutil
import subprocess

from support import originals
from support.lib import ROOT, run, scratch_folder

LAST_RELEASE = "5edeb024"
CACHE = os.path.join(originals.CACHE, "releases")
TOOLS = ("etcdctl", "etcdutl")


def program(commit, name="etcd"):
    return os.path.join(CACHE, commit, name)


EARLIER_RELEASE = os.environ.get("EARLIER_RELEASE", LAST_RELEASE)
EARLIER = os.environ.get("EARLIER_ETCD", program(EARLIER_RELEASE))
EARLIER_CTL = os.path.join(os.path.dirname(EARLIER), "etcdctl")


def starts(path):
    """A cached program stops working when the Swift runtime that it was linked with is removed."""
    return os.path.exists(path) and run([path, "--help"])[0] == 0


def build(*names):
    """Builds those of these programs of EARLIER_RELEASE that are missing."""
    missing = [name for name in names if not starts(program(EARLIER_RELEASE, name))]
    if not missing or "EARLIER_ETCD" in os.environ:
        return
    source = subprocess.run(["git", "-C", ROOT, "archive", EARLIER_RELEASE], stdout=subprocess.PIPE)
    if source.returncode:
        return print("SKIPPED: this clone does not have the commit " + EARLIER_RELEASE)
    place = scratch_folder("source")
    subprocess.run(["tar", "-x", "-C", place], input=source.stdout, check=True)
    for name in missing:
        code, out, err = run(["swift", "build", "--package-path", place, "--product", name, "-debug-info-format", "none", "--disable-index-store"],
                             timeout=3600, env={"WITHOUT_CLIENT": "1"})
        assert code == 0, (out + err)[-3000:]
        path = program(EARLIER_RELEASE, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        # Other clones use the cache at the same time.
        os.replace(shutil.copy(os.path.join(place, ".build", "debug", name), "%s.%d" % (path, os.getpid())), path)
