"""Runs the comparisons side by side and tells what failed, what was unsteady and what took longest.

usage: run.py [--proof] [-k WORD] [-j COUNT] [-v] [SCRIPT | FOLDER ...]

  --proof    the long ones, side by side, then those that hold a time or a count against a bound, each alone
  -k WORD    only cases whose name, or whose script's name, holds this word, in any case
  -j COUNT   at most so many processes at a time
  -v         print everything, not only what the failed ones say
  SCRIPT     all of this script, also its part of --proof: `auth`
  FOLDER     all scripts of this folder: `storage`

A case that fails runs a second time, when the others are done. What fails twice has failed. What passes the second time is named as
unsteady: a fault of the test or of the code.
"""
import argparse, concurrent.futures, glob, os, re, resource, signal, subprocess, sys, threading, time
from support import originals

HERE = os.path.dirname(os.path.abspath(__file__))
# The tables below name a script without its folder, so no two scripts may have the same name.
FOLDERS = {os.path.basename(path)[:-3]: os.path.dirname(path) for path in glob.glob("*/*.py", root_dir=HERE) if not path.startswith("support/")}
CORES = os.cpu_count() or 1
# A case waits for servers, time-outs and elections most of its time.
SIDE_BY_SIDE = 10 * CORES
# Beyond so many jobs, the next one waits while more threads than this want a processor or the disk. On a slow machine leases would end, and
# calls time out, between two steps of a case.
CROWD = 2 * CORES
# Beyond so many jobs, the next one starts only while a processor is idle. Jobs that wait now may all need one later.
USUAL_JOBS = 5 * CORES
# A process that takes longer is stuck.
SECONDS_A_PROCESS = 600
# Each case of these is a process of its own. Longest first, so that none is left alone at the end.
SPLIT = ["migration", "leasing", "etcdctl_cluster", "grpc_proxy", "srv_records", "peer_links", "member_replace", "followers", "doctor", "etcdctl_v2",
         "membership", "backups", "v2_cluster", "tokens", "guides", "mirror", "http_proxy", "etcdctl", "auth", "kubernetes_calls", "packages",
         "grpc_upstream", "http_transport", "upgrades", "recovery", "witness", "witness_tools", "leader_priority", "self_repair", "events", "undelete",
         "trust_files", "revoked_access", "readonly", "member_roles", "stale_connections", "namespaces", "mirror_users", "member_metrics"]
SPLIT += ["backup_checks"]
SPLIT += ["backup_histories", "histories", "proxy_history", "checksums", "random_damage"]
# `@3.5` compares with that release of Go etcd, a line without it with Debian 12's 3.4. 3.6 and 3.7 are in no registry: GO_ETCD_36 and
# GO_ETCD_37 name them.
# Each of these is one process: its cases are short, or share their servers.
WHOLE = ["acceptance", "acceptance --at follower LEASE", "acceptance --at grpc-proxy WATCH", "acceptance --at mirror KV", "v2", "http_pages",
         "concurrency", "json_gateway", "data_exchange", "etcdutl", "damaged_logs", "failing_disks", "log_lines", "tcp_gateway", "certificates",
         "grpc_services", "writes_once", "beside_35", "quota", "console keys hostile off deleted certificate", "extreme_inputs", "client_ports", "start_forms", "flags",
         "beside_36_and_37", "range_streams", "flag_values", "large_deletions", "proxy_certificates", "deployments", "watch_history", "formats_of_38",
         "false_alarms", "repair_restarts", "stop_checks", "hidden_faults", "reference_pages"]
# The cases about keys at each kind of endpoint (`endpoints.py`), beside each release, and asked by many at once.
MATRIX = ["acceptance %s--at %s" % (release, kind) for release in ("", "@3.5 ", "@3.6 ", "@3.7 ") for kind in ("follower-of-go", "go-follower")]
MATRIX += ["acceptance --at " + kind for kind in ("follower", "grpc-proxy", "mirror", "http-proxy", "gateway", "readonly-proxy",
                                                  "readonly-proxy-with-users", "readonly-grpc-proxy")]
SHORT_MATRIX = ["acceptance --at %s --at-once 200 KV-15 TXN-11 LEASE-03 LEASE-09" % kind for kind in (
    "member", "follower", "follower-of-go", "go-follower", "grpc-proxy", "mirror", "http-proxy", "gateway")]
SHORT_MATRIX += ["%s --at %s" % (cases, kind) for kind in ("follower", "http-proxy") for cases in (
    "v2 keys fields random history", "grpc_services KV TXN WATCH LEASE", "concurrency CONC-03 CONC-06 CONC-10", "json_gateway GW-04 GW-08 GW-11")]
MIXED = ["beside_36_and_37 @3.6 there_and_back"] + ["beside_36_and_37 @3.7 " + case for case in (
    "there_and_back_37", "in_place", "snapshots", "failing_ranges", "down_and_up", "upgraded", "founded", "joining", "downgraded")]
MIXED += ["range_streams @3.7 original", "kubernetes @3.6 from_36", "kubernetes @3.7 from_37"]
MIXED += ["deployments @3.7 json_forms downgrade_replies", "formats_of_38 @3.7 go_directory go_leader"]
# Long, or much the same as others: of `--proof`, side by side. The longest come first.
LONG = ["crashes 200", "failing_disks again_and_again", "backups clocks", "backups throttled", "console state keyboard full rights fronts lists locks", "packages", "migration"]
LONG += ["backup_checks real_store", "backup_checks hanging", "backup_checks slow_completion"]
LONG += ["health_table three", "health_table witness", "health_table single", "hanging_disks single_member silent_behind_gateway full_disk_with_priority"]
LONG += ["backup_histories bucket releases", "proxy_history long"]
LONG += ["proxy_memory", "kubernetes direct", "kubernetes mirrored"]
LONG += MIXED + MATRIX + ["acceptance @3.5", "leasing together", "leasing sequence", "v2_cluster snapshots", "etcdctl_long_commands",
                          "etcdctl_long_commands @3.5"]
LONG += ["self_repair quiet five large", "self_repair doubtful together", "self_repair rows no_source check_flags kills", "self_repair meta_pages superseded learner witness go_leader secure descriptors"]
LONG += ["leader_priority once_a_minute", "witness takeovers quiet joining beside_go"]
# These have bounds, but they mostly wait, and keep them with a wide margin on a busy machine.
LONG += ["recovery paused", "recovery five filled majority wiped", "console cost"]
LONG += ["etcdctl @3.5 steps", "http_transport readers large_reads", "http_pages @3.5", "live_fuzzing --seconds 2", "random_workloads 1200 12"]
LONG += ["doctor changes", "grpc_services @3.5", "upgrades rolling", "upgrades under_load", "upgrades with_witness"] + SHORT_MATRIX
# These hold a time or a count against a bound: they need the machine for themselves, and run one after another.
PROOF = ["auth guessing load", "grpc_proxy profiles", "request_costs", "large_ranges", "range_streams cost", "slow_readers", "crowded_ports", "bad_clients", "memory_formulas",
         "recovery", "threads", "followers cost long_entry", "grpc_upstream paces", "failing_disks copy_memory", "witness losses costs", "night", "console million",
         "hanging_disks leader leader_beside_witness follower_beside_witness"]


class Job:
    """A process: one script with the cases that it is to run."""

    def __init__(self, script, cases, release=""):
        self.script, self.cases, self.release = script, cases, release
        self.name = " ".join([script] + [release] * bool(release) + (cases if len(cases) == 1 or cases and cases[0].startswith("--") else []))
        self.process = None

    def run(self):
        began = time.time()
        words = ["/usr/bin/python3", path_of(self.script)] + self.cases
        self.process = subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", cwd=HERE,
                                        start_new_session=True, env=variables(self.release))
        alarm = threading.Timer(SECONDS_A_PROCESS, self.stop)
        alarm.start()
        self.output = self.process.stdout.read()
        _, status, usage = os.wait4(self.process.pid, 0)
        self.process.returncode = os.waitstatus_to_exitcode(status)
        alarm.cancel()
        self.processor = usage.ru_utime + usage.ru_stime
        self.seconds = time.time() - began
        counts = re.findall(r"^\w+: (\d+) passed, (\d+) failed$", self.output, re.M)
        self.passed, self.failed = (int(count) for count in counts[-1]) if counts else (0, 0)
        if self.process.returncode and not self.failed:
            self.failed = 1
            if "FAILED" not in self.output:
                self.output += "FAILED %s ended with %d after %d s\n" % (self.name, self.process.returncode, self.seconds)
        return self

    def stop(self):
        """The script ends its servers. One that cannot is killed together with them."""
        if self.process and self.process.returncode is None:
            self.process.terminate()
            killer = threading.Timer(10, self.kill)
            killer.daemon = True
            killer.start()

    def kill(self):
        if self.process.returncode is None:
            os.killpg(self.process.pid, signal.SIGKILL)

    def narrow(self):
        """Before the second run: leaves out the cases that passed, if the failures name theirs."""
        if self.script == "acceptance":
            self.cases = self.cases + [case for case in cases_of(self.script, self.release) if any(case in line for line in self.failures)]

    @property
    def failures(self):
        return re.findall(r"^FAILED .*$", self.output, re.M)

    def report(self, verbose):
        # One call, so that the lines of jobs that end together do not mix.
        said = self.output if verbose or self.failed else ""
        print("%s%-4s %-30s %5d checks %5.1f s, %5.1f s of processor time"
              % (said, "FAIL" if self.failed else "ok", self.name, self.passed + self.failed, self.seconds, self.processor), flush=True)


class Admission:
    """Starts one job at a time, when the machine can carry it."""

    def __init__(self):
        self.turn, self.running, self.is_closed = threading.Lock(), set(), False

    def run(self, job):
        with self.turn:
            while self.is_full() and not self.is_closed:
                pass
            self.running.add(job)
        try:
            return job if self.is_closed else job.run()
        finally:
            self.running.discard(job)

    def is_full(self):
        if len(self.running) < CROWD:
            return False
        return waiting_threads() > (CROWD if len(self.running) < USUAL_JOBS else 0.75 * CORES)


def waiting_threads():
    """How many other threads run, or wait for a processor or the disk: the mean of a fifth of a second."""
    counts = []
    for _ in range(5):
        time.sleep(0.04)
        with open("/proc/stat") as stat:
            counts.append(sum(int(line.split()[1]) for line in stat if line.startswith("procs_")) - 1)
    return sum(counts) / len(counts)


def path_of(script):
    return os.path.join(HERE, FOLDERS[script], script + ".py")


def variables(release):
    """Those by which a script finds the originals of a release."""
    if not release:
        return dict(os.environ)
    server, client = originals.programs(release[1:])
    return dict(os.environ, GO_ETCD=server, GO_ETCDCTL=client)


def cases_of(script, release):
    done = subprocess.run(["/usr/bin/python3", path_of(script), "--list"], stdout=subprocess.PIPE, text=True, cwd=HERE,
                          env=variables(release))
    # A script whose programs are missing says so instead.
    return [] if done.returncode or done.stdout.startswith("SKIPPED") else done.stdout.splitlines()


def jobs_of(line, words):
    """The processes for a line of the tables above."""
    script, *arguments = line.split()
    release = arguments.pop(0) if arguments and arguments[0][0] == "@" else ""
    if any(word in script.lower() for word in words):
        words = []
    if arguments:
        return [] if words else [Job(script, arguments, release)]
    elsewhere = {case for entry in LONG + PROOF if entry.split()[0] == script for case in entry.split()[1:]}
    if not words and (script not in SPLIT or release):
        return [Job(script, [], release)]
    cases = [case for case in cases_of(script, release) if case not in elsewhere and (not words or any(word in case.lower() for word in words))]
    if script in SPLIT:
        return [Job(script, [case], release) for case in cases] or ([] if words else [Job(script, [], release)])
    return [Job(script, cases, release)] if cases else []


def named(names, lines):
    """The lines of the scripts and folders with these names."""
    known = {line: {line.split()[0], FOLDERS[line.split()[0]]} for line in lines}
    unknown = set(names).difference(*known.values())
    if unknown:
        sys.exit("no script or folder is named %s" % " or ".join(sorted(unknown)))
    return [line for line in lines if known[line] & set(names)]


def available(lines):
    """The lines whose originals are there."""
    missing = {}
    for release in sorted({word for line in lines for word in line.split() if word[0] == "@"}):
        try:
            originals.programs(release[1:])
        except originals.Missing as reason:
            missing[release] = reason
            print("SKIPPED, all comparisons with %s: %s" % (release[1:], reason), flush=True)
    return [line for line in lines if not missing.keys() & set(line.split())]


def main():
    parser = argparse.ArgumentParser(usage=__doc__.split("usage: ")[1].split("\n")[0])
    parser.add_argument("--proof", action="store_true")
    parser.add_argument("-k", action="append", default=[], metavar="WORD")
    parser.add_argument("-j", type=int, default=SIDE_BY_SIDE, metavar="COUNT")
    parser.add_argument("-v", action="store_true")
    parser.add_argument("scripts", nargs="*", metavar="SCRIPT")
    options = parser.parse_args()
    every = list(dict.fromkeys(WHOLE + SPLIT + LONG + PROOF))
    if options.scripts:
        lines = named(options.scripts, every)
    else:
        lines = LONG + PROOF if options.proof else [line for line in every if line not in LONG + PROOF]
    began = time.time()
    words = [word.lower() for word in options.k]
    lines = available(lines)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    jobs = run([line for line in lines if line not in PROOF], words, options.j, options)
    jobs += run([line for line in lines if line in PROOF], words, 1, options)
    unsteady = []
    for job in [job for job in jobs if job.failed]:
        first = job.failures
        print("%s once more" % job.name, flush=True)
        job.narrow()
        job.run().report(options.v)
        if not job.failed:
            unsteady += first
    summarise(jobs, unsteady, time.time() - began)


def run(lines, words, side_by_side, options):
    """Runs the jobs of these lines, and returns them."""
    with concurrent.futures.ThreadPoolExecutor(CORES) as pool:
        jobs = [job for found in pool.map(lambda line: jobs_of(line, words), lines) for job in found]
    pool, admission = concurrent.futures.ThreadPoolExecutor(side_by_side), Admission()
    try:
        for done in concurrent.futures.as_completed([pool.submit(admission.run, job) for job in jobs]):
            done.result().report(options.v or options.proof)
    except (KeyboardInterrupt, SystemExit):
        admission.is_closed = True
        pool.shutdown(wait=False, cancel_futures=True)
        for job in jobs:
            job.stop()
        raise
    return jobs


def summarise(jobs, unsteady, seconds):
    print("\nslowest: " + ", ".join("%s %.0f s" % (job.name, job.seconds) for job in sorted(jobs, key=lambda job: -job.seconds)[:10]))
    for line in sorted({line for job in jobs for line in re.findall(r"^SKIPPED.*$", job.output, re.M)}):
        print(line)
    unsteady += sorted({line for job in jobs for line in re.findall(r"^unsteady: (.*)$", job.output, re.M)})
    for line in unsteady:
        print("unsteady, passed the second time: " + line)
    for job in jobs:
        for line in job.failures if job.failed else []:
            print(line)
    passed, failed = sum(job.passed for job in jobs), sum(job.failed for job in jobs)
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    print("comparisons: %d passed, %d failed, %d unsteady; %.0f s, %.0f s of processor time"
          % (passed, failed, len(unsteady), seconds, used.ru_utime + used.ru_stime))
    sys.exit(1 if failed else 0)


main()
