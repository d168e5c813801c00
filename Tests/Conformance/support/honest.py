"""Clients that do as they should, and note how long they wait: what others may not make worse."""
import multiprocessing, threading, time
from support.lib import message, until
from support.wire import H2

fork = multiprocessing.get_context("fork")


def honest(port, times, tls):
    """Puts and reads, one after the other, a pair every few milliseconds; (when, seconds) of each go to the pipe."""
    put = message("PutRequest")(key=b"honest", value=b"v" * 256)
    get = message("RangeRequest")(key=b"honest")
    client = H2(port, tls=tls)
    notes, last = [], time.monotonic()
    while True:
        for path, request in (("KV/Put", put), ("KV/Range", get)):
            began = time.monotonic()
            stream, frames = client.call_frames(path, request)
            client.send(frames)
            client.reply(stream)
            notes.append((began, time.monotonic() - began))
        if time.monotonic() - last > 0.1:
            times.send(notes)
            notes, last = [], time.monotonic()
        time.sleep(0.003)


class Honest:
    """`tls`: a context, where the port speaks it."""

    def __init__(self, port, tls=None):
        self.pipe, far = fork.Pipe(False)
        self.process = fork.Process(target=honest, args=(port, far, tls), daemon=True)
        self.process.start()
        far.close()
        self.notes = []
        threading.Thread(target=self.collect, daemon=True).start()

    def collect(self):
        try:
            while True:
                self.notes += self.pipe.recv()
        except EOFError:
            pass

    def is_served(self):
        """Waits for the reply to a request that begins after this call."""
        since = time.monotonic()
        return until(lambda: not self.process.is_alive() or self.notes and self.notes[-1][0] > since, 60) and self.process.is_alive()

    def p99(self, start, end):
        waits = sorted(wait for when, wait in list(self.notes) if start <= when <= end)
        return waits[min(len(waits) - 1, len(waits) * 99 // 100)] if waits else float("inf")

    def calm(self, seconds):
        start = time.monotonic()
        time.sleep(seconds + 0.15)
        return self.p99(start, start + seconds)
