"""Wrong clocks and slow, hanging or read-only disks for single members; see doctor_faults.c."""
import functools
import os
import shutil

from support.lib import HERE, run, scratch, scratch_folder


@functools.lru_cache
def library(name="doctor_faults"):
    path = scratch(name + ".so")
    compiler = next(filter(shutil.which, ("cc", "gcc", "clang")), None)
    assert compiler, "no C compiler"
    code, _, err = run([compiler, "-shared", "-fPIC", "-o", path, os.path.join(HERE, name + ".c"), "-ldl"])
    assert code == 0, err
    return path


class Faults:
    """Faults of the machine on which a member runs with `env`."""

    def __init__(self):
        self.folder = scratch_folder("faults")
        self.env = dict(os.environ, LD_PRELOAD=library(), FAULTS=self.folder)

    def set(self, name, value):
        # A member that read the file while it is empty would see no fault.
        path = os.path.join(self.folder, name)
        with open(path + ".new", "w") as f:
            f.write(str(value))
        os.rename(path + ".new", path)

    def end(self, name):
        os.remove(os.path.join(self.folder, name))
