"""When `etcdctl cluster resize` has succeeded, the surplus members can be stopped at once."""
import signal

from support.fleet import Fleet, enter
from support.lib import Score, until


def through_a_leaving_member(score):
    first, *surplus = Fleet().form()
    text = surplus[1].must("cluster", "resize", "1")
    for host in surplus:
        host.kill()
    score.check("the command names the removed members", "safe to stop %s and %s." % tuple(surplus) in text and "Warning" not in text, text)
    score.check("the remaining member serves", until(lambda: first.ctl("put", "a", "b")[0] == 0))
    score.check("growing does not wait for machines", "Size: 3" in first.must("cluster", "resize", "3"))


def with_an_unreachable_member(score):
    first, *others = Fleet().form()
    first.kill(signal.SIGTERM)
    assert until(lambda: others[0].ctl("put", "a", "b")[0] == 0)
    code, text = others[0].ctl("cluster", "resize", "1", "--require-order")
    score.check("--require-order refuses beforehand", code == 1 and "m0 must stay" in text and others[0].status()["size"] == 3, text)
    text = others[0].must("cluster", "resize", "1")
    score.check("it warns that the first member has not stayed", "Do not scale a StatefulSet down" in text, text)
    code, text = others[0].ctl("cluster", "resize", "1", "--require-order")
    score.check("--require-order fails afterwards too", code == 1 and "still needs m1" in text, text)
    others[1].kill()
    others[0].must("cluster", "resize", "3")
    assert until(lambda: others[0].status()["size"] == 3)
    code, text = others[0].ctl("cluster", "resize", "1", "--require-order", "--atomic")
    score.check("--atomic reverts a failed shrink", code == 1 and "size is 3 again" in text and until(lambda: others[0].status()["size"] == 3), text)


if __name__ == "__main__":
    enter()
    Score("shrinking").run([through_a_leaving_member, with_an_unreachable_member])
