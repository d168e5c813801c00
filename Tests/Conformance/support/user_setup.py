"""Setup of authentication that survives an election."""
from support.clusters import PATIENT_ETCDCTL
from support.lib import OURCTL, Server, run


def enable_users(member: Server, root: str, other: str) -> None:
    """Adds two users, each given as NAME:PASSWORD, and enables authentication. For clusters that need the default election timeout."""
    for words in (f"user add {root}", "user grant-role root root", f"user add {other}", f"auth enable --user {root}"):
        for _ in range(5):
            code, _, err = run([OURCTL, "--endpoints", member.endpoint, *words.split()], timeout=60, env=PATIENT_ETCDCTL)
            if code == 0 or "already exists" in err:
                break
            print(f"REPEATED: the setup step `{words}`, which failed with {err.strip()!r}", flush=True)
        else:
            raise AssertionError(err)
