"""A TCP relay on loopback that replaces some bytes in what a test's node sends, or watches what a client sends."""
import select
import socket
import socketserver
import threading
from collections.abc import Callable


class Forwarder(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        with socket.create_connection(self.server.node) as node:
            while True:
                source = select.select([self.request, node], [], [])[0][0]
                if not (data := source.recv(65536)):
                    return
                if source is node:
                    self.request.sendall(data.replace(*self.server.replacement))
                else:
                    self.server.watch(data)
                    node.sendall(data)


class AlteringRelay(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(
        self, node: tuple[str, int], old: bytes = b"", new: bytes = b"", watch: Callable[[bytes], None] = lambda _: None
    ) -> None:
        """`watch` gets what a client sends before the node does."""
        super().__init__(("127.0.0.1", 0), Forwarder)
        self.node, self.replacement, self.watch = node, (old, new), watch
        self.url = f"mqtt://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def server_close(self) -> None:
        self.shutdown()
        super().server_close()
