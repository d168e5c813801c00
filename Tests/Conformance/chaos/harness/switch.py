"""Relays the connections between processes. It runs apart from the clients, whose threads would starve it on a busy machine.

Each line of standard input is a JSON list: the name of a method of `Switch`, and its arguments. An empty line acknowledges it.
As with TCP, the bytes on a cut link are delayed. When the link heals, they either arrive late or their connection breaks.
"""
import json
import select
import socket
import sys


class Flow:
    """One direction of a relayed connection. `link` holds the addresses of the sender and the receiver."""

    def __init__(self, source, sink, link):
        self.source, self.sink, self.link = source, sink, link
        self.held, self.has_ended, self.reverse = bytearray(), False, None


class Switch:
    def __init__(self):
        self.poll, self.handlers = select.epoll(), {}
        self.listeners, self.cut = {}, set()
        # Flows that have something to deliver.
        self.pending = set()

    def run(self):
        self.watch(sys.stdin, self.obey)
        while True:
            for descriptor, _ in self.poll.poll(0.05 if self.pending else None):
                if descriptor in self.handlers:
                    self.handlers[descriptor]()
            for flow in [flow for flow in self.pending if flow.link not in self.cut]:
                self.deliver(flow)

    def watch(self, file, handler):
        self.handlers[file.fileno()] = handler
        self.poll.register(file, select.EPOLLIN)

    def unwatch(self, file):
        if self.handlers.pop(file.fileno(), None):
            self.poll.unregister(file)

    def obey(self):
        method, *arguments = json.loads(sys.stdin.readline() or sys.exit())
        getattr(self, method)(*arguments)
        print(flush=True)

    def route(self, port, address, target):
        """Relays a port to the process with this address. Without a target port, connections are refused."""
        if old := self.listeners.pop(port, None):
            self.unwatch(old)
            old.close()
        if target:
            listener = self.listeners[port] = socket.create_server(("127.0.0.1", port))
            listener.setblocking(False)
            self.watch(listener, lambda: self.accept(listener, address, target))

    def set_cut(self, links, delivers_late):
        healed, self.cut = self.cut - set(map(tuple, links)), set(map(tuple, links))
        for flow in [flow for flow in self.pending if flow.link in healed and not delivers_late]:
            self.close(flow)

    def accept(self, listener, address, target):
        for _ in range(socket.SOMAXCONN):
            try:
                downstream, (sender, _) = listener.accept()
            except BlockingIOError:
                return
            upstream = socket.socket()
            request, response = Flow(downstream, upstream, (sender, address)), Flow(upstream, downstream, (address, sender))
            request.reverse, response.reverse = response, request
            for flow in (request, response):
                flow.source.setblocking(False)
                flow.source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.watch(flow.source, lambda flow=flow: self.receive(flow))
            upstream.connect_ex(("127.0.0.1", target))

    def receive(self, flow):
        try:
            piece = flow.source.recv(65536)
        except BlockingIOError:
            return
        except OSError:
            piece = b""
        flow.held += piece
        self.pending.add(flow)
        if not piece:
            flow.has_ended = True
            self.unwatch(flow.source)

    def deliver(self, flow):
        try:
            del flow.held[:flow.sink.send(flow.held)]
        except BlockingIOError:
            return
        except OSError:
            # The reverse flow delivers what the receiver had sent, and then closes the connection.
            flow.held.clear()
        if not flow.held:
            self.pending.discard(flow)
            if flow.has_ended:
                self.close(flow)

    def close(self, flow):
        for each in (flow, flow.reverse):
            self.pending.discard(each)
            self.unwatch(each.source)
            each.source.close()


if __name__ == "__main__":
    Switch().run()
