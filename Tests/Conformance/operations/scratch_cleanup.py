"""What a scenario deletes when it exits. Scenarios run concurrently, so each must delete only its own files.

usage: scratch_cleanup.py [case ...]
"""
import pathlib
import sys

from support.lib import HERE, Score, run, scratch
from support.mounts import may_mount, mounted

SCENARIO = """
import os, subprocess, sys
sys.path.insert(0, sys.argv[1])
from support.lib import scratch
os.makedirs(scratch("data") + "/member")
for source in sys.argv[2:]:
    target = scratch("mount")
    os.mkdir(target)
    subprocess.run(["mount", "--bind", source, target], check=True)
"""


def leftovers(*mounts):
    """Runs a scenario that exits with these directories still mounted. Returns the names that remain in its temporary directory."""
    temporary = pathlib.Path(scratch("tmp"))
    temporary.mkdir()
    namespace = ["unshare", "--mount"] if mounts else []
    code, out, err = run([*namespace, sys.executable, "-c", SCENARIO, HERE + "/..", *mounts], env={"TMPDIR": str(temporary)})
    assert code == 0, out + err
    return [path.name for path in temporary.rglob("*")]


def own_files(score):
    score.equal("a scenario leaves no files behind", leftovers(), [])


def shared_mount(score):
    """The tmpfs stands in for the cgroup hierarchy, which every scenario with machines mounts."""
    if not may_mount():
        return
    with mounted(1) as shared:
        neighbor = pathlib.Path(shared, "neighbor")
        neighbor.mkdir()
        names = leftovers(shared)
        score.check("a directory on a mounted file system survives", neighbor.exists())
        score.check("the files next to the mount point are deleted", "member" not in names, names)


Score("scratch_cleanup").run([own_files, shared_mount])
