"""Runs the pods that Kubernetes' controllers create, each in a network namespace, and reports their status. No kubelet is involved.

A Service has no virtual address here: its name resolves to its pods. Network policies and resource limits have no effect, and mounted
Secrets are not refreshed. Call `fleet.enter` first.
"""
import base64
import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import threading
import time
import traceback

from support import containers, zones
from support.fleet import GATEWAY, PATIENCE_SECONDS, Host
from support.lib import run, scratch, started, until

PROBE_SECONDS = 0.5


class Pod(threading.Thread):
    def __init__(self, node, item):
        super().__init__(daemon=True, name=item["metadata"]["name"])
        self.node, self.metadata, self.spec = node, item["metadata"], item["spec"]
        self.namespace = self.metadata["namespace"]
        self.host, self.log, self.process, self.container = Host(self.name, []), scratch("log"), None, None
        self.is_ready, self.is_deleted, self.is_frozen, self.is_listed = False, threading.Event(), False, True
        self.volumes, self.was_ready = {}, False

    def path(self, resource, name):
        return "/api/v1/namespaces/%s/%s/%s" % (self.namespace, resource, name)

    def run(self):
        try:
            self.node.api.once("POST", self.path("pods", self.name + "/binding"), {"metadata": {"name": self.name}, "target": {"name": "node"}})
            self.node.publish()
            self.volumes = {volume["name"]: self.make_volume(volume) for volume in self.spec["volumes"]}
            main, = self.spec["containers"]
            has_succeeded = all(self.run_container(container) == 0 for container in [*self.spec.get("initContainers", []), main])
            if self.is_frozen:
                self.is_deleted.wait()
            assert self.spec["restartPolicy"] == "Never" or self.is_deleted.is_set(), "the container exited:\n" + self.output()[-2000:]
            self.is_listed = False
            self.report("Succeeded" if has_succeeded else "Failed", False)
            self.is_deleted.wait()
            self.node.api.once("DELETE", self.path("pods", self.name), {"gracePeriodSeconds": 0, "preconditions": {"uid": self.metadata["uid"]}})
        except Exception:
            self.node.fault("%s: %s" % (self.name, traceback.format_exc()))

    def data(self, resource, name):
        found = self.node.api.call("GET", self.path(resource, name))["data"]
        return {key: base64.b64decode(value).decode() for key, value in found.items()} if resource == "secrets" else found

    def make_volume(self, volume):
        folder = pathlib.Path(scratch("volume"))
        if claim := volume.get("persistentVolumeClaim"):
            bound = self.node.api.call("PATCH", self.path("persistentvolumeclaims", claim["claimName"] + "/status"), {"status": {"phase": "Bound"}})
            folder = self.node.claims.setdefault(bound["metadata"]["uid"], folder)
        folder.mkdir(exist_ok=True)
        os.chown(folder, 0, self.spec["securityContext"]["fsGroup"])
        folder.chmod(0o2775)
        for source in volume.get("projected", {}).get("sources", [volume]):
            for kind in {"secret", "configMap"} & set(source):
                reference = kind.lower() + "s", source[kind].get("secretName") or source[kind]["name"]
                if source[kind].get("optional") and self.node.api.once("GET", self.path(*reference))[0] == 404:
                    continue
                files = self.data(*reference)
                for item in source[kind].get("items") or [{"key": key, "path": key} for key in files]:
                    (folder / item["path"]).write_text(files[item["key"]])
        return folder

    def environment(self, container):
        variables = {}
        for source in container.get("envFrom", []):
            variables.update(self.data("secrets", source["secretRef"]["name"]))
        for variable in container.get("env", []):
            match variable.get("valueFrom"):
                case None:
                    value = expand(variable["value"], variables)
                case {"fieldRef": {"fieldPath": "metadata.name"}}:
                    value = self.name
                case {"secretKeyRef": {"name": name, "key": key}}:
                    value = self.data("secrets", name)[key]
                case {"configMapKeyRef": {"name": name, "key": key}}:
                    value = self.data("configmaps", name)[key]
                case other:
                    raise NotImplementedError(other)
            variables[variable["name"]] = value
        return variables

    def run_container(self, container):
        variables = self.environment(container)
        mounts = [(self.volumes[mount["name"]], mount["mountPath"], mount.get("readOnly")) for mount in container["volumeMounts"]]
        if programs := self.node.programs.get(container["image"].rpartition(":")[2]):
            # They were built for this machine's libraries.
            libraries = {os.path.dirname(path) for path in re.findall(r"(/\S+) \(", run(["ldd", programs + "/etcd"])[1])}
            mounts += [(programs, "/programs", True), *((path, path, True) for path in sorted(libraries))]
            variables.update(PATH="/programs")
        self.container = containers.Container("h%d" % self.host.number, self.name, "%(runAsUser)d:%(runAsGroup)d" % self.spec["securityContext"],
                                              mounts, variables)
        words = [expand(word, variables) for word in container["command"] + container["args"]]
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.container.prefix + words, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        started(self)
        self.report("Running", False)
        has_probe = "readinessProbe" in container
        while self.process.poll() is None and not self.is_deleted.wait(PROBE_SECONDS if has_probe else 0.05):
            if has_probe and self.passes("readiness") != self.is_ready:
                self.report("Running", not self.is_ready)
        self.report("Running", False)
        self.signal(signal.SIGTERM)
        return self.process.wait(self.spec["terminationGracePeriodSeconds"])

    def passes(self, probe):
        container = self.spec["containers"][0]
        request = container[probe + "Probe"]["httpGet"]
        return self.host.get(request["path"], next(port["containerPort"] for port in container["ports"] if port["name"] == request["port"]))[0] == 200

    def report(self, phase, is_ready):
        self.is_ready = is_ready
        self.was_ready |= is_ready
        self.node.publish()
        condition = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}
        status, reply = self.node.api.once("PATCH", self.path("pods", self.name + "/status"), {
            "metadata": {"uid": self.metadata["uid"]}, "status": {"phase": phase, "conditions": [condition]}})
        assert status == 200 or self.is_deleted.is_set(), reply

    def signal(self, number):
        with contextlib.suppress(ProcessLookupError):
            if self.process and self.process.poll() is None:
                os.killpg(self.process.pid, number)

    def kill(self):
        """The pod stays down until it is deleted."""
        self.is_frozen = True
        self.signal(signal.SIGKILL)

    def delete(self):
        self.node.api.call("DELETE", self.path("pods", self.name))
        self.join(PATIENCE_SECONDS)

    def output(self):
        return pathlib.Path(self.log).read_text()

    def exec(self, *words, input=b""):
        """As `kubectl exec`. Returns the exit code and all output."""
        code, out, err = run(self.container.prefix + list(words), input=input, timeout=2 * PATIENCE_SECONDS)
        return code, out + err


def expand(text, variables):
    return re.sub(r"\$\$|\$\((\w+)\)", lambda found: variables.get(found[1], found[0]) if found[1] else "$", text)


class Node:
    """`faults` has a text for each pod that could not start, exited unexpectedly, or ignored SIGTERM.

    `programs` maps an image tag to a directory whose programs replace the image's. `on_delete` is called after each deletion of a pod.
    """

    def __init__(self, plane):
        self.api, self.pods, self.claims, self.faults = plane.api, {}, {}, []
        self.programs, self.on_delete = {}, lambda: None
        self.hosts, self.lock, self.is_stopped = pathlib.Path(scratch("hosts")), threading.Lock(), False
        plane.start_controllers("statefulset-controller", "job-controller", "garbage-collector-controller", schedules=False)
        containers.image()
        self.hosts.touch()
        self.dns = zones.Names("listen-address=" + GATEWAY, "local=/local/", "addn-hosts=%s" % self.hosts)
        threading.Thread(target=self.watch, daemon=True).start()
        started(self)

    def kill(self):
        self.is_stopped = True

    def fault(self, text):
        if not self.is_stopped:
            self.faults.append(text)
            print(text, flush=True)

    def watch(self):
        connection = self.api.connect()
        connection.timeout = None
        connection.request("GET", "/api/v1/pods?watch=true&resourceVersion=0")
        # The watch breaks when the case ends.
        with contextlib.suppress(OSError, http.client.HTTPException):
            for event in map(json.loads, connection.getresponse()):
                metadata = event["object"]["metadata"]
                if event["type"] == "ADDED":
                    pod = Pod(self, event["object"])
                    # Other threads iterate over the former dictionary.
                    self.pods = {**self.pods, metadata["uid"]: pod}
                    pod.start()
                if event["type"] == "DELETED" or "deletionTimestamp" in metadata:
                    self.pods[metadata["uid"]].is_deleted.set()
                    self.on_delete()

    def publish(self):
        with self.lock:
            records = [record for service in self.api.list("/api/v1/services")[1] for record in self.records(service["metadata"], service["spec"])]
            self.hosts.with_suffix(".new").write_text("".join("%s %s\n" % record for record in records))
            self.hosts.with_suffix(".new").rename(self.hosts)
            self.dns.process.send_signal(signal.SIGHUP)

    def records(self, metadata, service):
        name = "%(name)s.%(namespace)s.svc.cluster.local" % metadata
        for pod in self.pods.values():
            is_selected = pod.namespace == metadata["namespace"] and service["selector"].items() <= pod.metadata["labels"].items()
            if is_selected and pod.is_listed and (pod.is_ready or service.get("publishNotReadyAddresses")):
                yield pod.host.address, name
                if pod.spec.get("subdomain") == metadata["name"]:
                    yield pod.host.address, "%s.%s" % (pod.spec["hostname"], name)

    def find(self, release, component):
        """The pods that have started and were not deleted, by name."""
        labels = {"app.kubernetes.io/instance": release.name, "app.kubernetes.io/component": component}
        return sorted((pod for pod in self.pods.values() if pod.namespace == release.namespace and pod.process and not pod.is_deleted.is_set()
                       and labels.items() <= pod.metadata["labels"].items()), key=lambda pod: pod.name)

    def lose_volumes(self, release, pods):
        """Kills these members at once, and returns all members when these have started again, empty and at new addresses."""
        count = len(self.find(release, "member"))
        for pod in pods:
            pod.kill()
        for pod in pods:
            assert until(lambda: not pod.passes("liveness") and not pod.is_ready)
            shutil.rmtree(pod.volumes["data"])
        for pod in pods:
            pod.delete()
        assert until(lambda: len(self.find(release, "member")) == count, PATIENCE_SECONDS)
        return self.find(release, "member")
