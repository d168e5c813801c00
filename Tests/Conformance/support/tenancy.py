"""A cluster with proxies that serve tenants, and their clients in each encoding."""
import contextlib
import functools
import http.client
import json
import pathlib
import re
import signal
import ssl

import grpc
from google.protobuf import json_format

from support import pki
from support.callers import PATIENCE, Caller, Refused
from support.clusters import STEADY, Cluster, ClusterMember
from support.fronts import FrontProcess, fetch
from support.lib import OURS, ROOT, Client, free_port, message, pb, scratch, start_all, until, value
from support.websockets import JSONSocket

PASSWORD = "secret"
EVERYTHING = {"key": b"\0", "range_end": b"\0"}


def file_with(content):
    path = pathlib.Path(scratch("file"))
    path.write_bytes(content)
    return str(path)


authority = functools.cache(pki.root)


@functools.cache
def ca_file():
    return file_with(authority().pem)


@functools.cache
def pair_file(name):
    """A certificate and its key. With an empty name, the certificate has no common name."""
    made = pki.make("/CN=" + name if name else "/O=anonymous", authority())
    return file_with(made.pem + made.key_pem())


def server_flags(name):
    return ["--cert-file", pair_file(name), "--key-file", pair_file(name), "--trusted-ca-file", ca_file()]


@functools.cache
def tls_context(name, protocol="http/1.1"):
    context = ssl.create_default_context(cafile=ca_file())
    context.check_hostname = False
    context.load_cert_chain(pair_file(name))
    context.set_alpn_protocols([protocol])
    return context


@functools.cache
def methods():
    """The descriptor of every RPC, by a name such as "KV/Put"."""
    services = [service for module in pb().values() for service in module.DESCRIPTOR.services_by_name.values()]
    return {"%s/%s" % (service.name, method.name): method for service in services for method in service.methods}


@functools.cache
def json_paths():
    source = pathlib.Path(ROOT, "Sources/Common/Wire/Generated/Methods.swift").read_text()
    return {service + "/" + name: path for service, name, path in re.findall(r'\.(\w+)", name: "(\w+)".*Gateway\(\s+paths: \["(.*?)"', source)}


def types(method):
    return message(methods()[method].input_type.name), message(methods()[method].output_type.name)


def under(prefix):
    key = prefix.encode()
    return {"key": key, "range_end": key[:-1] + bytes([key[-1] + 1])}


def tenant(name, **fields):
    """An entry of the tenants file. By default, its user and its prefix are named after it."""
    prefix = {} if "same_keys_as" in fields else {"prefix": "/%s/" % name}
    return {"name": name, "users": [name], **prefix, **{key.replace("_", "-"): setting for key, setting in fields.items()}}


def tenants_text(tenants):
    """The first tenant is on line 2, and each has one line."""
    return "tenants:\n" + "".join("  - %s\n" % json.dumps(each) for each in tenants)


class TenantCaller(Caller):
    """Presents the certificate of `user`, and a token if it has one."""

    def __init__(self, front, user="", token=None):
        super().__init__(front)
        self.user, self.token = user, token

    def __str__(self):
        return "%s, %s" % (super().__str__(), "a token" if self.token else self.user or "no name")

    def put(self, key, content=b"", **fields):
        return self.call("KV/Put", key=key, value=content, **fields).header.revision

    def pairs(self, **fields):
        return {pair.key: pair.value for pair in self.call("KV/Range", **EVERYTHING, **fields).kvs}

    def grant(self):
        return self.call("Lease/LeaseGrant", TTL=600).ID


class GRPC(TenantCaller):
    def __init__(self, front, user="", token=None):
        super().__init__(front, user, token)
        pair = pathlib.Path(pair_file(user)).read_bytes()
        self.client = Client(front.endpoint, grpc.ssl_channel_credentials(authority().pem, pair, pair) if front.has_tls else None)

    def stub(self, shape, method):
        (request, reply), found = types(method), methods()[method]
        return getattr(self.client.channel, shape)("/%s/%s" % (found.containing_service.full_name, found.name), request.SerializeToString, reply.FromString)

    @property
    def options(self):
        return {"metadata": [("token", self.token)] if self.token else None, "timeout": 2 * PATIENCE}

    def begin(self, method, **fields):
        """The future of a unary call."""
        return self.stub("unary_unary", method).future(types(method)[0](**fields), **self.options)

    def open(self, method, metadata=(), **fields):
        return self.replies(self.stub("unary_stream", method)(types(method)[0](**fields), **self.options))

    def stream(self, method, requests):
        """Stays open while the iterator `requests` does. Each request is a dictionary."""
        return self.replies(self.stub("stream_stream", method)((types(method)[0](**fields) for fields in requests), **self.options))

    def replies(self, call):
        self.opened.append(call.cancel)
        try:
            yield from call
        except grpc.RpcError as error:
            raise Refused(error.code().value[0], error.details()) from None


class JSON(TenantCaller):
    @property
    def fields(self):
        return {"Authorization": self.token} if self.token else {}

    def connect(self):
        return http.client.HTTPSConnection("127.0.0.1", self.front.port, timeout=PATIENCE, context=tls_context(self.user))

    @functools.cached_property
    def connection(self):
        """Carries everything but streams, because a handshake costs much more than a request."""
        return self.connect()

    def page(self, path, method="GET", body=None):
        """The status and the text."""
        self.connection.request(method, path, body and body.encode(), self.fields)
        response = self.connection.getresponse()
        return response.status, response.read().decode(errors="replace")

    def open(self, method, metadata=(), **fields):
        request, reply = types(method)
        for found in self.values(json_paths()[method], json_format.MessageToDict(request(**fields), preserving_proto_field_name=True)):
            error = found["error"] if isinstance(found.get("error"), dict) else found
            if "message" in error:
                raise Refused(error.get("code", error.get("grpc_code")), error["message"])
            yield json_format.ParseDict(found.get("result", found), reply(), ignore_unknown_fields=True)
        raise Refused(14, "the connection was closed")

    def values(self, path, body):
        if not path.endswith(("/watch", "/observe")):
            self.opened.append(lambda: None)
            yield from map(json.loads, self.page(path, "POST", json.dumps(body))[1].splitlines())
            return
        connection = self.connect()
        self.opened.append(connection.close)
        connection.request("POST", path, json.dumps(body).encode(), self.fields)
        with contextlib.suppress(ConnectionError, http.client.HTTPException):
            yield from map(json.loads, connection.getresponse())


class WebSocket(JSON):
    def values(self, path, body):
        connection = JSONSocket(self.front.port, path, self.fields.items(), tls=tls_context(self.user))
        self.opened.append(connection.close)
        if connection.status != 101:
            yield json.loads(connection.input.read1())
            return
        connection.send(body)
        with contextlib.suppress(ConnectionError, ValueError):
            yield from iter(connection.receive, None)


ENCODINGS = (GRPC, JSON, WebSocket)


class Member(ClusterMember):
    """Proxies connect to `secure_url`. The test itself uses the port without TLS."""

    listed_proxy = "proxy"

    @functools.cached_property
    def secure_url(self):
        return "https://%s:%d" % (self.link.far if self.link else "127.0.0.1", free_port())

    @property
    def link(self):
        """The SlowLink through which proxies reach it, if any."""
        return getattr(self.cluster, "link", None)

    def secure_flags(self):
        listened = self.secure_url.replace(self.link.far, self.link.near) if self.link else self.secure_url
        return ["--listen-client-urls", "%s,%s" % (self.url, listened), "--advertise-client-urls", self.secure_url, *server_flags(""),
                "--client-cert-auth", *(["--identity-proxies", self.listed_proxy] if self.is_ours else [])]


class TenantProxy(FrontProcess):
    """`features` are flags without their dashes."""

    def __init__(self, site, *features, has_tls=True, has_tenants=True):
        port, own_name = free_port(), "proxy" if has_tenants else ""
        self.name, self.has_tls, self.metrics_url = " ".join(["proxy %d" % port, *features]), has_tls, "http://127.0.0.1:%d" % free_port()
        features = [*features, "tenants-file=%s" % site.file if has_tenants else "share"]
        if site.has_users and "mirror=all" in features:
            features.append("mirror-user=root:" + PASSWORD)
        if getattr(site, "link", None):
            # The members' certificate names only the loopback address.
            features.append("insecure-skip-tls-verify")
        super().__init__([
            OURS, "proxy", "--listen-addr", "127.0.0.1:%d" % port, "--endpoints", ",".join(member.secure_url for member in site.members),
            "--cert", pair_file(own_name), "--key", pair_file(own_name), "--cacert", ca_file(), *(server_flags("") if has_tls else []),
            "--metrics-addr", self.metrics_url, "--data-dir", scratch("proxy"), *("--" + each for each in features)], port)

    def restart(self):
        self.kill()
        super().__init__(self.process.args, self.port)

    def metric(self, name):
        return value(fetch(self.metrics_url + "/proxy/metrics")[1], name)

    def wait_ready(self):
        self.wait_port(int(self.metrics_url.rsplit(":", 1)[1]), PATIENCE)
        for gauge in ["etcd_proxy_tenant_usage_current"] + ["etcd_proxy_mirror_following"] * ("mirror" in self.name):
            assert until(lambda: self.metric(gauge), PATIENCE), "%s is 0:\n%s" % (gauge, self.tail())
        return self

    def report(self, user="root"):
        status, text = JSON(self, user).page("/proxy/tenants")
        assert status == 200, (status, text)
        return json.loads(text)

    def usage(self, name):
        return next(each for each in self.report()["tenants"] if each["name"] == name)

    def reload(self):
        """Sends SIGHUP, and returns what the log says about the tenants."""
        def results():
            return re.findall(r"tenants (?:not )?reloaded.*", pathlib.Path(self.log).read_text())
        before = len(results())
        self.process.send_signal(signal.SIGHUP)
        assert until(lambda: len(results()) > before), self.tail()
        return results()[before]


class Site(Cluster):
    """Members and a tenants file. With `has_users`, authentication is on and each user has permissions on its tenant's prefix."""

    def __init__(self, *tenants, has_users=False, has_passwords=True, binaries=(OURS,), flags=("--unsafe-no-fsync",), link=None):
        self.link = link
        self.peer_scheme, self.flags = "http", ["--bcrypt-cost", "4", *(STEADY if len(binaries) > 1 else ()), *flags]
        self.members = [Member(self, "m%d" % number, binary) for number, binary in enumerate(binaries)]
        self.file, self.has_users = pathlib.Path(scratch("tenants")), False
        self.write(*tenants)
        self.start()
        if has_users:
            self.enable_users(tenants, has_passwords)

    def write(self, *tenants):
        self.file.write_text(tenants_text(tenants))

    def start(self):
        start_all(self.members)
        self.client = Client(self.members[0].endpoint)

    def token(self, user):
        return self.client.call("Auth/Authenticate", name=user, password=PASSWORD).token

    def call(self, method, **fields):
        """A call by root, directly to a member."""
        return self.client.call(method, metadata=[("token", self.token("root"))] if self.has_users else None, **fields)

    def add_user(self, name, keys, has_password=True):
        self.call("Auth/UserAdd", name=name, **{"password": PASSWORD} if has_password else {"options": {"no_password": True}})
        self.call("Auth/RoleAdd", name=name)
        self.call("Auth/RoleGrantPermission", name=name, perm={"permType": "READWRITE", **keys})
        self.call("Auth/UserGrantRole", user=name, role=name)

    def enable_users(self, tenants, has_passwords):
        prefixes = {each["name"]: each.get("prefix") for each in tenants}
        self.add_user("root", EVERYTHING)
        for each in tenants:
            for user in each["users"]:
                self.add_user(user, under(prefixes[each.get("same-keys-as", each["name"])]), has_passwords)
        self.call("Auth/AuthEnable")
        self.has_users = True

    def proxy(self, *features):
        return TenantProxy(self, *features).wait_ready()

    def proxies(self, *features):
        """Two proxies, for what they must agree on."""
        return [self.proxy(*features) for _ in range(2)]

    def pairs(self, prefix=None):
        """Leaves out the members' records of the tenants' compactions."""
        found = self.call("KV/Range", **under(prefix) if prefix else EVERYTHING).kvs
        return {pair.key: pair.value for pair in found if not pair.key.startswith(b"\0tenants/")}

    def measure(self, prefix):
        """The bytes and keys under a prefix, counted from a read."""
        pairs = self.pairs(prefix)
        return {"bytes": sum(len(key) + len(content) for key, content in pairs.items()), "keys": len(pairs)}

    def is_known(self, fronts, name):
        """Whether all these proxies come to report the true usage of a tenant."""
        return until(lambda: all(self.measure("/%s/" % name).items() <= front.usage(name).items() for front in fronts))

    def compacted(self):
        return max(0, self.call("Maintenance/HashKV").compact_revision)
