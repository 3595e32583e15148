"""The Restate side of the sections `requests`, `http`, `steps` and `calls`.

Restate checks for updates even with telemetry off. `running` therefore runs this module as a program in a new network
namespace, and the program starts nothing unless loopback is its only interface. The client enters that namespace.
"""
import contextlib
import http.client
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
from typing import Iterator

from tests.system.support.processes import Server, free_ports, wait_for

from . import SOURCE
from .asking import SCRIPTS, System, connected
from .programs import PEERS

ISOLATED = ["unshare", "--net", "--map-root-user"]
CONF = """base-dir = "{directory}/data"
disable-telemetry = true
listen-mode = "tcp"
bind-ip = "127.0.0.1"
bind-port = {fabric}
advertised-host = "127.0.0.1"
[admin]
bind-port = {admin}
[ingress]
bind-port = {ingress}
"""


def check_isolation_is_available() -> None:
    if subprocess.run([*ISOLATED, "true"]).returncode != 0:
        sys.exit("compare: Restate needs a network namespace; allow user namespaces, or run as root")


def version() -> str:
    return subprocess.check_output([*ISOLATED, PEERS / "restate-server", "--version"], text=True).strip()


@contextlib.contextmanager
def running(name: str, with_keys: bool = False) -> Iterator[System]:
    """The users ask the virtual objects of that name. `with_keys` gives each request an idempotency key."""
    command, pipe = [*ISOLATED, sys.executable, "-m", __name__], subprocess.PIPE
    with subprocess.Popen(command, stdin=pipe, stdout=pipe, cwd=SOURCE / "tools/bench") as host:
        assert host.stdout
        if not (line := host.stdout.readline()):
            raise RuntimeError("Restate did not start")
        ready = json.loads(line)
        inside = ["nsenter", "--target", host.pid, "--user", "--net", "--preserve-credentials"]
        url = f"http://127.0.0.1:{ready['ingress']}/{name}/USER/add"
        client = [*inside, "node", SCRIPTS / "ask-http.mjs", "restate", url, *(["--with-keys"] if with_keys else [])]
        with connected(client, [ready["server"]], [ready["service"]]) as system:
            yield system


def succeeds(port: int, path: str, body: object) -> bool:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
        try:
            connection.request("POST", path, json.dumps(body), {"content-type": "application/json"})
            return connection.getresponse().status < 300
        except OSError:
            return False


def serve_in_this_namespace(directory: pathlib.Path) -> None:
    """Prints a JSON line when Restate is ready, and stops it at the end of standard input."""
    interfaces = [interface for _, interface in socket.if_nameindex()]
    if interfaces != ["lo"]:
        sys.exit(f"compare: Restate may run only where loopback is the only interface, but there are {interfaces}")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True, env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"})
    fabric, admin, ingress, service_port = free_ports(4)
    config = directory / "restate.toml"
    config.write_text(CONF.format(directory=directory, fabric=fabric, admin=admin, ingress=ingress))
    # Neither proxies nor the caller's RESTATE_ settings apply. Logging each invocation would slow Restate down.
    environment = {"PATH": os.environ["PATH"], "HOME": str(directory), "RUST_LOG": "warn", "RESTATE_LOGGING": "ERROR"}
    server, service = Server(directory / "server.log"), Server(directory / "service.log")
    try:
        server.spawn([PEERS / "restate-server", "--config-file", config], env=environment, cwd=directory)
        service.spawn(["node", SCRIPTS / "restate-objects.mjs", PEERS, str(service_port)], env=environment)
        service.wait_until_listening(service_port)
        server.wait_until_listening(admin, 60)
        wait_for("the deployment", lambda: succeeds(admin, "/deployments", {"uri": f"http://127.0.0.1:{service_port}"}))
        wait_for("the first reply", lambda: succeeds(ingress, "/counter/first/add", "1"), 60)
        print(
            json.dumps({"ingress": ingress, "server": server.process.pid, "service": service.process.pid}), flush=True
        )
        sys.stdin.read()
        if not (server.running() and service.running()):
            raise RuntimeError("Restate or its service exited during the measurement")
    except Exception:
        sys.stderr.write(server.words()[-4000:] + service.words()[-4000:])
        raise
    finally:
        server.shut_down()
        service.shut_down()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="restate-") as scratch:
        serve_in_this_namespace(pathlib.Path(scratch))
