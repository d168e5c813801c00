"""Runs one plan. It is a process of its own, so that its ports, threads and files end with it.

usage: python3 -m harness.trial PLAN FOLDER    PLAN is JSON. FOLDER receives result.json and the logs
"""
import json
import pathlib
import random
import shutil
import sys
import time
import traceback

from harness import liveness, maintenance, plans, restores, workload
from harness.cluster import Cluster
from harness.connection import Failed
from harness.history import Violation


def execute(cluster):
    plan = cluster.plan
    cluster.note("start")
    if plan.from_go:
        maintenance.bootstrap_with_go(cluster)
    for member in cluster.members:
        member.start()
    if plan.users:
        cluster.enable_users()
    workload.begin_history(cluster)
    restores.resume(cluster)
    for number, name in enumerate(plan.steps):
        if cluster.violations:
            return
        cluster.note(name)
        if cluster.collector:
            # It is up during the last step, so that the exporters have time to reconnect.
            states = ["up"] if number == len(plan.steps) - 1 else cluster.collector.STATES
            cluster.collector.become(random.Random("%d %d collector" % (plan.seed, number)).choice(states))
            cluster.note("  the collector is " + cluster.collector.state)
        step, _ = plans.catalog(plan)[name]
        step(cluster, random.Random("%d %d" % (plan.seed, number)))
        cluster.note("  recovery")
        liveness.settle(cluster)
        workload.read_everywhere(cluster)
        cluster.hold(0.5)
    cluster.note("final checks")
    if cluster.collector:
        cluster.wait("spans at the collector", lambda: cluster.collector.has_spans, "tracing")
    restores.finish_timeline(cluster, random.Random(plan.seed))
    cluster.supervise()


def save_evidence(cluster, folder):
    for number, process in enumerate(cluster.processes):
        if process.process:
            shutil.copy(process.log, folder / ("%02d-%s.log" % (number, process)))
    if cluster.plan.backups and pathlib.Path(cluster.backup_folder).exists():
        shutil.copytree(cluster.backup_folder, folder / "backups")


def main(plan, folder):
    cluster, began = Cluster(plan), time.monotonic()
    try:
        execute(cluster)
    except Violation as violation:
        cluster.violations.append(violation.args)
    except Failed as error:
        cluster.violations.append(("tools", str(error)))
    except (Exception, SystemExit):
        cluster.violations.append(("harness", traceback.format_exc()))
    cluster.note("end")
    for process in cluster.processes:
        process.kill()
    if cluster.collector:
        cluster.collector.close()
    if cluster.history:
        workload.check_history(cluster)
    violations = cluster.violations + liveness.logged_crashes(cluster)
    save_evidence(cluster, folder)
    result = dict(violations=violations, operations=cluster.operation_count, seconds=time.monotonic() - began)
    (folder / "result.json").write_text(json.dumps(result))


if __name__ == "__main__":
    main(plans.Plan(**json.loads(sys.argv[1])), pathlib.Path(sys.argv[2]))
