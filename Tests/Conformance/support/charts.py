"""Runs Helm with the packaged chart against a real API server."""
import base64
import functools
import json
import os
import pathlib
import re
import shutil
import sys

import yaml

from support import kubernetes, originals
from support.lib import OURS, ROOT, Server, run, scratch, scratch_folder

SOURCE = os.path.join(ROOT, "configs/helm/etcd")
VERSION = yaml.safe_load(pathlib.Path(SOURCE, "Chart.yaml").read_text())["version"]
HOME = scratch("helm")


def need_helm():
    """Skips the whole script with the reason if Helm or Kubernetes cannot be had."""
    if "--list" in sys.argv:
        return
    kubernetes.need_kubernetes()
    try:
        originals.helm()
    except originals.Missing as missing:
        print("SKIPPED: %s" % missing)
        sys.exit(0)


@functools.cache
def packed(root=ROOT):
    archive = scratch("chart") + ".tgz"
    code, _, err = run([sys.executable, os.path.join(root, "packaging/chart.py"), VERSION, archive])
    assert code == 0, err
    return archive


def of_commit(commit):
    """The directory of the chart as it was at this commit."""
    folder = scratch_folder("earlier")
    for words in (["git", "-C", ROOT, "archive", "-o", folder + ".tar", commit, "configs"], ["tar", "-C", folder, "-xf", folder + ".tar"]):
        code, _, err = run(words)
        assert code == 0, err
    return os.path.join(folder, "configs/helm/etcd")


def parent():
    """The directory of a chart that has ours as a subchart, with the condition `etcd.enabled`."""
    folder = pathlib.Path(scratch("parent"))
    (folder / "charts").mkdir(parents=True)
    shutil.copy(packed(), folder / "charts/etcd.tgz")
    (folder / "Chart.yaml").write_text(json.dumps({
        "apiVersion": "v2", "name": "parent", "version": "1.0.0", "dependencies": [{"name": "etcd", "version": VERSION, "condition": "etcd.enabled"}]}))
    return str(folder)


def helm(*words, values=None, config=os.devnull):
    """The exit code, and the output or the error. The empty environment keeps Helm away from any cluster of the user's."""
    code, out, err = run(["env", "-i", "HOME=" + HOME, "KUBECONFIG=" + config, "GOGC=400", originals.helm(), *words, *["--values=-"] * bool(values)],
                         input=json.dumps(values), timeout=900)
    return code, out + err if code else out


def render(values=None, *flags, name="etcd"):
    """The objects of `helm template`, by kind and name."""
    code, text = helm("template", name, packed(), *flags, values=values)
    assert code == 0, text
    return by_name(text)


def example(heading):
    """The values in this section of the manual."""
    return yaml.safe_load(re.search(r"## %s.*?```yaml\n(.*?)```" % heading, pathlib.Path(ROOT, "docs/helm.md").read_text(), re.S)[1])


def by_name(text):
    return {(item["kind"], item["metadata"]["name"]): item for item in yaml.load_all(text, yaml.CSafeLoader) if item}


def control_plane():
    return kubernetes.Kubernetes(Server(OURS, flags=["--unsafe-no-fsync"]).url)


class Release:
    """The name must contain `etcd`, so that it is also the name of the StatefulSet. `flags` apply to installations, upgrades and rollbacks."""

    def __init__(self, plane, namespace, values, *flags, name="etcd"):
        self.api, self.config = plane.api, plane.write_config()
        self.chart = packed()
        self.namespace, self.name, self.values, self.flags = namespace, name, values, flags
        status, reply = self.api.once("POST", "/api/v1/namespaces", {
            "metadata": {"name": namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        assert status in (201, 409), reply

    def helm(self, *words, values=None):
        return helm(*words, "--namespace", self.namespace, values=values, config=self.config)

    def must(self, *words):
        code, text = self.helm(*words)
        assert code == 0, text
        return text

    def attempt(self, verb, *flags):
        return self.helm(verb, self.name, self.chart, *self.flags, *flags, *["--reset-values"] * (verb == "upgrade"), values=self.values)

    def apply(self, verb, *flags):
        code, text = self.attempt(verb, *flags)
        assert code == 0, text
        return text

    def path(self, resource, group="v1"):
        return "/%s/%s/namespaces/%s/%s" % ("apis" if "/" in group else "api", group, self.namespace, resource)

    def objects(self, resource, group="v1"):
        return {item["metadata"]["name"]: item for item in self.api.list(self.path(resource, group))[1]}

    def secrets(self):
        """The contents of the Secrets in the namespace, except Helm's own."""
        found = self.api.call("GET", self.path("secrets?fieldSelector=type=Opaque"))["items"]
        return {item["metadata"]["name"]: {key: base64.b64decode(value) for key, value in item["data"].items()} for item in found}

    def create_secret(self, name, files):
        self.api.call("POST", self.path("secrets"), {"metadata": {"name": name}, "stringData": {key: data.decode() for key, data in files.items()}})
