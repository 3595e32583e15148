"""Paho and HTTP clients use three nodes while the active gateway is killed, paused and cut off, and nodes are replaced.

With GATEWAY_TAKEOVERS=30, each of the three faults happens 30 times, under 100 clients.
"""

import collections
import contextlib
import os
import signal
import socket
import time
import unittest

from tests.system.client.signet_client import mqtt
from tests.system.gateway.front_door import FrontDoor
from tests.system.gateway.gateway_fixture import Account
from tests.system.gateway.mqtt_device import V311, Device
from tests.system.gateway.roaming_clients import RoamingHttp, RoamingMqtt
from tests.system.support.processes import poll, wait_for

ROUNDS = int(os.environ.get("GATEWAY_TAKEOVERS", 1))
CLIENTS, PAUSE_S = (100, 0.5) if ROUNDS > 1 else (6, 0.2)


class Takeover(unittest.TestCase):
    def start(self, **options):
        cluster = self.cluster = self.enterContext(FrontDoor("abc", **options))
        cluster.people.add_person("bob")
        cluster.leader().lift_quotas()
        devices = cluster.directory / "devices.csv"
        devices.write_text("name,ignore\n" + "".join(f"d{number},state/#\n" for number in range(CLIENTS + 1)))
        added = cluster.gateway_command(
            cluster.standbys()[0], "add", "--csv", devices, "--allow", "*", "--allow", "bob"
        )
        self.witness, *self.accounts = [Account(**each) for each in added]

    def start_clients(self, nodes):
        self.clients = []
        for number, account in enumerate(self.accounts):
            first = number // 3 % 3
            ports = [self.cluster.ports_of(each) for each in nodes[first:] + nodes[:first]]
            if number % 3 == 0:
                login = self.cluster.http(nodes[0], account).login
                client = RoamingHttp(login, account, [each["http"] for each in ports], "bob", PAUSE_S)
            else:
                recipient = "bob" if number % 3 == 1 else account.name
                client = RoamingMqtt(account, [each["mqtt"] for each in ports], recipient, PAUSE_S)
            self.addCleanup(client.close)
            self.clients.append(client)
            client.thread.start()

    def wait_for_all(self):
        """Returns when the first and the last client had completed a send that began after this call."""
        counts = [len(each.answered) for each in self.clients]

        def find_waiting():
            return [each for each, count in zip(self.clients, counts) if len(each.answered) <= count + 1]

        if not poll(lambda: not find_waiting(), 60):
            waiting = [(each.account.name, type(each).__name__, each.thread.is_alive()) for each in find_waiting()]
            self.fail(f"no answer for {waiting}\n{self.cluster.log_tails()}")
        times = [each.answered[count + 1] for each, count in zip(self.clients, counts)]
        return min(times), max(times)

    def check_messages(self):
        for each in self.clients:
            each.is_stopping.set()
        for each in self.clients:
            each.finish()
        arrived = collections.defaultdict(list)
        for each in self.cluster.people.inbox():
            arrived[each["author"]].append(each["text"])
        self.assertEqual(arrived[self.witness.permalink], [])
        for each in self.clients:
            expected = list(range(len(each.answered)))
            if each.recipient == "bob":
                self.assertEqual(list(map(int, arrived[each.account.permalink])), expected, each.account.name)
            else:
                self.assertEqual(each.received, expected, each.account.name)
            if isinstance(each, RoamingMqtt):
                self.assertEqual(each.sessions, [0] + [1] * (len(each.sessions) - 1), each.account.name)
                device = self.connect(self.cluster.running()[0], each.account)
                device.subscribe("state/#")
                self.assertEqual(device.read(), [("state/mode", each.account.name.encode())])
        print(f"{sum(len(each.answered) for each in self.clients)} messages of {CLIENTS} clients arrived once each")

    def connect(self, node, account):
        device = Device(self.cluster.ports_of(node)["mqtt"], account)
        self.addCleanup(device.close)
        return device

    def kill(self, holder, number):
        if number % 2 == 0:
            holder.kill()
        else:
            self.cluster.signal_gateway(holder, signal.SIGKILL)
        return holder.start if number % 2 == 0 else lambda: None

    def abandon_connection(self, standby):
        """A client repeats such a publish on its next connection, so this one must never be served."""
        with socket.create_connection(("127.0.0.1", self.cluster.ports_of(standby)["mqtt"])) as connection:
            connection.sendall(mqtt.connect(V311, "gone", username=self.witness.name, password=self.witness.password))
            connection.sendall(mqtt.publish(V311, "to/bob", b"on an abandoned connection", 2, 1))

    def pause(self, holder, _number):
        self.cluster.signal_gateway(holder, signal.SIGSTOP)
        self.abandon_connection(next(each for each in self.cluster.running() if each is not holder))
        return lambda: self.cluster.signal_gateway(holder, signal.SIGCONT)

    def partition(self, holder, _number):
        self.cluster.cut_off(holder)
        return self.cluster.heal

    def count_takeovers(self):
        return sum(each.words().count("gateway_active") for each in self.cluster.members)

    def test_a_standby_takes_over_and_the_former_holder_acknowledges_nothing(self):
        self.start(can_cut=True)
        self.start_clients(self.cluster.members)
        outages = collections.defaultdict(list)
        for number in range(ROUNDS):
            for fault in self.kill, self.pause, self.partition:
                holder, before = self.cluster.holder(), self.count_takeovers()
                late = self.connect(holder, self.witness)
                began = time.monotonic()
                undo = fault(holder, number)
                wait_for("a takeover", lambda count=before: self.count_takeovers() > count, 90)
                with contextlib.suppress(ConnectionError):
                    late.start_publish("to/bob", b"to a former holder")
                outages[fault.__name__].append([each - began for each in self.wait_for_all()])
                undo()
                self.assertNotIn(mqtt.PUBACK, [each["kind"] for each in late.read_until_closed()])
                late.close()
        self.check_messages()
        for name, times in outages.items():
            first, last = map(max, zip(*times))
            print(f"{name}: {len(times)} times; service resumed within {first:.1f} s, for all clients in {last:.1f} s")

    def test_all_nodes_are_replaced_under_traffic(self):
        self.start()
        cluster, first = self.cluster, list(self.cluster.members)
        self.start_clients(first)
        for old, name in zip(first, "def"):
            # As behind a load balancer, the addresses of the clients stay.
            self.assertEqual(old.stop(), 0)
            cluster.ports[name] = cluster.ports.pop(old.name)
            new = cluster.add(name)
            new.start()
            other = cluster.leader()
            cluster.signet("cluster", "add", name, "--data", other.data, timeout=120)
            cluster.signet("cluster", "remove", old.name, "--data", other.data, timeout=120)
            cluster.members.remove(old)
            cluster.write()
            cluster.holder()
            self.wait_for_all()
        self.check_messages()


if __name__ == "__main__":
    unittest.main()
