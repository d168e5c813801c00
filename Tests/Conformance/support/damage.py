"""Damage to a member's files: the pages of its store, the records of its log, its snapshots."""
import contextlib
import ctypes
import glob
import mmap
import os
import signal
import struct

from support.lib import until

PAGE = os.sysconf("SC_PAGE_SIZE")
HEADER = 16
NO_PAGE = 2**64 - 1
# Offsets in a meta page. As LMDB 0.9: mdb.c, MDB_meta.
MAGIC, VERSION, PAGE_SIZE, FREE_ROOT, MAIN_ROOT, LAST_PAGE, TRANSACTION = 16, 20, 40, 80, 128, 136, 144


def snap_directory(member):
    return os.path.join(member.data, "member", "snap")


def store_path(member):
    return os.path.join(snap_directory(member), "db")


def wal_directory(member):
    if "--wal-dir" in member.flags:
        return member.flags[member.flags.index("--wal-dir") + 1]
    return os.path.join(member.data, "witness" if "--witness" in member.flags else "member", "wal")


def newest(directory, suffix):
    return max(glob.glob(os.path.join(directory, "*" + suffix)))


def flip(path, offset, mask=1):
    with open(path, "r+b", buffering=0) as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ mask]), offset)


def flip_text(path, text, place=-1, mask=1):
    """Changes one byte of each copy of the text."""
    # Not with mmap: before Python 3.11.5 its `find` reads one byte past the end of the mapping, and may crash.
    with open(path, "r+b") as file:
        content = file.read()
        found = content.find(text)
        assert found >= 0, "%s lacks %r" % (path, text)
        while found >= 0:
            offset = found + place % len(text)
            os.pwrite(file.fileno(), bytes([content[offset] ^ mask]), offset)
            found = content.find(text, found + 1)


@contextlib.contextmanager
def frozen(member):
    """The files of a running member stand still meanwhile."""
    def states():
        for path in glob.glob("/proc/%d/task/*/stat" % member.process.pid):
            with contextlib.suppress(OSError), open(path) as stat:
                yield stat.read().rsplit(") ", 1)[1][0]
    member.process.send_signal(signal.SIGSTOP)
    try:
        until(lambda: set(states()) <= {"T"})
        yield
    finally:
        member.process.send_signal(signal.SIGCONT)


class Store:
    """The newest commit of a store that nobody writes. All places are offsets in the file."""

    def __init__(self, member):
        self.path = store_path(member)
        with open(self.path, "rb") as file:
            self.content = file.read()
        self.meta = max((0, PAGE), key=lambda page: self.number("Q", page + TRANSACTION))
        self.roots = {"free": self.number("Q", self.meta + FREE_ROOT), "main": self.number("Q", self.meta + MAIN_ROOT)}
        for name, _, value, _ in self.pairs("main"):
            self.roots[name.decode()] = self.number("Q", value + 40)

    def number(self, kind, offset):
        return struct.unpack_from("<" + kind, self.content, offset)[0]

    def is_leaf(self, page):
        return self.number("H", page + 10) & 2

    def elements(self, page):
        return [page + self.number("H", page + place) for place in range(HEADER, self.number("H", page + 12), 2)]

    def pages(self, table):
        """Each branch comes before its children."""
        waiting = [] if self.roots[table] == NO_PAGE else [self.roots[table] * PAGE]
        while waiting:
            page = waiting.pop()
            yield page
            if not self.is_leaf(page):
                waiting += [self.number("I", element) * PAGE for element in reversed(self.elements(page))]

    def pairs(self, table):
        """(key, place of the key, place of the value, length of the value)."""
        for page in filter(self.is_leaf, self.pages(table)):
            for element in self.elements(page):
                length, flags, key_length = struct.unpack_from("<IHH", self.content, element)
                value = element + 8 + key_length
                yield self.content[element + 8:value], element + 8, self.number("Q", value) * PAGE + HEADER if flags & 1 else value, length

    def pair(self, table, text):
        """The first pair with this text in its key or its value."""
        return next(pair for pair in self.pairs(table) if text in pair[0] or text in self.content[pair[2]:pair[2] + pair[3]])

    def lowest_branch(self):
        """The branch above the oldest rows."""
        pages = self.pages("key")
        branch = next(pages)
        for page in pages:
            if self.is_leaf(page):
                return branch
            branch = page

    def random_place(self, random):
        """A byte in use. Every table is as likely as the rows, and so is every kind of page; headers are more likely than their size."""
        table = random.choice(["meta pages", "key", "key", "key", *[name for name, root in self.roots.items() if root != NO_PAGE]])
        if table == "meta pages":
            return table, random.choice((0, PAGE)) + random.randrange(TRANSACTION + 8)
        pages = list(self.pages(table))
        page = random.choice(random.choice([pages, [page for page in pages if not self.is_leaf(page)] or pages]))
        return table, random.choice([
            page + random.randrange(HEADER), page + random.randrange(HEADER, self.number("H", page + 12)),
            random.choice(self.elements(page)) + random.randrange(10), page + random.randrange(self.number("H", page + 14), PAGE)])


class Value(ctypes.Structure):
    _fields_ = [("size", ctypes.c_size_t), ("data", ctypes.c_char_p)]


def remove_rows(member, choose):
    """Removes the rows that `choose` picks from the list of all."""
    write_rows(member, dict.fromkeys(choose([pair[0] for pair in Store(member).pairs("key")])))


def replace_text(member, text, other):
    """Changes the first row that has this text."""
    store = Store(member)
    key, _, place, length = store.pair("key", text)
    write_rows(member, {key: store.content[place:place + length].replace(text, other)})


def write_rows(member, records):
    """Writes records by their keys through LMDB itself; None removes a row. The member takes the commit for one of an earlier release and
    computes its checksums anew. So the copy is intact, and differs from the others as it would after a bug."""
    lmdb, environment, transaction, table = ctypes.CDLL("liblmdb.so.0"), ctypes.c_void_p(), ctypes.c_void_p(), ctypes.c_uint()
    no_subdirectory = 0x4000

    def call(name, *arguments):
        code = getattr(lmdb, name)(*arguments)
        assert code == 0, "%s: %d" % (name, code)
    call("mdb_env_create", ctypes.byref(environment))
    try:
        call("mdb_env_set_maxdbs", environment, 20)
        call("mdb_env_open", environment, store_path(member).encode(), no_subdirectory, 0o600)
        call("mdb_txn_begin", environment, None, 0, ctypes.byref(transaction))
        call("mdb_dbi_open", transaction, b"key", 0, ctypes.byref(table))
        for key, record in records.items():
            if record is None:
                call("mdb_del", transaction, table, ctypes.byref(Value(len(key), key)), None)
            else:
                call("mdb_put", transaction, table, ctypes.byref(Value(len(key), key)), ctypes.byref(Value(len(record), record)), 0)
        call("mdb_txn_commit", transaction)
    finally:
        lmdb.mdb_env_close(environment)


def log_records(path):
    """(type, place, length) of each record of a log's file."""
    with open(path, "rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as content:
        place, found = 0, []
        while place + 10 <= len(content) and (word := struct.unpack_from("<Q", content, place)[0]):
            length = word & (2**56 - 1)
            found.append((content[place + 9], place + 8, length))
            place += 8 + length + (word >> 56 & 7)
        return found


def flip_record(member, kind):
    """Changes the last byte of the first record of this type, in the newest file that has one."""
    for path in sorted(glob.glob(os.path.join(wal_directory(member), "*.wal")), reverse=True):
        for _, place, length in [record for record in log_records(path) if record[0] == kind][:1]:
            return flip(path, place + length - 1)
    raise AssertionError("the log has no record of type %d" % kind)
