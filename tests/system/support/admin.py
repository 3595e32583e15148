"""A client of a node's admin socket. It is much cheaper than a command, so tests use it to poll and to prepare data."""
import contextlib
import http.client
import json
import socket
import time

# Refusals after which the commands repeat their request, or tell the user to.
TRANSIENT_ERRORS = ("not_leader", "behind", "overloaded")


class AdminConnection(http.client.HTTPConnection):
    def __init__(self, path, timeout=5):
        super().__init__("signet", timeout=timeout)
        self.path = str(path)

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self.path)


class AdminError(RuntimeError):
    """`error` is the name of the node's error code, or None if the node has not answered with one."""

    def __init__(self, text, error=None):
        super().__init__(text)
        self.error = error


def request(data, path, body=None, timeout=60):
    """Returns the answer of the node in the directory `data`. A request with a body is a POST."""
    try:
        with contextlib.closing(AdminConnection(data / "admin.sock", timeout)) as connection:
            connection.request("POST" if body else "GET", path, body and json.dumps(body))
            response = connection.getresponse()
            text = response.read().decode()
    except (OSError, http.client.HTTPException) as cause:
        raise AdminError(f"{path}: the node in {data} does not answer: {cause}") from cause
    if response.status == http.client.OK:
        return json.loads(text)
    raise AdminError(f"{path}: {text}", json.loads(text)["error"] if response.status == http.client.CONFLICT else None)


def call(data, path, action, fields, timeout=60):
    """Calls an endpoint of messages/admin, and repeats the request while the node is not ready for it."""
    deadline = time.monotonic() + timeout
    while True:
        try:
            return request(data, path, {"do": action, **fields}, timeout)
        except AdminError as refusal:
            if refusal.error not in TRANSIENT_ERRORS or time.monotonic() > deadline:
                raise
        time.sleep(0.05)
