"""The gateway that the nodes run: its commands, its listeners, and what backups, erasure and encryption do to it."""

import concurrent.futures
import dataclasses
import pathlib
import socket
import ssl
import tempfile
import unittest

import paho.mqtt.publish
from tests.system.gateway.described_http import Client, texts
from tests.system.gateway.front_door import FrontDoor
from tests.system.gateway.gateway_fixture import Gateway
from tests.system.gateway.mqtt_device import V311, Device
from tests.system.support.cluster import Cluster
from tests.system.support.forensics import count_marks
from tests.system.support.node import make_certificate
from tests.system.support.processes import free_ports, wait_for
from tests.system.support.till import TILL


def keyed(key):
    return {"Idempotency-Key": key, "Content-Type": "text/plain"}


class DoorTest(unittest.TestCase):
    def connect(self, node, account, **options):
        device = Device(self.cluster.ports_of(node)["mqtt"], account, V311, "device", **options)
        self.addCleanup(device.close)
        return device

    def post(self, node, account, key, status=200, tls=False):
        return self.cluster.http(node, account, tls).request(
            "POST", "/v1/messages/bob", key.encode(), keyed(key), status
        )


class ThreeNodes(DoorTest):
    @classmethod
    def setUpClass(cls):
        tls = make_certificate(pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory())))
        settings = {"listen": {"certificate": tls["certificate"], "key": tls["key"]}}
        cls.cluster = cls.enterClassContext(FrontDoor("abc", settings, ("mqtt", "mqtts", "ws", "wss", "http", "https")))
        cls.cluster.people.add_person("bob")
        cls.cluster.signet("member", "admission", "closed", "--data", cls.cluster["a"].data)
        cls.certificate = tls["certificate"]

    def test_each_listener_of_each_node_serves_an_account_that_a_standby_has_added(self):
        account = self.cluster.add_account(self.cluster.standbys()[0], "everywhere", "--allow", "bob")
        expected = []
        for node in self.cluster.members:
            for name, port in self.cluster.ports_of(node).items():
                text = f"{node.name}-{name}"
                if name.startswith("http"):
                    self.post(node, account, text, tls=name == "https")
                elif name != "link_port":
                    paho.mqtt.publish.single(
                        "to/bob",
                        text,
                        qos=1,
                        hostname="127.0.0.1",
                        port=port,
                        auth={"username": account.name, "password": account.password},
                        tls=ssl.create_default_context(cafile=self.certificate) if name in ("mqtts", "wss") else None,
                        transport="websockets" if name.startswith("ws") else "tcp",
                    )
                expected += [text] * (name != "link_port")
        self.assertEqual(texts(self.cluster.people.inbox()), expected)

    def test_commands_on_any_node_take_effect_at_once(self):
        holder, (first, second) = self.cluster.holder(), self.cluster.standbys()
        account = self.cluster.add_account(first, "changed")
        self.post(holder, account, "forbidden", 403)
        self.cluster.gateway_command(second, "set", "changed", "--allow", "bob")
        self.post(first, account, "allowed")
        password = self.cluster.gateway_command(holder, "password", "changed")[0]["password"]
        self.post(second, account, "stale", 401)
        account.password = password
        home = first.data / "gateway-home/gateway"
        self.cluster.gateway_command(first, "list")
        self.cluster.signet("id", "rotate", "changed", "--home", home, "--node", first.url)
        wait_for("the new keys", (holder.data / "gateway-home/gateway/identities/changed/v2").exists)
        self.post(second, account, "rotated")
        self.cluster.gateway_command(second, "remove", "changed")
        self.post(holder, account, "removed", 401)
        self.assertNotIn("changed", [each["name"] for each in self.cluster.gateway_command(first, "list")])
        self.assertEqual(self.cluster.add_account(holder, "changed").permalink, account.permalink)
        self.assertEqual(texts(self.cluster.people.inbox()), ["allowed", "rotated"])

    def test_the_gateway_learns_only_the_names_that_a_command_uses(self):
        node, home = self.cluster.holder(), ("--home", "operator")
        account = self.cluster.add_account(node, "naming", "--allow", "*")
        client = self.cluster.http(node, account)
        who = self.cluster.add_account(node, "named").permalink
        self.cluster.signet("id", "alias", "friend", who, *home)
        self.cluster.gateway_command(node, "set", "named", "--max-delivery", 0, *home)
        client.post("friend", b"x", status=404)
        self.cluster.gateway_command(node, "set", "named", "--allow", "friend", *home)
        self.assertEqual(client.post("friend", b"x").json["recipient"], who)
        self.cluster.signet("id", "alias", "friend", account.permalink, *home)
        self.cluster.gateway_command(node, "set", "named", "--allow", "friend", *home)
        wait_for("the new name", lambda: client.post("friend", b"x").json["recipient"] == account.permalink)

    def test_one_of_two_nodes_gets_a_name_that_both_add(self):
        def add(node):
            words = "gateway", "add", "twice", "--allow", "*", "--data", node.data, "--home", f"home-{node.name}"
            return self.cluster.signet(*words, check=False)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            (added,) = [each.stdout for each in pool.map(add, self.cluster.members) if each.returncode == 0]
        for node in self.cluster.members:
            (listed,) = [each for each in self.cluster.gateway_command(node, "list") if each["name"] == "twice"]
            self.assertIn(listed["permalink"], added)

    def test_the_erasure_of_an_account_deletes_its_keys_on_all_nodes(self):
        account = self.cluster.add_account(self.cluster.holder(), "erased", "--ignore", "state/#")
        self.connect(self.cluster.holder(), account, clean=False).publish("state/x", b"1", retain=True)
        keys = [each.data / "gateway-home/gateway/identities/erased" for each in self.cluster.members]
        wait_for("its keys on all nodes", lambda: all(each.exists() for each in keys))
        self.cluster.signet("member", "erase", account.permalink, "--data", self.cluster["a"].data)
        wait_for("the end of its keys", lambda: not any(each.exists() for each in keys))
        self.post(self.cluster["b"], account, "erased", 401)

    def test_one_command_moves_a_home_into_the_cluster(self):
        node = self.cluster["a"]
        separate = Gateway(self.cluster, [node.url])
        self.addCleanup(separate.shut_down)
        self.cluster.signet("member", "admission", "open", "--data", node.data)
        account = separate.add_account("moved", "--allow", "bob", "--ignore", "state/#")
        self.cluster.signet("member", "admission", "closed", "--data", node.data)
        separate.start()
        device = Device(separate.ports["mqtt"], account, V311, "device", clean=False)
        device.publish("state/x", b"kept", retain=True)
        device.subscribe("from/#")
        device.disconnect()
        Client(separate, account).request("POST", "/v1/messages/bob", b"once", keyed("once"))
        move = "gateway", "replicate", "--data", node.data
        self.assertIn("no accounts", self.cluster.signet(*move, "--home", "mistyped", check=False).stderr)
        self.assertIn("already running", self.cluster.signet(*move, check=False).stderr)
        separate.stop()
        takeovers = sum(each.words().count("gateway_active") for each in self.cluster.members)
        self.assertIn("stored 1 account", self.cluster.signet(*move).stdout)
        self.assertIn("have moved", self.cluster.signet("gateway", "run", "--mqtt", 0, check=False).stderr)
        wait_for(
            "a new holder", lambda: sum(n.words().count("gateway_active") for n in self.cluster.members) > takeovers
        )

        other = self.cluster.standbys()[0]
        self.post(other, account, "once")
        self.assertEqual(texts(self.cluster.people.inbox()), ["once"])
        self.cluster.people.send(account.permalink, "command")
        device = self.connect(other, account, clean=False)
        self.assertEqual(device.read(), [("from/bob", b"command")])
        device.subscribe("state/#")
        self.assertEqual(device.read(), [("state/x", b"kept")])


class OneNode(DoorTest):
    def test_the_backup_of_the_cluster_has_the_gateway_and_encryption_covers_its_keys(self):
        cluster = self.cluster = FrontDoor("a", linked=False)
        node, key = cluster["a"], cluster.directory / "storage.key"
        cluster.signet("encryption", "new-key", key)
        cluster.variables["SIGNET_STORAGE_KEY_FILE"] = str(key)
        self.enterContext(cluster)
        self.addCleanup(node.shut_down, 20)
        cluster.people.add_person("bob")
        account = cluster.add_account(node, "saved", "--allow", "bob", "--ignore", "state/#")
        cluster.holder()
        self.connect(node, account, clean=False).publish("state/x", b"a retained secret", retain=True)
        self.post(node, account, "once")
        seed = (node.data / "gateway-home/gateway/identities/saved/sign-1.seed").read_text().split()[1]
        cluster.signet("backup", "saved.backup", "--with-keys", "--data", node.data)
        self.assertEqual(node.stop(), 0)
        self.assertFalse((node.data / "gateway-home").exists())
        self.assertEqual([count_marks(node.data, each) for each in (seed.encode(), b"a retained secret")], [0, 0])

        node.data.rename(cluster.directory / "lost")
        cluster.signet("restore", "saved.backup", "--data", node.data, "--key-file", key)
        before = node.words().count("gateway_active")
        node.start()
        node.go_live()
        wait_for("the gateway", lambda: node.words().count("gateway_active") > before, 60)
        self.post(node, account, "once")
        self.assertEqual(texts(cluster.people.inbox()), ["once"])
        device = self.connect(node, account, clean=False)
        self.assertTrue(device.connack["session_present"])
        device.subscribe("state/#")
        self.assertEqual(device.read(), [("state/x", b"a retained secret")])

    def test_a_restore_gives_back_no_removed_account_and_no_replaced_password(self):
        cluster = self.cluster = self.enterContext(FrontDoor("a", linked=False))
        node = cluster["a"]
        cluster.people.add_person("bob")
        kept, removed, leaked = (cluster.add_account(node, name, "--allow", "bob") for name in ("k", "r", "l"))
        cluster.signet("encryption", "new-key", "key")
        cluster.signet("backup", "saved.backup", "--with-keys", "--passphrase-file", "key", "--data", node.data)
        cluster.add_account(node, "later")
        cluster.gateway_command(node, "remove", "r")
        renewed = dataclasses.replace(leaked, password=cluster.gateway_command(node, "password", "l")[-1]["password"])
        (cluster.directory / "list").write_text(cluster.signet("retention", "erasures", "--data", node.data).stdout)
        self.assertEqual(node.stop(), 0)

        node.data.rename(cluster.directory / "lost")
        cluster.signet("restore", "saved.backup", "--data", node.data, "--passphrase-file", "key", "--erasures", "list")
        before, node.stay_on_hold = node.words().count("gateway_active"), True
        node.start()
        wait_for("the node", node.status)
        self.assertIn("on hold", cluster.signet("gateway", "list", "--data", node.data, check=False).stderr)
        node.go_live()
        self.assertEqual([each["name"] for each in cluster.gateway_command(node, "list")], ["k", "l"])
        wait_for("the gateway", lambda: node.words().count("gateway_active") > before, 60)
        for account in kept, renewed:
            self.post(node, account, account.name)
        for account in removed, leaked:
            self.post(node, account, "refused", 401)
        refusal = cluster.signet("gateway", "add", "later", "--data", node.data, check=False).stderr
        cluster.signet(*refusal[refusal.index("id alias later") :].split()[:4])
        self.post(node, cluster.add_account(node, "later", "--allow", "bob"), "later")

    def test_a_request_that_is_sent_again_after_a_restore_gives_its_step_the_same_key(self):
        cluster = self.cluster = self.enterContext(FrontDoor("a", linked=False))
        node = cluster["a"]
        cluster.signet("bot", "deploy", TILL, "--data", node.data)
        account = cluster.add_account(node, "web", "--allow", "till")

        def key_of_step(key):
            path = "/v1/actors/till/cart/1?type=Charge&wait=30"
            return (
                cluster.http(node, account).request("POST", path, b"5", {"Idempotency-Key": key}).json["reply"]["text"]
            )

        cluster.signet("encryption", "new-key", "key")
        cluster.signet("backup", "saved.backup", "--with-keys", "--passphrase-file", "key", "--data", node.data)
        first, second = key_of_step("first"), key_of_step("second")
        self.assertNotEqual(first, second)
        self.assertEqual(node.stop(), 0)

        node.data.rename(cluster.directory / "lost")
        cluster.signet("restore", "saved.backup", "--data", node.data, "--passphrase-file", "key")
        before = node.words().count("gateway_active")
        node.start()
        node.go_live()
        wait_for("the gateway", lambda: node.words().count("gateway_active") > before, 60)
        self.assertEqual([key_of_step("second"), key_of_step("first")], [second, first])

    def test_a_port_that_is_taken_stops_the_start(self):
        with FrontDoor("a", linked=False, started=False) as cluster:
            with socket.create_server(("127.0.0.1", cluster.ports_of(cluster["a"])["http"])):
                failed = cluster.signet("node", "--config", cluster.conf, "--name", "a", check=False)
        self.assertIn("set gateway.http to another port", failed.stderr)


class SeparateSecret(unittest.TestCase):
    def start_machine(self, cluster, name):
        machine = Gateway(cluster, [each.url for each in cluster.members])
        machine.logfile = cluster.directory / f"{name}.log"
        machine.flags += ["--home", name, "--link", f"127.0.0.1:{free_ports(1)[0]}"]
        self.addCleanup(machine.shut_down)
        machine.start()
        return machine

    def test_a_second_machine_takes_over_and_no_node_has_a_key_or_a_payload(self):
        cluster = self.enterContext(Cluster("a", linked=False))
        node, people = cluster["a"], Gateway(cluster, [cluster["a"].url])
        bob = people.add_person("bob")
        account = people.add_account("own", "--allow", bob, "--ignore", "state/#", "--home", "first")
        replicate = "gateway", "replicate", "site.key", "--node", node.url, "--home"
        advice = cluster.signet(*replicate, "first", check=False).stderr
        cluster.signet(*advice[advice.index("member add-gateway") :].split()[:3], "--data", node.data)
        for home in "first", "second":
            cluster.signet(*replicate, home)
        first = self.start_machine(cluster, "first")
        first.wait_for_log("gateway_active")
        second = self.start_machine(cluster, "second")

        secrets = [b"a private payload", b"a retained secret", account.password.encode()]
        device = Device(second.ports["mqtt"], account, V311, "device", clean=False)
        self.addCleanup(device.close)
        device.publish(f"to/{bob}", secrets[0], 2)
        device.publish("state/x", secrets[1], retain=True)
        first.kill()
        second.wait_for_log("gateway_active")
        device = Device(second.ports["mqtt"], account, V311, "device", clean=False)
        self.addCleanup(device.close)
        self.assertTrue(device.connack["session_present"])
        device.subscribe("state/#")
        self.assertEqual(device.read(), [("state/x", secrets[1])])
        self.assertEqual(people.bodies(), secrets[:1])

        keys = cluster.directory / "second/gateway/identities/own"
        for file in *keys.glob("*.seed"), cluster.directory / "site.key":
            seed = file.read_text().split()[1]
            secrets += [seed.encode(), bytes.fromhex(seed)]
        secrets += [each.read_bytes() for each in keys.glob("reading/*")]
        self.assertGreaterEqual(len(secrets), 10)
        self.assertEqual([each for each in secrets if count_marks(node.data, each)], [])


if __name__ == "__main__":
    unittest.main()
