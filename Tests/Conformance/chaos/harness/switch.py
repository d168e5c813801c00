"""Relays the connections between processes. It runs apart from the clients, whose threads would starve it on a busy machine.

Each line of standard input is a JSON list: the name of a method of `Switch`, and its arguments. An empty line acknowledges it.
As with TCP, the bytes on a cut link are delayed. When the link heals, they either arrive late or their connection breaks.
"""
import asyncio
import json
import sys


class End(asyncio.Protocol):
    """One socket of a relayed connection. `link` is (sender, receiver) for the bytes that are read from it."""

    def __init__(self, switch, link=None, other=None):
        self.switch, self.link, self.other = switch, link, other
        self.transport, self.held, self.has_ended = None, bytearray(), False

    def connection_made(self, transport):
        self.transport = transport

    def data_received(self, data):
        self.held += data
        self.forward()

    def connection_lost(self, _):
        self.has_ended = True
        self.forward()

    def forward(self):
        if not self.other:
            return
        if self.link in self.switch.cut:
            return self.switch.blocked.add(self)
        if not self.other.transport.is_closing():
            self.other.transport.write(bytes(self.held))
        self.held.clear()
        if self.has_ended:
            self.other.transport.close()


class AcceptedEnd(End):
    def __init__(self, switch, address, target):
        super().__init__(switch)
        self.address, self.target = address, target

    def connection_made(self, transport):
        self.transport, self.link = transport, (transport.get_extra_info("peername")[0], self.address)
        self.dialing = asyncio.create_task(self.dial())

    async def dial(self):
        try:
            _, self.other = await asyncio.get_running_loop().create_connection(lambda: End(self.switch, self.link[::-1], self), "127.0.0.1", self.target)
            self.forward()
        except OSError:
            self.transport.abort()


class Switch:
    def __init__(self):
        self.listeners, self.cut, self.blocked = {}, set(), set()

    async def route(self, port, address, target):
        """Relays a port to the process with this address. Without a target port, connections are refused."""
        if port in self.listeners:
            self.listeners.pop(port).close()
        if target:
            self.listeners[port] = await asyncio.get_running_loop().create_server(lambda: AcceptedEnd(self, address, target), "127.0.0.1", port)

    async def set_cut(self, links, delivers_late):
        self.cut = set(map(tuple, links))
        for end in [end for end in self.blocked if end.link not in self.cut]:
            self.blocked.remove(end)
            if not delivers_late:
                end.transport.close()
                end.other.transport.close()
            end.forward()


async def main():
    switch = Switch()
    while line := await asyncio.to_thread(sys.stdin.readline):
        method, *arguments = json.loads(line)
        await getattr(switch, method)(*arguments)
        print(flush=True)


if __name__ == "__main__":
    asyncio.run(main())
