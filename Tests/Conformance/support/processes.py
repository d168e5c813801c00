"""For the tests of a process that executes a program again."""
import os

from support.lib import Server

# Put it before a command.
WITHOUT_PROC = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none /proc && exec "$@"', "-"]


def open_files(server: Server) -> list[str]:
    """What each descriptor refers to. Sockets are left out, because connections come and go."""
    folder = "/proc/%d/fd/" % server.process.pid
    return sorted(path for name in os.listdir(folder) if "socket:" not in (path := os.path.realpath(folder + name)))
