"""Small file systems, to fill them. Mounting takes the rights to do so."""
import contextlib
from support.lib import *


@functools.lru_cache
def may_mount():
    """Says so if not, as in some containers."""
    place = scratch_folder("disk")
    if os.geteuid() == 0 and shutil.which("mount") and run(["mount", "-t", "tmpfs", "tmpfs", place])[0] == 0:
        run(["umount", place])
        return True
    print("SKIPPED: mounting a small file system is not allowed here")
    return False


@contextlib.contextmanager
def mounted(size):
    place = scratch_folder("disk")
    code, out, err = run(["mount", "-t", "tmpfs", "-o", "size=%dm" % size, "tmpfs", place])
    assert code == 0, err
    os.makedirs(os.path.join(place, "lost+found"))
    try:
        yield place
    finally:
        run(["umount", "-l", place])


def resize(place, size):
    code, out, err = run(["mount", "-o", "remount,size=%dm" % size, place])
    assert code == 0, err
