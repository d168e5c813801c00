"""The disk, clocks and network address of one process; see machine.c."""
import functools
import ipaddress
import itertools
import os
import pathlib
import shutil
import struct
import subprocess
import time

from support.lib import scratch

SETTINGS = ("address", "hangs", "is_full", "sync_milliseconds", "ignores_sync", "clock_seconds", "uptime_seconds")
RECORD = struct.Struct("4q4096s")
# Long enough for a power loss to interrupt an fsync now and then.
SYNC_MILLISECONDS = 5
# About ten years, and 20 seconds before a 32-bit count of milliseconds wraps around.
AGED_UPTIME_SECONDS = 73 * 2**32 // 1000 - 20
_hosts = itertools.count(2)


@functools.lru_cache
def library():
    path = scratch("machine.so")
    compiler = next(filter(shutil.which, ("cc", "gcc", "clang")))
    subprocess.run([compiler, "-shared", "-fPIC", "-o", path, pathlib.Path(__file__).with_suffix(".c"), "-ldl"], check=True)
    return path


class Machine:
    def __init__(self, is_aged=False):
        self.is_aged = is_aged
        folder = pathlib.Path(scratch("machine")).resolve()
        self.volume, self.journals, self.settings = folder / "volume", folder / "journals", folder / "settings"
        self.journals.mkdir(parents=True)
        self.settings.write_bytes(bytes(8 * len(SETTINGS)))
        self.address = "127.0.0.%d" % next(_hosts)
        self.set(address=int(ipaddress.ip_address(self.address)), sync_milliseconds=SYNC_MILLISECONDS)
        if is_aged:
            self.set(uptime_seconds=AGED_UPTIME_SECONDS - int(time.monotonic()))

    @property
    def env(self):
        return dict(os.environ, LD_PRELOAD=library(), CHAOS_SETTINGS=self.settings, CHAOS_VOLUME=self.volume, CHAOS_JOURNALS=self.journals,
                    CHAOS_AGED=str(int(self.is_aged)), ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0")

    def set(self, **settings):
        with open(self.settings, "r+b") as file:
            for name, value in settings.items():
                os.pwrite(file.fileno(), struct.pack("q", value), 8 * SETTINGS.index(name))

    def sync(self):
        """Makes everything on the volume durable."""
        for journal in self.journals.iterdir():
            journal.unlink()

    def erase(self):
        shutil.rmtree(self.volume, ignore_errors=True)
        self.sync()

    def lose_power(self, surviving):
        """Undoes the unsynced writes of each file, except for the first `surviving(count)` blocks. Returns the number of lost blocks."""
        lost = 0
        for path in filter(pathlib.Path.is_file, self.volume.rglob("*")):
            journal = self.journals / str(path.stat().st_ino)
            if journal.exists() and path.stat().st_size:
                content = journal.read_bytes()
                records = list(RECORD.iter_unpack(content[:len(content) - len(content) % RECORD.size]))
                with open(path, "r+b") as file:
                    lost += undo(file.fileno(), records[surviving(len(records)):])
                journal.unlink()
        self.sync()
        return lost


def undo(file, records):
    durable = []
    for offset, length, old_size, is_durable, old_bytes in reversed(records):
        if is_durable:
            durable.append((os.pread(file, length, offset), offset))
            continue
        os.pwrite(file, old_bytes[:length], offset)
        if offset + length > old_size:
            os.ftruncate(file, old_size)
    for content, offset in reversed(durable):
        os.pwrite(file, content, offset)
    return len(records) - len(durable)
