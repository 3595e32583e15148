"""A TCP service in this process, which the effects of a bot call with one line."""
import collections.abc
import socket
import socketserver
import threading

from .environment import Environment


def start_service(env: Environment, answer: collections.abc.Callable[[str], str]) -> socketserver.TCPServer:
    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            if (line := self.rfile.readline()).endswith(b"\n"):
                self.wfile.write(answer(line.decode()).encode())

    # The probe sends nothing. It finds the address at which the nodes reach this process.
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        probe.connect(env.cluster.nodes[0].address)
        server = socketserver.ThreadingTCPServer((probe.getsockname()[0], 0), Handler)
    server.socket.listen(64)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server
