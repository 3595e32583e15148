"""JetStream of nats-server as a side of tools/bench/compare: a cluster of three servers on loopback, and the
load on it, over plain sockets. Standard library only.

What a run does is what `signet bench` does with plain messages: publishers with so many messages under way, each
acknowledged by the stream once a majority of its replicas has taken it, and for each a reader that gets them from the
stream and checks that they are complete and in order.
"""
import http.client
import json
import os
import re
import select
import shutil
import socket
import time

from tests.system.support.processes import Server, free_ports

STREAM = "compare"
CONF = """server_name: {name}
listen: "127.0.0.1:{port}"
http: "127.0.0.1:{monitor_port}"
jetstream {{ store_dir: "{directory}", max_memory_store: 256MB, max_file_store: 16GB{sync} }}
cluster {{ name: compare, listen: "127.0.0.1:{cluster_port}", routes: [{routes}] }}
"""
LINE = b"\r\n"
MARK = re.compile(rb"#(\d{15})")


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
        return None

    def close(self):
        self.socket.close()


class Publisher:
    """So many messages under way; a stream acknowledges those of one connection in their order."""

    def __init__(self, port, name, size, window):
        self.connection, self.size, self.window = Connection(port), size, window
        self.subject = f"load.{name}"
        self.inbox = f"_INBOX.p{name}"
        self.connection.send(f"SUB {self.inbox} 1\r\n".encode())
        self.head = f"PUB {self.subject} {self.inbox} {size}\r\n#".encode()
        self.tail = b"x" * (size - 16) + LINE
        self.sent = self.acked = self.refused = 0
        self.last_sent = 0.0
        self.under_way = []                       # [how many, since when], oldest first

    def publish(self, count):
        first = self.sent + 1
        self.last_sent = time.perf_counter()
        self.under_way.append([count, self.last_sent])
        self.connection.send(b"".join(self.head + b"%015d" % n + self.tail for n in range(first, first + count)))
        self.sent += count

    def take(self, latencies):
        """Counts what was acknowledged; adds (seconds, how many) to `latencies`."""
        data = self.connection.lines()
        count, now = data.count(b'"seq":'), time.perf_counter()
        self.refused += data.count(b'"error"')
        self.acked += count
        while count:
            oldest = self.under_way[0]
            part = min(count, oldest[0])
            latencies.append((now - oldest[1], part))
            count -= part
            oldest[0] -= part
            if not oldest[0]:
                self.under_way.pop(0)

    def room(self):
        return self.window - (self.sent - self.acked - self.refused)


class Reader:
    """Gets what one publisher wrote, from the stream."""

    def __init__(self, port, name, server=None):
        """`server` names the server that must run the consumer. JetStream picks one at random, so this may take tries."""
        self.connection, self.received, self.out_of_order = Connection(port), 0, 0
        self.connection.send(f"SUB to.{name} 1\r\n".encode())
        for _ in range(100):
            said = self.connection.ask(f"$JS.API.CONSUMER.CREATE.{STREAM}", {"stream_name": STREAM, "config": {
                "deliver_subject": f"to.{name}", "filter_subject": f"load.{name}", "ack_policy": "none",
                "deliver_policy": "all", "replay_policy": "instant", "mem_storage": True}})
            if not said or "error" in said:
                raise RuntimeError(f"no consumer: {said}")
            if server in (None, said["cluster"]["leader"]):
                return
            self.connection.ask(f"$JS.API.CONSUMER.DELETE.{STREAM}.{said['name']}", None)
        raise RuntimeError(f"JetStream placed no consumer on {server}")

    def take(self):
        numbers = list(map(int, MARK.findall(self.connection.lines())))
        if numbers != list(range(self.received + 1, self.received + 1 + len(numbers))):
            self.out_of_order += 1
        self.received += len(numbers)


def quantile(latencies, share):
    """Of (seconds, how many), in us."""
    left = share * sum(count for _, count in latencies)
    for value, count in sorted(latencies):
        left -= count
        if left <= 0:
            return 1e6 * value
    return 0.0


def syncs_always(monitor_port):
    """Whether the running server says that it syncs every write. Releases before 2.10 cannot."""
    connection = http.client.HTTPConnection("127.0.0.1", monitor_port, timeout=10)
    try:
        connection.request("GET", "/varz")
        return json.load(connection.getresponse())["jetstream"]["config"].get("sync_always", False)
    finally:
        connection.close()


class JetStream:
    """Three servers, and a stream of three replicas on disk. `synced`: with `sync_interval: always`."""

    def __init__(self, program, directory, synced, servers=3):
        self.directory = directory
        self.ports, cluster_ports, monitor_ports = (free_ports(servers) for _ in range(3))
        self.servers, self.runs = [], 0
        try:
            for i in range(servers):
                conf = os.path.join(self.directory, f"{i}.conf")
                with open(conf, "w", encoding="ascii") as file:
                    file.write(CONF.format(name=f"s{i}", port=self.ports[i], cluster_port=cluster_ports[i],
                                           monitor_port=monitor_ports[i], sync=", sync_interval: always" if synced else "",
                                           directory=os.path.join(self.directory, f"s{i}"),
                                           routes=", ".join(f'"nats-route://127.0.0.1:{p}"' for p in cluster_ports)))
                self.servers.append(Server(os.path.join(self.directory, f"{i}.log")))
                self.servers[-1].spawn([program, "-c", conf])
            self.make_stream(servers)
            if synced and not all(map(syncs_always, monitor_ports)):
                raise RuntimeError(f"{program} ignores sync_interval: always; use nats-server 2.10 or later")
        except BaseException:
            self.close()
            raise

    def make_stream(self, replicas):
        deadline = time.monotonic() + 40
        while time.monotonic() < deadline:
            if ended := [each for each in self.servers if not each.running()]:
                raise RuntimeError(f"nats-server, which must be 2.10 or later, exited: {ended[0].words()[-500:]}")
            try:
                connection = Connection(self.ports[0])
            except OSError:
                time.sleep(0.1)
                continue
            said = connection.ask(f"$JS.API.STREAM.CREATE.{STREAM}", {
                "name": STREAM, "subjects": ["load.*"], "storage": "file", "num_replicas": replicas, "discard": "old",
                "retention": "limits", "max_consumers": -1, "max_msgs": -1, "max_bytes": -1, "max_age": 0}, 0.5)
            info = connection.ask(f"$JS.API.STREAM.INFO.{STREAM}", {}, 2) if said else None
            connection.close()
            cluster = (info or {}).get("cluster", {})
            current = [each for each in cluster.get("replicas", []) if each.get("current")]
            if cluster.get("leader") and len(current) == replicas - 1:
                self.leader = int(cluster["leader"][1:])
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

    def run(self, pairs, size, window, seconds, warmup=1.0, at_follower=False):
        """Clients at the server that leads the stream, or at another. The figures of `signet bench`; `end_to_end` only
        for one message at a time."""
        entry = (self.leader + at_follower) % len(self.ports)
        alone = pairs == window == 1
        # The stream keeps everything, so each run has subjects of its own.
        self.runs += 1
        names = [f"{self.runs}-{i}" for i in range(pairs)]
        readers = [Reader(self.ports[entry], name, f"s{entry}" if pairs == 1 else None) for name in names]
        publishers = [Publisher(self.ports[entry], name, size, window) for name in names]
        of = {each.connection.socket: each for each in readers + publishers}
        begin = time.perf_counter() + warmup
        end, latencies, at_begin, own_cpu = begin + seconds, [], None, 0
        sent_at, deliveries = [], []
        chunk = max(1, min(64, window // 8))
        counted = lambda: (sum(p.acked for p in publishers), sum(r.received for r in readers), time.process_time())
        while (now := time.perf_counter()) < end + 15:
            if at_begin is None and now >= begin:
                at_begin, latencies, deliveries = counted(), [], []
            if now < end:
                for publisher in publishers:
                    if publisher.room() >= chunk:
                        publisher.publish(publisher.room())
                        if alone:
                            sent_at.append(publisher.last_sent)
            elif own_cpu == 0:
                acked, received, own_cpu = (b - a for a, b in zip(at_begin, counted()))
                measured, took = latencies, now - begin
            elif all(p.acked + p.refused == p.sent == r.received for p, r in zip(publishers, readers)):
                break
            for ready in select.select(list(of), [], [], 0.05)[0]:
                each = of[ready]
                if isinstance(each, Publisher):
                    each.take(latencies)
                else:
                    before = each.received
                    each.take()
                    deliveries += [(time.perf_counter() - since, 1) for since in sent_at[before:each.received]]
        out = {
            "seconds": took, "acked_per_s": acked / took, "received_per_s": received / took, "own_cpu_seconds": own_cpu,
            "received": sum(r.received for r in readers),
            "ack": {"p50_us": quantile(measured, 0.5), "p99_us": quantile(measured, 0.99)},
            "end_to_end": {"p50_us": quantile(deliveries, 0.5)} if alone else None,
            "refused_publishes": sum(p.refused for p in publishers),
            "unacked": sum(p.sent - p.acked - p.refused for p in publishers),
            "missing": sum(max(0, p.acked - r.received) for p, r in zip(publishers, readers)),
            "reordered": sum(r.out_of_order for r in readers)}
        out["good"] = not (out["refused_publishes"] or out["unacked"] or out["missing"] or out["reordered"])
        for each in of.values():
            each.connection.close()
        return out
