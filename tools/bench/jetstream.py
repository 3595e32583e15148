"""JetStream of nats-server as a side of tools/bench/compare: a cluster of three servers on loopback, with a stream and
its consumers. The program in jetstream_load puts the load on it. Standard library only.
"""
import contextlib
import http.client
import json
import os
import re
import select
import shutil
import socket
import time

from tests.system.support.processes import Server, free_ports, wait_for

STREAM = "compare"
CONF = """server_name: {name}
listen: "127.0.0.1:{port}"
http: "127.0.0.1:{monitor_port}"
jetstream {{ store_dir: "{directory}", max_memory_store: 256MB, max_file_store: 16GB{sync} }}
cluster {{ name: compare, listen: "127.0.0.1:{cluster_port}", routes: [{routes}] }}
"""
LINE = b"\r\n"
CONSUMER_NOT_FOUND = 10014
OLDEST = (2, 15)  # Older releases make several syncs where current ones make one.


class Connection:
    """One client connection: core NATS, text protocol."""

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=10)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.rest = b""
        self.send(b'CONNECT {"verbose":false,"pedantic":false,"headers":false}\r\nPING\r\n')
        while b"PONG" not in self.lines():
            pass

    def send(self, data):
        self.socket.sendall(data)

    def lines(self):
        """What has come, up to the last end of a line."""
        data = self.socket.recv(1 << 20)
        if not data:
            raise RuntimeError("nats-server closed a connection")
        data = self.rest + data
        end = data.rfind(LINE) + 2 if LINE in data else 0
        self.rest = data[end:]
        if b"PING\r\n" in data[:end]:
            self.send(b"PONG\r\n")
        if b"-ERR" in data[:end]:
            raise RuntimeError(f"nats-server: {data[:200]!r}")
        return data[:end]

    def ask(self, subject, what, seconds=5):
        """One request to the JetStream API. None: nobody answered."""
        inbox = f"_INBOX.{os.urandom(6).hex()}"
        body = b"" if what is None else json.dumps(what).encode()
        self.send(f"SUB {inbox} 9\r\nUNSUB 9 1\r\nPUB {subject} {inbox} {len(body)}\r\n".encode() + body + LINE)
        deadline, seen = time.monotonic() + seconds, b""
        while time.monotonic() < deadline:
            if select.select([self.socket], [], [], 0.1)[0]:
                seen += self.lines()
                if (found := re.search(rb"MSG \S+ 9 \d+\r\n(\{.*\})\r\n", seen)):
                    return json.loads(found[1])
        self.send(b"UNSUB 9\r\n")
        return None

    def close(self):
        self.socket.close()


def settings_of(monitor_port):
    """What the running server reports about itself."""
    connection = http.client.HTTPConnection("127.0.0.1", monitor_port, timeout=10)
    try:
        connection.request("GET", "/varz")
        return json.load(connection.getresponse())
    finally:
        connection.close()


def check_version(version):
    if tuple(map(int, version.split(".")[:2])) < OLDEST:
        raise ValueError(f"nats-server {version} is too old for a fair comparison; "
                         f"`tools/bench/peers nats` installs {OLDEST[0]}.{OLDEST[1]} or later")


def create_consumer(connection, name, server=None):
    """Delivers load.NAME to to.NAME, and returns its own name. It keeps no cursor on disk and needs no acknowledgements.

    `server` names the server that must run the consumer. JetStream picks one at random, so this may take tries.
    """
    for _ in range(100):
        said = connection.ask(f"$JS.API.CONSUMER.CREATE.{STREAM}", {"stream_name": STREAM, "config": {
            "deliver_subject": f"to.{name}", "filter_subject": f"load.{name}", "ack_policy": "none",
            "deliver_policy": "new", "replay_policy": "instant", "mem_storage": True, "inactive_threshold": 600 * 10**9}}, 30)
        if not said or "error" in said:
            raise RuntimeError(f"no consumer: {said}")
        if server in (None, said["cluster"]["leader"]):
            return said["name"]
        delete_consumer(connection, said["name"])
    raise RuntimeError(f"JetStream placed no consumer on {server}")


def delete_consumer(connection, consumer):
    """A deletion is occasionally not answered, so this asks until it is confirmed."""
    def is_deleted():
        said = connection.ask(f"$JS.API.CONSUMER.DELETE.{STREAM}.{consumer}", None, 1) or {}
        return said.get("success") or said.get("error", {}).get("err_code") == CONSUMER_NOT_FOUND
    wait_for("the deletion of a consumer", is_deleted)


class JetStream:
    """Three servers, and a stream of three replicas on disk. `synced`: with `sync_interval: always`.

    `command` starts nats-server.
    """

    def __init__(self, command, directory, synced, servers=3, has_mqtt=False):
        self.directory = directory
        self.ports, cluster_ports, monitor_ports, self.mqtt_ports = (free_ports(servers) for _ in range(4))
        self.servers, self.runs = [], 0
        try:
            for i in range(servers):
                conf = os.path.join(self.directory, f"{i}.conf")
                with open(conf, "w", encoding="ascii") as file:
                    file.write(CONF.format(name=f"s{i}", port=self.ports[i], cluster_port=cluster_ports[i],
                                           monitor_port=monitor_ports[i], sync=", sync_interval: always" if synced else "",
                                           directory=os.path.join(self.directory, f"s{i}"),
                                           routes=", ".join(f'"nats-route://127.0.0.1:{p}"' for p in cluster_ports)))
                    if has_mqtt:
                        file.write(f'mqtt {{ listen: "127.0.0.1:{self.mqtt_ports[i]}" }}\n')
                self.servers.append(Server(os.path.join(self.directory, f"{i}.log")))
                self.servers[-1].spawn([*command, "-c", conf])
            for server, port in zip(self.servers, monitor_ports):
                server.wait_until_listening(port)
            self.version = settings_of(monitor_ports[0])["version"]
            check_version(self.version)
            self.make_stream(servers)
            if any(settings_of(port)["jetstream"]["config"].get("sync_always", False) != synced for port in monitor_ports):
                raise ValueError("nats-server does not sync as its configuration says")
        except BaseException:
            self.close()
            raise

    def make_stream(self, replicas):
        deadline = time.monotonic() + 40
        while time.monotonic() < deadline:
            if ended := [each for each in self.servers if not each.running()]:
                raise RuntimeError(f"nats-server exited: {ended[0].words()[-500:]}")
            try:
                connection = Connection(self.ports[0])
            except OSError:
                time.sleep(0.1)
                continue
            said = connection.ask(f"$JS.API.STREAM.CREATE.{STREAM}", {
                "name": STREAM, "subjects": ["load.*"], "storage": "file", "num_replicas": replicas, "discard": "old",
                "retention": "limits", "max_consumers": -1, "max_msgs": -1, "max_bytes": -1, "max_age": 0,
                "allow_atomic": True, "allow_batched": True}, 0.5)
            info = connection.ask(f"$JS.API.STREAM.INFO.{STREAM}", {}, 2) if said else None
            connection.close()
            cluster = (info or {}).get("cluster", {})
            current = [each for each in cluster.get("replicas", []) if each.get("current")]
            if cluster.get("leader") and len(current) == replicas - 1:
                return
            time.sleep(0.2)
        raise RuntimeError(f"nats-server did not create the stream: {said}")

    def running(self):
        return self.servers

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        for server in self.servers:
            server.shut_down()
        shutil.rmtree(self.directory, ignore_errors=True)

    @contextlib.contextmanager
    def consumers(self, pairs, at_follower):
        """Yields the port of the server that leads the stream, or of another, and a name for each publisher and its reader."""
        # The stream keeps everything, so each run has subjects of its own.
        self.runs += 1
        names = [f"{self.runs}-{i}" for i in range(pairs)]
        with contextlib.closing(Connection(self.ports[0])) as connection:
            leader = connection.ask(f"$JS.API.STREAM.INFO.{STREAM}", {})["cluster"]["leader"]
            entry = (int(leader[1:]) + at_follower) % len(self.ports)
            created = [create_consumer(connection, name, f"s{entry}" if pairs == 1 else None) for name in names]
            yield self.ports[entry], names
            for consumer in created:
                delete_consumer(connection, consumer)
