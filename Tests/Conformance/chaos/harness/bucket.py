"""An S3 bucket with the quirks of real stores. Its objects are the files of a directory, so that steps treat both targets alike."""
import collections.abc
import contextlib
import os
import pathlib
import time

from support import object_store
from support.lib import scratch

NAMES_PER_PAGE = 3


class Files(collections.abc.MutableMapping):
    def __init__(self, folder, prefix):
        self.folder, self.prefix = pathlib.Path(folder), prefix + "/"

    def path(self, key):
        return self.folder / key.removeprefix(self.prefix)

    def __getitem__(self, key):
        try:
            return self.path(key).read_bytes()
        except FileNotFoundError:
            raise KeyError(key) from None

    def __setitem__(self, key, content):
        upload = pathlib.Path(scratch("upload"))
        upload.write_bytes(content)
        self.path(key).parent.mkdir(parents=True, exist_ok=True)
        upload.replace(self.path(key))

    def __delitem__(self, key):
        self.path(key).unlink()

    def __iter__(self):
        return (self.prefix + os.path.relpath(os.path.join(place, name), self.folder) for place, _, names in os.walk(self.folder) for name in names)

    def __len__(self):
        return sum(1 for _ in self)


class Bucket(object_store.ObjectStore):
    """The quirk "apostrophe" puts one into the prefix, and "old-listing" supports only the first version of ListObjects."""

    def __init__(self, folder, quirk):
        super().__init__()
        prefix = "bob's" if quirk == "apostrophe" else "etcd"
        self.objects, self.target, self.has_tokens = Files(folder, prefix), "s3://backups/" + prefix, quirk != "old-listing"
        self.before, self.completion_seconds = self.require_folder, 0
        self.server.RequestHandlerClass = Handler

    def require_folder(self, _request):
        if not self.objects.folder.exists():
            raise object_store.Refusal(404, "NoSuchBucket", "The specified bucket does not exist")

    def listed(self, query):
        after = bytes.fromhex(query.get("continuation-token", "")).decode() if self.has_tokens else query.get("marker", "")
        keys = sorted(key for key in self.objects if key.startswith(query["prefix"]) and key > after)
        page = keys[:max(NAMES_PER_PAGE, len(keys) // 4)]
        text = "".join("<Contents><Key>%s</Key><Size>%d</Size></Contents>" % (key, self.objects.path(key).stat().st_size) for key in page)
        if page != keys:
            text += "<IsTruncated>true</IsTruncated>" + "<NextContinuationToken>%s</NextContinuationToken>" % page[-1].encode().hex() * self.has_tokens
        return ("<ListBucketResult>%s</ListBucketResult>" % text.replace("'", "&#39;")).encode()


class Handler(object_store.Handler):
    def do_POST(self):  # noqa: N802
        """S3 sends blanks while it completes a multipart upload. This store abandons the upload if the client leaves."""
        store = self.server.store
        if "uploadId" not in self.path:
            return self.serve()
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.send_header("Connection", "close")
        self.end_headers()
        with contextlib.suppress(ConnectionError):
            for _ in range(0, store.completion_seconds, 5):
                time.sleep(5)
                self.wfile.write(b" ")
            self.wfile.write(store.answer("POST", self.path, self.headers, body)[0])
