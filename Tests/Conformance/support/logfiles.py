"""Writes the log of a stopped member anew, with other entries: what another release of etcd would have written."""
import glob, struct
from support.lib import *

TABLE = []
for byte in range(256):
    for _ in range(8):
        byte = (byte >> 1) ^ 0x82F63B78 if byte & 1 else byte >> 1
    TABLE.append(byte)
METADATA, ENTRY, STATE, CRC, SNAPSHOT = range(1, 6)


def crc32c(crc, data):
    crc ^= 0xFFFFFFFF
    for byte in data:
        crc = TABLE[(crc ^ byte) & 0xFF] ^ (crc >> 8)
    return crc ^ 0xFFFFFFFF


def records(content):
    """(type, data) of each record. The top byte of the length word says how many bytes fill up its frame."""
    place = 0
    while place + 8 <= len(content):
        word, = struct.unpack_from("<Q", content, place)
        if word == 0:
            return
        length, filling = word & ((1 << 56) - 1), (word >> 56) & 7 if word >> 63 else 0
        record = message("Record")()
        record.ParseFromString(content[place + 8:place + 8 + length])
        yield record.type, record.data if record.HasField("data") else None
        place += 8 + length + filling


def frame(kind, crc, data):
    record = message("Record")(type=kind, crc=crc)
    if data is not None:
        record.data = data
    content = record.SerializeToString()
    filling = -len(content) % 8
    return struct.pack("<Q", len(content) | ((0x80 | filling) << 56 if filling else 0)) + content + bytes(filling)


def rewrite(directory, change, change_snapshot=lambda data: data):
    """`change` gets the data of each normal entry, and returns what is to stand there instead. `change_snapshot` does so for snapshot records."""
    crc = 0
    for path in sorted(glob.glob(os.path.join(directory, "member", "wal", "*.wal"))):
        with open(path, "rb") as f:
            content = f.read()
        out = []
        for kind, data in records(content):
            if kind == ENTRY:
                entry = message("Entry")()
                entry.ParseFromString(data)
                if entry.Type == 0 and entry.Data:
                    entry.Data = change(entry.Data)
                    data = entry.SerializeToString()
            if kind == SNAPSHOT:
                data = change_snapshot(data)
            if kind != CRC:
                crc = crc32c(crc, data or b"")
            out.append(frame(kind, crc, data))
        with open(path, "wb") as f:
            f.write(b"".join(out))
            f.truncate(len(content))


def request_of_36(data):
    """Etcd 3.5 tells attributes and version through the v2 store, 3.6 by requests of their own."""
    request, old = message("InternalRaftRequest")(), message("Request")()
    try:
        request.ParseFromString(data)
        if not request.HasField("v2"):
            return data
        old.CopyFrom(request.v2)
    except Exception:
        old.ParseFromString(data)
    request = message("InternalRaftRequest")()
    request.header.ID = old.ID
    if old.Path == "/0/version":
        request.cluster_version_set.ver = "3.6.0"
    elif old.Path.endswith("/attributes"):
        attributes = json.loads(old.Val)
        request.cluster_member_attr_set.member_ID = int(old.Path.split("/")[3], 16)
        request.cluster_member_attr_set.member_attributes.name = attributes["name"]
        request.cluster_member_attr_set.member_attributes.client_urls.extend(attributes["clientURLs"])
    return request.SerializeToString()
