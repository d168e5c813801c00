"""A cluster with `--join` whose members and proxies share one certificate, and whose administrator has only a certificate."""
import contextlib
import http.client
import ssl

from cryptography import x509

from support import pki
from support.fleet import DEFAULT_JOIN, NAME, PATIENCE_SECONDS, Fleet, Host, Load, enter
from support.lib import Score, until
from support.tenancy import file_with


def pair(subject, *names):
    made = pki.make(subject, AUTHORITY, names=[x509.DNSName(name) for name in names])
    return file_with(made.pem + made.key_pem())


AUTHORITY = pki.root()
CA, SHARED, ADMIN = file_with(AUTHORITY.pem), pair("/O=etcd", NAME, "m0.test"), pair("/CN=admin")
PEER_FLAGS = ["--peer-cert-file", SHARED, "--peer-key-file", SHARED, "--peer-trusted-ca-file", CA]


def statuses(host, port, certificate, *requests, headers=None):
    """The statuses of requests on one connection, from an address that DNS does not list. 0 means that it was closed without a response."""
    context, found = ssl.create_default_context(cafile=CA), []
    context.check_hostname = False
    context.load_cert_chain(certificate)
    with contextlib.closing(http.client.HTTPSConnection(host.address, port, context=context, timeout=30)) as connection:
        for request in requests:
            try:
                connection.request(*request.split(), headers=headers or {})
                reply = connection.getresponse()
                reply.read()
            except (ConnectionError, ssl.SSLError):
                return [*found, 0]
            found.append(reply.status)
    return found


def proxies(score):
    fleet = Fleet(*PEER_FLAGS, "--peer-client-cert-auth", "--cluster-size=1", "--join-bootstrap=manual")
    member, = fleet.add("m0")
    member.await_text("cluster init")
    score.equal("a waiting process checks the address", statuses(member, 2380, SHARED, "POST /join"), [0])
    score.check("init needs credentials", "needs credentials" in member.ctl("cluster", "init")[1])
    member.run_printed_command("cluster init")
    member.await_ready()
    member.must("put", "key", "value")
    for kind in ("readonly", "shared", "tcp"):
        proxy = Host(kind, ["etcd", *Load.PROXIES[kind], "--join", NAME, *PEER_FLAGS])
        proxy.start()
        score.check("the %s proxy finds the member" % kind, until(lambda: proxy.ctl("get", "key") == (0, "key\nvalue\n")))
    for request in ("POST /join", "POST /raft", "GET /raft/stream/message/1", "GET /diagnosis", "PUT /cluster/recovery", "POST /members",
                    "GET /members/hashkv", "GET /members/../diagnosis"):
        score.equal(request + " needs a listed address", statuses(member, 2380, SHARED, "GET /members", "GET /history", request), [200, 200, 0])
    score.equal("so does a member's request", statuses(member, 2380, SHARED, "GET /history", headers={"X-Server-From": "1"}), [0])
    score.equal("and another certificate of the CA", statuses(member, 2380, pair("/O=etcd", "other.test"), "GET /members"), [0])


def administrator(score):
    hosts = Fleet(*PEER_FLAGS, "--cert-file", SHARED, "--key-file", SHARED, "--trusted-ca-file", CA, "--client-cert-auth",
                  "--bcrypt-cost=4", "--cluster-size=2", command=DEFAULT_JOIN).add("m0", "m1")
    first, flags = hosts[0], ["--endpoints=https://m0.test:2379", "--cacert", CA, "--cert", ADMIN, "--key", ADMIN]

    def apply(root_password, others, *more):
        root = "{name: root, password-file: %s, roles: [root]}," % file_with(root_password) if root_password else ""
        return first.ctl(*flags, "auth", "apply", "--wait=60s", file_with(("{enabled: true, users: [%s %s]}" % (root, others)).encode()), *more)

    code, text = apply(b"first", "{name: admin, no-password: true, roles: [root]}, {name: app, no-password: true}")
    assert code == 0, text
    assert until(lambda: all(statuses(host, 2379, ADMIN, "GET /readyz") == [200] for host in hosts), PATIENCE_SECONDS)
    # Every request must be accepted. The size is "unknown" until the new leader has chosen it and this member has stored it.
    score.check("a certificate with the role root reads the status",
                until(lambda: "Size: 2" in first.must(*flags, "cluster", "status"), PATIENCE_SECONDS))
    for certificate in (pair("/CN=app"), pair("/CN=nobody"), SHARED):
        score.equal("others do not", statuses(first, 2379, certificate, "GET /cluster", "PUT /cluster/size?voters=3"), [401, 401])
    for header in ("Origin", "Sec-Fetch-Site", "Via", "X-Forwarded-For", "Forwarded", "Grpcgateway-Accept", "Authorization"):
        score.equal("it does not count beside " + header, statuses(first, 2379, ADMIN, "GET /cluster", headers={header: "other"}), [401])
    proxy = Host("proxy", ["etcd", *Load.PROXIES["http"], "--join", NAME, *PEER_FLAGS, "--cert-file", ADMIN, "--key-file", ADMIN,
                           "--trusted-ca-file", CA])
    proxy.start()
    assert until(lambda: proxy.get("/health")[0] == 200, PATIENCE_SECONDS)
    score.equal("a proxy does not lend it to clients", proxy.get("/cluster")[0], 401)
    score.check("it shrinks the cluster", "safe to stop m1" in first.must(*flags, "cluster", "resize", "1", "--require-order"))
    code, text = apply(None, "", "--prune")
    score.check("its user is not pruned without root's password", code == 1 and "its own access" in text, text)
    code, text = apply(b"second", "", "--prune")
    score.check("it rotates that password and prunes itself", code == 0 and first.must(*flags, "--user=root:second", "user", "list") == "root\n", text)


if __name__ == "__main__":
    enter()
    Score("join_certificates").run([proxies, administrator])
