"""A minimal WebSocket client for the JSON gateway behind a proxy."""
import json
import socket

from support.proxies import Reply, request_text

HANDSHAKE = [("Connection", "Upgrade"), ("Upgrade", "websocket"), ("Sec-WebSocket-Version", "13"), ("Sec-WebSocket-Key", "A" * 22 + "==")]


class JSONSocket:
    def __init__(self, port, path, fields=(), host="127.0.0.1", tls=None):
        self.socket = socket.create_connection(("127.0.0.1", port), 20)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.socket.sendall(request_text("GET", path, fields=HANDSHAKE + list(fields), host=host))
        self.input = self.socket.makefile("rb")
        self.status = Reply(b"".join(iter(lambda: self.input.readline() or b"\r\n", b"\r\n")), b"").status

    def send(self, value):
        payload = json.dumps(value).encode()
        size = len(payload)
        length = bytes([0x80 | size]) if size < 126 else b"\xfe" + size.to_bytes(2, "big") if size < 1 << 16 else b"\xff" + size.to_bytes(8, "big")
        # A mask of zeros leaves the payload as it is.
        self.socket.sendall(b"\x81" + length + bytes(4) + payload)

    def receive(self):
        """The next message, parsed."""
        message = b""
        while True:
            flags, size = self.input.read(2)
            if size >= 126:
                size = int.from_bytes(self.input.read(2 if size == 126 else 8), "big")
            message += self.input.read(size)
            if flags & 0x80:
                return json.loads(message)

    def close(self):
        self.input.close()
        self.socket.close()
