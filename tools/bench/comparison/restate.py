"""The Restate side of the sections `requests`, `steps` and `calls`.

Restate checks for updates even with telemetry off. `measure` therefore runs this module as a program in a new network
namespace, and the program starts nothing unless loopback is its only interface.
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

from tests.system.support.processes import Server, free_ports, wait_for

from . import SOURCE
from .asking import SCRIPTS, Load, ask
from .programs import NODEJS, PEERS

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


def measure(name: str, load: Load) -> dict[str, float]:
    command = [*ISOLATED, sys.executable, "-m", __name__, name, json.dumps(load)]
    return json.loads(subprocess.check_output(command, cwd=SOURCE / "tools/bench"))


def succeeds(port: int, path: str, body: object) -> bool:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
        try:
            connection.request("POST", path, json.dumps(body), {"content-type": "application/json"})
            return connection.getresponse().status < 300
        except OSError:
            return False


def measure_in_this_namespace(name: str, load: Load, directory: pathlib.Path) -> dict[str, float]:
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
        service.spawn([NODEJS, SCRIPTS / "restate-objects.mjs", PEERS, str(service_port)], env=environment)
        service.wait_until_listening(service_port)
        server.wait_until_listening(admin, 60)
        wait_for("the deployment", lambda: succeeds(admin, "/deployments", {"uri": f"http://127.0.0.1:{service_port}"}))
        wait_for("the first reply", lambda: succeeds(ingress, "/counter/first/add", "1"), 60)
        return ask([NODEJS, SCRIPTS / "ask-restate.mjs", ingress, name], load, server.process.pid, service.process.pid)
    except Exception:
        sys.stderr.write(server.words()[-4000:] + service.words()[-4000:])
        raise
    finally:
        server.shut_down()
        service.shut_down()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="restate-") as scratch:
        print(json.dumps(measure_in_this_namespace(sys.argv[1], Load(*json.loads(sys.argv[2])), pathlib.Path(scratch))))
