"""`etcdctl` at one name that has the addresses of all members. The name server rotates them."""
import os
import sys

from support.lib import Score, run, scratch
from support.secured import SecuredCluster, SecuredMember, etcdctl
from support.zones import Names, within

NAME = "etcd.shared.test"
ENDPOINT = NAME + ":2379"


class HostMember(SecuredMember):
    def __init__(self, cluster: SecuredCluster, number: int) -> None:
        super().__init__(cluster, f"m{number}")
        self.address, self.client, self.peer = f"10.77.0.{number}", 2379, 2380

    @property
    def peer_url(self) -> str:
        return f"http://{self.address}:{self.peer}"


def publish(members: list[HostMember]) -> None:
    Names(*(f"host-record={NAME},{member.address}" for member in members))


def recovery_commands(score: Score) -> None:
    cluster, snapshot = SecuredCluster(join=True, flags=["--join-bootstrap", "manual"], start=False), scratch("snapshot")
    cluster.members = [HostMember(cluster, number) for number in (1, 2, 3)]
    publish(cluster.members)
    for member in cluster.members:
        member.start(wait=False)

    def works(*words: str) -> None:
        result = etcdctl(ENDPOINT, *words, secret=cluster.secret)
        score.check(" ".join(words), result[0] == 0, result)
    works("cluster", "init")
    for member in cluster.members:
        member.wait_ready()
    works("snapshot", "save", snapshot)
    for state in ("open", "close"):
        works("cluster", "peer-port", state)
    plan = etcdctl(ENDPOINT, "cluster", "restore", snapshot, secret=cluster.secret)[1]
    assert "--confirm" in plan.splitlines()[-1], plan
    code, out, err = run(["sh", "-c", plan.splitlines()[-1]])
    score.check("the restore succeeds, and checks its result", code == 0 and "It serves history" in out, out + err)


def doctor_with_learner(score: Score) -> None:
    cluster = SecuredCluster(size=1, start=False)
    cluster.members = [HostMember(cluster, 1)]
    learner = cluster.start().announce(HostMember(cluster, 2), "--learner")
    learner.start()
    publish([*cluster.members, learner])
    for _ in range(6):
        text = etcdctl(ENDPOINT, "doctor", secret=cluster.secret)[1]
        score.check("the doctor checks the cluster", "failure tolerance" in text, text)


if __name__ == "__main__":
    if not os.environ.get("INSIDE") and "--list" not in sys.argv:
        sys.exit(within())
    Score("shared_name").run([recovery_commands, doctor_with_learner])
