"""Runs MinIO or SeaweedFS. They may report usage or look for updates, so they get a network with only loopback."""
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
from collections.abc import Iterator

from tests.system.bucket.s3_protocol import KEY_ID, SECRET, Bucket
from tests.system.support.commands import temporary_directory
from tests.system.support.processes import Server, free_ports, wait_for


def enter_private_network() -> None:
    """Starts this program again in a new network namespace, and returns there."""
    if "S3_TEST_ISOLATED" not in os.environ:
        os.environ["S3_TEST_ISOLATED"] = "1"
        user = [] if os.geteuid() == 0 else ["--map-root-user"]
        os.execvp("unshare", ["unshare", "--net", *user, sys.executable, "-B", *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def minio_command(directory: pathlib.Path, port: int) -> list[str]:
    return ["minio", "server", "--address", f"127.0.0.1:{port}", "--certs-dir", str(directory), str(directory / "data")]


def seaweedfs_command(directory: pathlib.Path, port: int) -> list[str]:
    credentials = [{"accessKey": KEY_ID, "secretKey": SECRET}]
    identity = {"name": "test", "credentials": credentials, "actions": ["Admin", "Read", "List", "Write"]}
    (directory / "s3.json").write_text(json.dumps({"identities": [identity]}))
    ports = {"s3": port, **dict(zip(("master", "volume", "filer"), free_ports(3)))}
    options = [f"-{name}.port={number}" for name, number in ports.items()]
    options += [f"-{name}.port.grpc={number}" for name, number in zip(ports, free_ports(4))]
    options += ["-volume.max=200", "-master.volumeSizeLimitMB=256", f"-s3.config={directory / 's3.json'}"]
    return ["weed", "server", "-s3", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", f"-dir={directory / 'data'}", *options]


COMMANDS = {"minio": minio_command, "seaweedfs": seaweedfs_command}


def accepts_objects(port: int) -> bool:
    try:
        Bucket(port, "ready-" + os.urandom(4).hex()).request("PUT", "object", body=b"content" * 1000)
    except OSError:
        return False
    return True


@contextlib.contextmanager
def real_server(name: str) -> Iterator[int]:
    """Yields the port. The server's program must be in PATH. Call enter_private_network() first."""
    directory, (port,) = temporary_directory(), free_ports(1)
    (directory / "data").mkdir()
    variables = {"PATH": os.environ["PATH"], "HOME": str(directory), "MINIO_BROWSER": "off", "MINIO_UPDATE": "off"}
    variables |= {"MINIO_ROOT_USER": KEY_ID, "MINIO_ROOT_PASSWORD": SECRET}
    server = Server(directory / "server.log")
    server.spawn(COMMANDS[name](directory, port), env=variables, cwd=directory)
    try:
        server.wait_until_listening(port, 120)
        wait_for(name, lambda: accepts_objects(port), 120)
        yield port
    except RuntimeError:
        sys.stderr.write(server.words()[-3000:])
        raise
    finally:
        server.kill()
        shutil.rmtree(directory, ignore_errors=True)
