"""Makes an OCI image layout of the unpacked archives, without a container engine.

usage: image.py DIRECTORY ETCD-VERSION UNPACKED-ARCHIVE...

The name of each archive's folder ends with its architecture.
Programs lie where the images of etcd have them, so manifests that name /usr/local/bin/etcd or `etcd` start as they are.
`skopeo copy oci:DIRECTORY docker-daemon:etcd:3.7` or `podman pull oci:DIRECTORY` loads the image.
"""
import glob, gzip, hashlib, io, json, os, platform, shutil, sys, tarfile

PREFIX = "usr/local/"
# What the C library needs at run time, unless the programs are static.
C_LIBRARY = ["libc.so.6", "libm.so.6", "libdl.so.2", "libpthread.so.0", "librt.so.1", "libresolv.so.2", "libnss_dns.so.2", "libnss_files.so.2"]
CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt"
TEXTS = {
    "etc/passwd": "root:x:0:0:root:/:/sbin/nologin\netcd:x:100:101:etcd:/var/lib/etcd:/sbin/nologin\n",
    "etc/group": "root:x:0:\netcd:x:101:\n",
    # Without this, glibc uses only the first line of a name in /etc/hosts.
    "etc/host.conf": "multi on\n",
    "etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
}


class Layer:
    """A tar file whose bytes depend only on what is in it."""

    def __init__(self):
        self.buffer, self.known = io.BytesIO(), set()
        self.tar = tarfile.open(fileobj=self.buffer, mode="w", format=tarfile.PAX_FORMAT)

    def directory(self, name, mode=0o755):
        if not name or name in self.known:
            return
        self.directory(os.path.dirname(name))
        self.known.add(name)
        entry = tarfile.TarInfo(name)
        entry.type, entry.mode = tarfile.DIRTYPE, mode
        self.tar.addfile(entry)

    def file(self, name, data, mode=0o644):
        self.directory(os.path.dirname(name))
        entry = tarfile.TarInfo(name)
        entry.size, entry.mode = len(data), mode
        self.tar.addfile(entry, io.BytesIO(data))

    def bytes(self):
        self.tar.close()
        return self.buffer.getvalue()


def c_library():
    machine = platform.machine()
    loader = glob.glob("/lib64/ld-linux-*.so.*") or glob.glob("/lib/ld-linux-*.so.*")
    if not loader:
        sys.exit("found no loader of the C library in /lib64 or /lib: build the image on Debian")
    yield loader[0], 0o755
    for name in C_LIBRARY:
        yield "/lib/%s-linux-gnu/%s" % (machine, name), 0o644


def layer(root: str) -> bytes:
    out = Layer()
    wanted = ("bin/", "lib/etcd-swift/", *("share/doc/etcd-swift/" + name for name in ("copyright", "licenses/", "sbom.cdx.json")))
    for name in sorted(glob.glob("**", root_dir=root, recursive=True)):
        if name.startswith(wanted) and os.path.isfile(path := os.path.join(root, name)):
            out.file(PREFIX + name, open(path, "rb").read(), 0o755 if name.startswith("bin/") else 0o644)
    if os.path.exists(root + "/lib/etcd-swift"):
        for path, mode in c_library():
            out.file(path.lstrip("/"), open(path, "rb").read(), mode)
    out.file(CERTIFICATES.lstrip("/"), open(CERTIFICATES, "rb").read())
    for name, text in TEXTS.items():
        out.file(name, text.encode())
    out.directory("tmp", 0o1777)
    out.directory("var/lib/etcd", 0o700)
    return out.bytes()


def main(directory: str, version: str, *roots: str) -> None:
    shutil.rmtree(directory, ignore_errors=True)
    blobs = os.path.join(directory, "blobs", "sha256")
    os.makedirs(blobs)

    def store(data, kind):
        digest = hashlib.sha256(data).hexdigest()
        with open(os.path.join(blobs, digest), "wb") as blob:
            blob.write(data)
        return {"mediaType": "application/vnd.oci.image." + kind, "digest": "sha256:" + digest, "size": len(data)}

    images = []
    for root in roots:
        files = layer(root)
        packed = store(gzip.compress(files, 6, mtime=0), "layer.v1.tar+gzip")
        architecture = root.rpartition("-")[2]
        config = {
            "architecture": architecture, "os": "linux",
            "config": {"Cmd": ["/usr/local/bin/etcd"], "Env": ["PATH=/usr/local/bin", "ETCD_DATA_DIR=/var/lib/etcd", "DEFAULT_ETCD_DATA_DIR=/var/lib/etcd"], "WorkingDir": "/",
                       "ExposedPorts": {"2379/tcp": {}, "2380/tcp": {}}, "Volumes": {"/var/lib/etcd": {}}},
            "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(files).hexdigest()]}}
        manifest = {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
                    "config": store(json.dumps(config).encode(), "config.v1+json"), "layers": [packed]}
        print("%s, %s: %d MiB, %d MiB unpacked" % (directory, architecture, packed["size"] >> 20, len(files) >> 20))
        images.append(dict(store(json.dumps(manifest).encode(), "manifest.v1+json"), platform={"architecture": architecture, "os": "linux"}))
    index = {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json", "manifests": images}
    top = images[0] if len(images) == 1 else store(json.dumps(index).encode(), "index.v1+json")
    entry = dict(top, annotations={"org.opencontainers.image.ref.name": version})
    for name, content in (("index.json", {"schemaVersion": 2, "manifests": [entry]}), ("oci-layout", {"imageLayoutVersion": "1.0.0"})):
        with open(os.path.join(directory, name), "w") as file:
            json.dump(content, file)


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    main(*sys.argv[1:])
