"""An S3-compatible store to test with: moto's server, from PyPI, in an environment of its own below `.originals`.

It checks the signature of every request: keys are made for one user, and others are refused.
"""
import fcntl
from support.lib import *
from support.lib import _running

FOLDER = os.path.join(originals.FOLDER, "moto")
PYTHON = os.path.join(FOLDER, "bin", "python")
PACKAGES = ["moto[server]==5.*"]
SECONDS_OF_PIP = 300
# What runs before requests need a signature: a user, its keys and its rights.
SETUP = """
import json, sys, boto3
url, bucket = sys.argv[1:]
anyone = dict(endpoint_url=url, region_name="us-east-1", aws_access_key_id="a", aws_secret_access_key="b")
iam = boto3.client("iam", **anyone)
iam.create_user(UserName="etcd")
iam.put_user_policy(UserName="etcd", PolicyName="all", PolicyDocument=json.dumps(
    {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}]}))
boto3.client("s3", **anyone).create_bucket(Bucket=bucket)
key = iam.create_access_key(UserName="etcd")["AccessKey"]
print(key["AccessKeyId"], key["SecretAccessKey"])
"""
SETUP_REQUESTS = 4


def fetched():
    """Why the server cannot be had; None if it is there."""
    os.makedirs(originals.FOLDER, exist_ok=True)
    with open(os.path.join(originals.FOLDER, "moto.lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if os.path.exists(os.path.join(FOLDER, "complete")):
            return None
        for words in (["/usr/bin/python3", "-m", "venv", FOLDER], [PYTHON, "-m", "pip", "install", "-q", *PACKAGES]):
            code, out, err = run(words, timeout=SECONDS_OF_PIP)
            if code:
                return (err or out).strip().splitlines()[-1]
        open(os.path.join(FOLDER, "complete"), "w").close()


class ObjectStore:
    """A running store with one bucket. `env` has the keys and the address, as AWS's tools read them."""

    def __init__(self, bucket="backups"):
        self.bucket, self.port, self.log, self.process = bucket, free_port(), scratch("log"), None
        self.url = "http://127.0.0.1:%d" % self.port
        self.start()
        code, out, err = run([PYTHON, "-c", SETUP, self.url, bucket])
        assert code == 0, err
        key, secret = out.split()
        self.env = {"AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": secret, "AWS_ENDPOINT_URL": self.url}

    def start(self):
        out = open(self.log, "ab")
        self.process = subprocess.Popen([PYTHON, "-m", "moto.server", "-H", "127.0.0.1", "-p", str(self.port)], stdout=out, stderr=out,
                                        env=dict(os.environ, INITIAL_NO_AUTH_ACTION_COUNT=str(SETUP_REQUESTS)))
        started(self)
        assert until(self.is_up, 60), open(self.log).read()

    def is_up(self):
        try:
            socket.create_connection(("127.0.0.1", self.port), 1).close()
            return True
        except OSError:
            return False

    def kill(self):
        if self in _running:
            _running.remove(self)
        self.process.kill()
        self.process.wait()
