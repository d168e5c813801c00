"""The processes of one run, and the means to operate them and to wait for them."""
import contextlib
import os
import pathlib
import time

from harness.bucket import Bucket
from harness.certificates import Certificates
from harness.clients import put
from harness.collector import Collector
from harness.connection import Connection, Failed, fetch
from harness.history import PREFIX, Get, Operation, Outage, Violation
from harness.network import Network
from harness.processes import LEASING_PREFIX, PASSWORD, PATIENCE_SECONDS, TENANTS, Front, Member
from support.lib import NEWER, OURCTL, OURS, OURUTL, run, scratch


def may_be_leader(member):
    try:
        return "\netcd_server_is_leader 0\n" not in fetch(member, "/metrics", timeout=1)
    except Failed:
        return True


class Cluster:
    def __init__(self, plan):
        self.plan, self.network, self.binary = plan, Network(), plan.first_binary
        self.halted, self.outage_start = set(), None
        self.certificates = Certificates() if plan.tls else None
        self.ctl, self.utl = OURCTL, OURUTL
        self.backup_folder, self.tool_state = scratch("backups"), scratch("state")
        os.mkdir(self.backup_folder)
        self.secret_file = scratch("secret")
        pathlib.Path(self.secret_file).write_text(os.urandom(32).hex())
        self.tenants_file = scratch("tenants")
        pathlib.Path(self.tenants_file).write_text(TENANTS)
        self.bucket = Bucket(self.backup_folder, plan.bucket) if plan.bucket else None
        self.backup_target = self.bucket.target if self.bucket else self.backup_folder
        if self.bucket:
            os.environ.update(self.bucket.env)
        self.timeline, self.violations, self.processes = [], [], []
        self.collector = Collector(self.violations) if plan.tracing else None
        # These belong to the current timeline; see workload.py.
        self.history, self.auditor, self.clients = None, None, []
        self.backed_up_from = self.backed_up_through = 0
        self.operation_count = 0
        self.members = [self.new_member(number) for number in range(plan.members)]
        if plan.witness:
            self.members.append(Member(self, "witness", self.binary, ["--witness"]))
        self.fronts = [Front(self, kind, OURS) for kind in plan.fronts]

    def new_member(self, number):
        plan, name = self.plan, "m%d" % number
        if plan.go_member and number == 1:
            return Member(self, name, NEWER)
        flags = ["--snapshot-count", "40", "--experimental-snapshot-catchup-entries", "10"] if plan.short_log else []
        if number < len(plan.priorities):
            flags += ["--leader-priority", str(plan.priorities[number])]
        if plan.backups:
            flags += ["--backup-dir", self.backup_target, "--backup-interval", "30s" if plan.short_log else "6h", "--backup-retention", "168h"]
        return Member(self, name, self.binary, flags)

    @property
    def data_members(self):
        return [member for member in self.members if not member.is_witness]

    @property
    def endpoints(self):
        return self.data_members + self.fronts

    @property
    def initial(self):
        return ",".join("%s=%s" % (member.name, member.peer_url) for member in self.members)

    @property
    def join_flags(self):
        return ["--join", ",".join(member.peer_url for member in self.members)] if self.plan.joins else []

    def url(self, port):
        return "%s://127.0.0.1:%d" % ("https" if self.certificates else "http", port)

    def note(self, text):
        """Adds a line to the timeline, with the clock of the logs and that of the history."""
        self.timeline.append("%s %.2f %s" % (time.strftime("%H:%M:%S"), time.monotonic(), text))
        print(self.timeline[-1], flush=True)

    def supervise(self):
        for process in self.processes:
            if process.should_run and not process.is_up():
                if not process.may_exit:
                    raise Violation("crashes", "%s exited with %d" % (process, process.process.returncode))
                self.note("  %s exited with %d, and is restarted" % (process, process.process.returncode))
                time.sleep(1)
                process.start()

    def wait(self, what, attempt, check="recovery", pause_seconds=0.3, extra_seconds=0):
        """The first true result of `attempt`, which may raise `Failed`."""
        deadline, error = time.monotonic() + self.plan.patience_seconds + extra_seconds, None
        while time.monotonic() < deadline:
            self.supervise()
            try:
                if result := attempt():
                    return result
            except Failed as failure:
                error = failure
            time.sleep(pause_seconds)
        raise Violation(check, "waited %d s for %s; last error: %s" % (self.plan.patience_seconds + extra_seconds, what, error))

    def hold(self, seconds):
        """Lets the clients work under the current faults."""
        time.sleep(seconds)
        self.supervise()

    @contextlib.contextmanager
    def halting(self, victims):
        """Surrounds a period in which these processes are certainly killed or paused, and records when that leaves no quorum."""
        self.halted.update(victims)
        if self.outage_start is None and self.is_majority_halted():
            self.outage_start = time.monotonic()
        yield
        halted, end = set(self.halted), time.monotonic()
        self.halted.difference_update(victims)
        if self.outage_start is not None and not self.is_majority_halted():
            # A paused member may continue as the leader.
            may_lead = any(member.is_up() and (member in halted or may_be_leader(member)) for member in self.members)
            self.history.outages.append(Outage(self.outage_start, end, is_leaderless=not may_lead))
            self.note("  no quorum since %.2f%s" % (self.outage_start, "" if may_lead else ", and no leader"))
            self.outage_start = None

    def is_majority_halted(self):
        return len(self.halted.intersection(self.members)) > len(self.members) // 2

    def call(self, member, method, caller="root", **fields):
        with Connection(member, None if member.is_witness else caller, timeout=10) as connection:
            return connection.call(method, **fields)

    def status(self, member):
        return self.wait("the status of %s" % member, lambda: self.call(member, "Maintenance/Status"))

    def leader(self):
        def leads(member):
            status = self.status(member)
            return status.leader == status.header.member_id
        return self.wait("a leader", lambda: next(filter(leads, self.data_members), None))

    def probe(self, endpoint, key="probe"):
        """A recorded write, or a linearizable read at a readonly proxy. Returns its revision."""
        step = Get(PREFIX + key) if endpoint.is_readonly else put(PREFIX + key)
        with Connection(endpoint, timeout=8) as connection:
            return connection.perform(self.history, Operation([step])).revision

    def wait_serving(self, endpoint, key="probe"):
        return self.wait("%s to serve" % endpoint, lambda: self.probe(endpoint, key))

    def write_many(self, member, count):
        with Connection(member, timeout=8) as connection:
            for _ in range(count):
                self.wait("a write at %s" % member, lambda: connection.perform(self.history, Operation([put(PREFIX + "probe")])))

    def tool(self, *arguments):
        code, out, err = run([str(argument) for argument in arguments], timeout=2 * PATIENCE_SECONDS, input="", env={"XDG_STATE_HOME": self.tool_state})
        if code:
            raise Failed("exit code %d: %s" % (code, out + err))
        return out + err or "done"

    def etcdctl(self, members, *arguments):
        flags = self.certificates.client_flags() if self.certificates else []
        if self.plan.users:
            flags += ["--user", "root:" + PASSWORD]
        return self.tool(self.ctl, "--endpoints", ",".join(member.url for member in members), *flags, *arguments)

    def ensure(self, method, **fields):
        """Changes users or roles while authentication is still disabled."""
        def attempt():
            try:
                return self.call(self.members[0], "Auth/" + method, caller=None, **fields)
            except Failed as error:
                # An attempt that timed out may have been applied.
                if "already exists" in str(error) or "user name is empty" in str(error):
                    return True
                raise
        self.wait(method, attempt)

    def enable_users(self):
        for name in ("root", "app"):
            self.ensure("UserAdd", name=name, password=PASSWORD)
            self.ensure("RoleAdd", name=name)
            self.ensure("UserGrantRole", user=name, role=name)
        for prefix in (PREFIX.encode(), LEASING_PREFIX.encode()):
            self.ensure("RoleGrantPermission", name="app", perm=dict(permType="READWRITE", key=prefix, range_end=prefix[:-1] + b"0"))
        self.ensure("AuthEnable")
