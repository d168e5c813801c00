"""TLS handshakes on the peer port must keep up on an overloaded machine, where peers time out and dial again.

usage: peer_handshakes.py
"""
import contextlib
import os
import pathlib
import signal
import socket
import ssl

from support.lib import OURS, Score, Server, free_port, need, until
from support.pki_files import certificate_files

need(OURS, "our etcd")


def sent_hello(port):
    """A connection that has sent a ClientHello."""
    output = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(ssl.MemoryBIO(), output, server_hostname="localhost").do_handshake()
    connection = socket.create_connection(("127.0.0.1", port), timeout=60)
    connection.sendall(output.read())
    return connection


def backlog(score):
    files, port = certificate_files("/CN=peer"), free_port()
    member = Server(OURS, flags=["--listen-peer-urls", "https://127.0.0.1:%d" % port, "--peer-cert-file", files["cert"], "--peer-key-file", files["key"]])
    threads = pathlib.Path("/proc/%d/task" % member.process.pid)
    member.process.send_signal(signal.SIGSTOP)
    assert until(lambda: "stopped" in (threads.parent / "status").read_text())
    abandoned, waiting = sent_hello(port), sent_hello(port)
    abandoned.shutdown(socket.SHUT_WR)
    member.process.send_signal(signal.SIGCONT)
    score.equal("only the peer that still waits gets a ServerHello", (abandoned.recv(1), waiting.recv(1)), (b"", b"\x16"))
    priorities = []
    for thread in threads.iterdir():
        # Other threads come and go.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if (thread / "comm").read_text() == "etcd-tls\n":
                priorities.append(os.getpriority(os.PRIO_PROCESS, int(thread.name)))
    score.equal("handshakes of peers have the priority of the event loop", priorities, [os.getpriority(os.PRIO_PROCESS, member.process.pid)])


Score("peer_handshakes").run([backlog])
