"""A small S3 server on loopback, with one bucket in memory. It checks every signature and checksum, and refuses what real stores refuse."""
import base64
import collections
import hashlib
import hmac
import http.server
import re
import ssl
import threading
import urllib.parse
from xml.sax.saxutils import escape

from support.lib import free_port, started

SMALLEST_PART = 5 * 1024 * 1024
NAMES_A_PAGE = 100
Request = collections.namedtuple("Request", "method key query is_virtual")


class Refusal(Exception):
    def __init__(self, status, code, text="", headers=()):
        self.status, self.code, self.text, self.headers = status, code, text, dict(headers)


class ObjectStore:
    """
    lock: None; "versions" as Amazon's Object Lock, where a deletion only hides the locked version; or "refuse" as Alibaba's and Google's
          retention, which refuse to delete and to overwrite. Both want a checksum on each upload.
    hosts: the code with which it refuses a bucket in the path. Then it is at s3.localhost, and takes no `x-amz-checksum-` headers.
    pair: a file with a certificate and its key.

    `before` is called with each `Request`, and may wait or raise a `Refusal`. `env` has the keys and the address, as AWS's tools read them.
    """

    def __init__(self, bucket="backups", lock=None, hosts=None, pair=None, address="127.0.0.1"):
        self.bucket, self.lock, self.hosts, self.port = bucket, lock, hosts, free_port()
        self.objects, self.versions, self.uploads, self.requests = {}, [], {}, []
        self.keys = {"KEY": ("the/secret+", None)}  # with the secret and the session token
        self.before, self.mutex = lambda request: None, threading.Lock()
        self.url = "%s://%s:%d" % ("https" if pair else "http", "s3.localhost" if hosts else address, self.port)
        self.env = {"AWS_ACCESS_KEY_ID": "KEY", "AWS_SECRET_ACCESS_KEY": "the/secret+", "AWS_SESSION_TOKEN": "",
                    "AWS_ENDPOINT_URL_S3": self.url, "AWS_EC2_METADATA_DISABLED": "true", "no_proxy": "*"}
        self.server = Listener((address, self.port), Handler)
        self.server.store = self
        if pair:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(pair)
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        started(self)

    def kill(self):
        self.server.shutdown()
        self.server.server_close()

    def names(self, suffix):
        with self.mutex:
            return sorted(key for key in self.objects if key.endswith(suffix))

    def answer(self, method, target, headers, body):
        """The body and the headers of the reply."""
        path, _, query = target.partition("?")
        query = dict(urllib.parse.parse_qsl(query, keep_blank_values=True))
        host, key = headers["Host"].rpartition(":")[0], urllib.parse.unquote(path[1:])
        is_virtual = host.endswith(".s3.localhost")
        if self.hosts and not is_virtual:
            raise Refusal(403, self.hosts, "Please use virtual hosted style to access.")
        bucket, _, key = (host.removesuffix(".s3.localhost"), "", key) if is_virtual else key.partition("/")
        self.check_signature(method, path, query, headers, body)
        if bucket != self.bucket:
            raise Refusal(404, "NoSuchBucket", "The specified bucket does not exist")
        if method == "PUT":
            self.check_checksum(headers, body)
        request = Request(method, key, query, is_virtual)
        self.requests.append(request)
        self.before(request)
        with self.mutex:
            if "uploads" in query or "uploadId" in query:
                return self.in_parts(request, body)
            return self.whole(request, body) if key else self.listed(query), {}

    def check_signature(self, method, path, query, headers, body):
        found = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=([^/]+)/(\S+), ?SignedHeaders=(\S+), ?Signature=(\w+)", headers.get("Authorization", ""))
        if not found or found[1] not in self.keys:
            raise Refusal(403, "InvalidAccessKeyId", "The AWS Access Key Id you provided does not exist in our records.")
        (secret, token), scope, names = self.keys[found[1]], found[2], found[3].split(";")
        if headers["x-amz-security-token"] != token:
            raise Refusal(400, "InvalidToken", "The provided token is malformed or otherwise invalid.")
        if any(name.lower().startswith(("x-amz-", "host")) and name.lower() not in names for name in headers):
            raise Refusal(403, "AccessDenied", "There were headers present in the request which were not signed")
        digest = hashlib.sha256(body).hexdigest()
        if headers["x-amz-content-sha256"] != digest:
            raise Refusal(400, "XAmzContentSHA256Mismatch")
        canonical = [method, urllib.parse.quote(urllib.parse.unquote(path)), urllib.parse.urlencode(sorted(query.items()), quote_via=urllib.parse.quote),
                     *("%s:%s" % (name, headers.get(name, "").strip()) for name in sorted(names)), "", found[3], digest]
        text = "\n".join(["AWS4-HMAC-SHA256", headers["x-amz-date"], scope, hashlib.sha256("\n".join(canonical).encode()).hexdigest()])
        signature = ("AWS4" + secret).encode()
        for part in [*scope.split("/"), text]:
            signature = hmac.digest(signature, part.encode(), "sha256")
        if signature.hex() != found[4]:
            raise Refusal(403, "SignatureDoesNotMatch", "The request signature we calculated does not match the signature you provided.")

    def check_checksum(self, headers, body):
        is_newer = any(name.lower().startswith("x-amz-checksum-") for name in headers)
        if is_newer and self.hosts:
            raise Refusal(400, "InvalidArgument", "Unsupported header 'x-amz-checksum-' received for this API call.")
        if self.lock and not is_newer and "Content-MD5" not in headers:
            raise Refusal(400, "InvalidRequest", "Content-MD5 OR x-amz-checksum- HTTP header is required for Put requests with Object Lock parameters")
        if "Content-MD5" in headers and base64.b64decode(headers["Content-MD5"]) != hashlib.md5(body).digest():
            raise Refusal(400, "BadDigest", "The Content-MD5 you specified did not match what we received.")

    def whole(self, request, body):
        if request.method != "GET":
            self.replace(request.key, body if request.method == "PUT" else None)
            return b""
        if request.key not in self.objects:
            raise Refusal(404, "NoSuchKey", "The specified key does not exist.")
        return self.objects[request.key]

    def replace(self, key, content):
        if key in self.objects:
            if self.lock == "refuse":
                raise Refusal(409, "FileImmutable", "The object you specified is immutable.")
            self.versions.append((key, self.objects.pop(key)))
        if content is not None:
            self.objects[key] = content

    def listed(self, query):
        keys = sorted(key for key in self.objects if key.startswith(query["prefix"]) and key > query.get("continuation-token", ""))
        spell = urllib.parse.quote if "encoding-type" in query else lambda key: escape(key, {"\x01": "&#x1;"})
        page = "".join("<Contents><Key>%s</Key><Size>%d</Size></Contents>" % (spell(key), len(self.objects[key])) for key in keys[:NAMES_A_PAGE])
        if "encoding-type" in query:
            page += "<EncodingType>url</EncodingType>"
        if len(keys) > NAMES_A_PAGE:
            page += "<IsTruncated>true</IsTruncated><NextContinuationToken>%s</NextContinuationToken>" % escape(keys[NAMES_A_PAGE - 1])
        return ("<ListBucketResult>%s</ListBucketResult>" % page).encode()

    def in_parts(self, request, body):
        if request.method == "GET":
            rows = ["<Upload><Key>%s</Key><UploadId>%s</UploadId></Upload>" % (escape(upload["key"]), name)
                    for name, upload in self.uploads.items() if upload["key"].startswith(request.query["prefix"])]
            return ("<ListMultipartUploadsResult>%s</ListMultipartUploadsResult>" % "".join(rows)).encode(), {}
        if "uploads" in request.query:
            name = "an/upload+%d" % len(self.requests)
            self.uploads[name] = {"key": request.key}
            return b"<InitiateMultipartUploadResult><UploadId>%s</UploadId></InitiateMultipartUploadResult>" % name.encode(), {}
        name = request.query["uploadId"]
        if name not in self.uploads:
            raise Refusal(404, "NoSuchUpload")
        if request.method == "PUT":
            tag = '"%s"' % hashlib.md5(body).hexdigest()
            self.uploads[name][request.query["partNumber"], tag] = body
            return b"", {"ETag": tag}
        if request.method == "POST":
            parts = [self.uploads[name].get(part) for part in re.findall(r"<PartNumber>(\d+)</PartNumber><ETag>(.*?)</ETag>", body.decode())]
            if not parts or None in parts:
                raise Refusal(400, "InvalidPart")
            if any(len(part) < SMALLEST_PART for part in parts[:-1]):
                raise Refusal(400, "EntityTooSmall")
            # As Cloudflare R2.
            if len({len(part) for part in parts[:-1]}) > 1 or len(parts[-1]) > len(parts[0]):
                raise Refusal(400, "InvalidPart", "All non-trailing parts must have the same length.")
            self.replace(request.key, b"".join(parts))
        del self.uploads[name]
        return b"<CompleteMultipartUploadResult/>", {}


class Listener(http.server.ThreadingHTTPServer):
    def handle_error(self, request, address):
        """Clients are killed, and refuse certificates."""


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def serve(self):
        body, status = self.rfile.read(int(self.headers.get("Content-Length", 0))), 200
        try:
            content, headers = self.server.store.answer(self.command, self.path, self.headers, body)
        except Refusal as refusal:
            status, headers = refusal.status, refusal.headers
            content = ("<Error><Code>%s</Code><Message>%s</Message></Error>" % (refusal.code, refusal.text)).encode() if refusal.code else b""
        self.send_response(status)
        for name, text in {**headers, "Content-Length": len(content)}.items():
            self.send_header(name, text)
        self.end_headers()
        self.wfile.write(content)

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def log_message(self, *words):
        pass
