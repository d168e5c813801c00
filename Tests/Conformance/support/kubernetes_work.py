"""What users do with Kubernetes, each step with its checks. The comparison and the benchmark share it."""
import concurrent.futures
import http.client
import itertools
import json
import threading
import time
from collections.abc import Callable, Iterable
from typing import NamedTuple

from support.kubernetes import PATIENCE_SECONDS, Api, Etcd, Object, revision
from support.lib import Score, until

NAMESPACES = "/api/v1/namespaces"
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
WIDGETS = "/apis/example.com/v1/namespaces/shop/widgets"
DEPLOYMENTS = "/apis/apps/v1/namespaces/shop/deployments"


def config_maps(namespace: str) -> str:
    return "%s/%s/configmaps" % (NAMESPACES, namespace)


def config_map(name: str, number: int = 0, size: int = 1000) -> Object:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"number": str(number), "filler": "x" * size}}


def revisions(items: Iterable[Object]) -> dict[str, int]:
    return {item["metadata"]["name"]: revision(item) for item in items}


def create_all(api: Api, path: str, items: Iterable[Object]) -> None:
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda item: api.call("POST", path, item), items))


def eventually(holds: Callable[[], object]) -> object:
    return until(holds, PATIENCE_SECONDS)


class Event(NamedTuple):
    """`number` is that of a config map. RELISTED stands for the events that a new list replaced; it has the list's highest number."""
    type: str
    name: str
    revision: int
    number: int


class Watch:
    """Follows a collection as an informer does: a list, then watches from the last revision, and a new list if that one has expired."""

    def __init__(self, api: Api, path: str) -> None:
        self.api, self.path, self.is_stopped = api, path, False
        self.events: list[Event] = []
        self.revision, items = api.list(path)
        self.objects = revisions(items)
        threading.Thread(target=self.follow, daemon=True).start()

    def follow(self) -> None:
        while not self.is_stopped:
            connection = self.api.connect()
            try:
                connection.request("GET", "%s?watch=1&resourceVersion=%d" % (self.path, self.revision))
                reply = connection.getresponse()
                for line in reply if reply.status == 200 else ():
                    self.receive(json.loads(line))
            except (OSError, http.client.HTTPException, json.JSONDecodeError):
                pass  # the next watch goes on behind the last whole event
            connection.close()
            time.sleep(0.05)

    def receive(self, event: Object) -> None:
        item = event["object"]
        if event["type"] != "ERROR":
            name, self.revision = item["metadata"]["name"], revision(item)
            self.objects[name] = self.revision
            if event["type"] == "DELETED":
                del self.objects[name]
            self.events.append(Event(event["type"], name, self.revision, self.number(item)))
        elif item["code"] == 410:
            self.revision, items = self.api.list(self.path)
            self.objects = revisions(items)
            self.events.append(Event("RELISTED", "", self.revision, max(map(self.number, items), default=-1)))

    @staticmethod
    def number(item: Object) -> int:
        return int(item.get("data", {}).get("number", 0))

    def told(self, kind: str) -> list[str]:
        return sorted(event.name for event in self.events if event.type == kind)


class Writer:
    """Creates, changes and deletes config maps, one change at a time, under a watch. The changes are numbered, so a lost or doubled one shows."""

    def __init__(self, api: Api, pause_seconds: float = 0.05) -> None:
        api.call("POST", NAMESPACES, {"metadata": {"name": "steady"}})
        self.api, self.path, self.pause_seconds = api, config_maps("steady"), pause_seconds
        self.watch, self.ending = Watch(api, self.path), threading.Event()
        self.kept: dict[str, int] = {}
        self.times: list[float] = []  # of each acknowledgement
        self.failure = ""
        self.thread = threading.Thread(target=self.write, daemon=True)
        self.thread.start()

    def write(self) -> None:
        try:
            for first in itertools.count(0, 4):
                brief, kept = "brief-%d" % first, "kept-%d" % first
                self.change("POST", "", config_map(brief, first))
                self.change("DELETE", "/" + brief)
                self.change("POST", "", config_map(kept, first + 2))
                self.change("PATCH", "/" + kept, {"data": {"number": str(first + 3)}})
                self.kept[kept] = first + 3
                if self.ending.is_set():
                    return
        except AssertionError as error:
            self.failure = str(error)

    def change(self, method: str, name: str, body: Object | None = None) -> None:
        self.api.call(method, self.path + name, body)
        self.times.append(time.monotonic())
        self.ending.wait(self.pause_seconds)

    def goes_on(self, changes: int = 8) -> bool:
        """Waits for so many further changes."""
        wanted = len(self.times) + changes
        eventually(lambda: len(self.times) >= wanted or self.failure)
        return len(self.times) >= wanted

    def longest_wait(self, since: float = 0) -> float:
        return max(after - before for before, after in itertools.pairwise(self.times) if after > since)

    def finish(self, score: Score) -> None:
        self.ending.set()
        self.thread.join()
        events, last = self.watch.events, len(self.times) - 1
        eventually(lambda: self.failure or events and events[-1].number == last)
        self.watch.is_stopped = True
        items = self.api.list(self.path)[1]
        score.equal("no change is refused", self.failure, "")
        score.equal("no object is lost", {item["metadata"]["name"]: Watch.number(item) for item in items}, self.kept)
        score.equal("no event is lost, doubled or out of order", misplaced(events)[:5], [])
        score.equal("the watch and a list agree", self.watch.objects, revisions(items))
        print("%d changes, %d events, %d new lists; longest wait %.1f s" % (last + 1, len(events), len(self.watch.told("RELISTED")), self.longest_wait()))


def misplaced(events: list[Event]) -> list[tuple[Event, Event]]:
    """Neighbours among a writer's events that are not neighbours among its changes."""
    def place(event: Event) -> int:
        # A deletion carries the number of the change before it.
        return event.number + (event.type == "DELETED")

    def fits(before: Event, after: Event) -> bool:
        if after.type == "RELISTED":
            return after.revision >= before.revision
        # A list does not show whether a brief object has come and gone since its highest number.
        steps = (1, 3) if before.type == "RELISTED" else (1,)
        return after.revision > before.revision and place(after) - place(before) in steps
    return [pair for pair in itertools.pairwise([Event("START", "", 0, -1), *events]) if not fits(*pair)]


def prepare(api: Api) -> None:
    """Namespaces, a node, and a kind of custom resource. The kind comes early: the API server delays its objects in the first five seconds."""
    for name in ("bulk", "shop"):
        api.call("POST", NAMESPACES, {"metadata": {"name": name}})
    room = {"cpu": "4", "memory": "8Gi", "pods": "110"}
    api.call("POST", "/api/v1/nodes", {"metadata": {"name": "node1"}, "status": {"capacity": room, "allocatable": room}})
    # A new node is tainted until its kubelet reports.
    api.call("PATCH", "/api/v1/nodes/node1", {"spec": {"taints": None}})
    schema = {"type": "object", "properties": {"spec": {"type": "object", "additionalProperties": {"type": "integer"}}}}
    api.call("POST", DEFINITIONS, {"metadata": {"name": "widgets.example.com"}, "spec": {
        "group": "example.com", "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}]}})


def fill(score: Score, api: Api, count: int) -> Watch:
    """Creates config maps under a watch, and returns the watch."""
    path, names = config_maps("bulk"), ["map-%05d" % number for number in range(count)]
    watch = Watch(api, path)
    create_all(api, path, map(config_map, names))
    listed = revisions(api.list(path)[1])
    score.check("a list in pages has all %d config maps" % count, list(listed) == names, len(listed))
    eventually(lambda: len(watch.objects) == count)
    score.check("the watch tells of each once", watch.told("ADDED") == names and watch.objects == listed, len(watch.events))
    return watch


def widget(name: str, **spec: int) -> Object:
    return {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": name}, "spec": spec}


def custom_resources(score: Score, api: Api) -> None:
    assert eventually(lambda: api.once("GET", WIDGETS)[0] == 200), "the API server does not serve the new kind"
    watch = Watch(api, WIDGETS)
    create_all(api, WIDGETS, [widget("widget-%02d" % number, size=number) for number in range(50)])
    items = api.list(WIDGETS)[1]
    score.equal("custom resources are listed", [item["spec"]["size"] for item in items], list(range(50)))
    score.check("and watched", eventually(lambda: watch.objects == revisions(items)), watch.events)
    watch.is_stopped = True
    path = WIDGETS + "/widget-00"
    api.call("PATCH", path, {"spec": {"size": 100}})
    score.equal("an update from an old revision is refused", api.once("PUT", path, items[0])[0], 409)


def server_side_apply(score: Score, api: Api) -> None:
    path = WIDGETS + "/applied?fieldManager="
    api.call("PATCH", path + "one", widget("applied", size=1))
    merged = api.call("PATCH", path + "two", widget("applied", weight=2))
    score.equal("two managers apply their own fields", merged["spec"], {"size": 1, "weight": 2})
    score.equal("a field of another manager is a conflict", api.once("PATCH", path + "two", widget("applied", size=3))[0], 409)
    score.equal("force takes it over", api.call("PATCH", path + "two&force=true", widget("applied", size=3))["spec"], {"size": 3})


def deploy(score: Score, api: Api, name: str, replicas: int) -> None:
    """The controllers make pods of a deployment, and the scheduler binds them."""
    labels = {"app": name}
    api.call("POST", DEPLOYMENTS, {"metadata": {"name": name}, "spec": {"replicas": replicas, "selector": {"matchLabels": labels}, "template": {
        "metadata": {"labels": labels}, "spec": {"containers": [{"name": "main", "image": "none"}]}}}})

    def nodes() -> list[str | None]:
        return [pod["spec"].get("nodeName") for pod in api.call("GET", NAMESPACES + "/shop/pods?labelSelector=app=" + name)["items"]]
    score.check("the pods of %s are scheduled" % name, eventually(lambda: nodes() == ["node1"] * replicas), nodes())


def emptied(score: Score, api: Api, etcd: Etcd, watch: Watch) -> None:
    """Waits for the end of the namespace that `fill` filled."""
    eventually(lambda: not watch.objects)
    score.check("a deleted namespace ends", eventually(lambda: api.once("GET", NAMESPACES + "/bulk")[0] == 404))
    watch.is_stopped = True
    score.check("the watch tells of each deletion once", watch.told("DELETED") == watch.told("ADDED"), len(watch.events))
    left = etcd.members[0].call("KV/Range", key=b"/registry/configmaps/bulk/", range_end=b"/registry/configmaps/bulk0", count_only=True)
    score.equal("no key of it is left", left.count, 0)


def everyday_work(score: Score, api: Api, etcd: Etcd, count: int = 2000) -> None:
    prepare(api)
    watch = fill(score, api, count)
    # The controller waits five seconds before it empties a namespace. The other steps use that time.
    api.call("DELETE", NAMESPACES + "/bulk")
    custom_resources(score, api)
    server_side_apply(score, api)
    deploy(score, api, "web", 5)
    emptied(score, api, etcd, watch)
