"""The gateway loses nothing that it has acknowledged when it, its store, its node or one of its clients fails."""

import concurrent.futures
import os
import pathlib
import select
import shutil
import signal
import subprocess
import sys
import unittest

from described_http import Client, EventStream, texts
from gateway_fixture import Account, Gateway, GatewayTest
from node import Node
from processes import wait_for
from signet_client import mqtt
from webhook_endpoint import WebhookEndpoint


class FaultTest(GatewayTest):
    def client(self, *options: object) -> Client:
        return Client(self.gateway, self.add_account(*options, allow="*"))

    def log_in(self, account: Account) -> mqtt.Connection:
        connection = mqtt.Connection("127.0.0.1", self.gateway.ports["mqtt"], timeout=60)
        self.addCleanup(connection.close)
        connection.send(mqtt.connect(5, "", username=account.name, password=account.password))
        self.assertEqual(connection.receive()["code"], 0)
        return connection

    def publish_all(self, connection: mqtt.Connection, payloads: list[bytes]) -> None:
        connection.send(b"".join(mqtt.publish(5, "to/bob", each, 1, n) for n, each in enumerate(payloads, 1)))

    def expect_pubacks(self, connection: mqtt.Connection, count: int) -> None:
        answers = [connection.receive(60) for _ in range(count)]
        self.assertEqual([(each["id"], each["code"]) for each in answers], [(n + 1, 0) for n in range(count)])

    def administer(self, *words: object) -> None:
        self.node.signet(*words, "--data", self.node.data)


class GatewayFaults(FaultTest):
    def test_a_key_holds_wherever_the_gateway_is_killed(self) -> None:
        client, sent = self.client(), []
        for failpoint in ("gateway_signed", "gateway_accepted", "gateway_recorded"):
            for key, query in ((failpoint, {}), (f"{failpoint} file", {"name": "note.txt"})):
                self.gateway.restart(SIGNET_FAILPOINTS=f"{failpoint}=kill@1")
                self.assertRaises(ConnectionError, client.post, "bob", key.encode(), key, **query)
                self.assertEqual(self.gateway.process.wait(30), -signal.SIGKILL)
                self.gateway.start()
                client.post("bob", b"another message", key, status=422, **query)
                repeat = client.post("bob", key.encode(), key, **query)
                self.assertEqual(repeat.headers["Idempotent-Replayed"], "true", key)
                sent.append(repeat.json["id"])
        self.assertEqual([each["link"] for each in self.gateway.inbox()], sent)

    def test_an_older_or_a_deleted_store_forgets_only_keys(self) -> None:
        client, store, copy = self.client(), self.node.home / "gateway/store", self.node.directory / "older-store"
        client.post("bob", b"before the copy")
        self.gateway.send(client.account.name, "--lines", input="acknowledged\nunread\n")
        self.gateway.stop()
        shutil.copytree(store, copy)
        self.gateway.start()
        client.post("bob", b"after the copy", key="forgotten")
        client.acknowledge(client.wait_for_inbox(2)[0])
        self.gateway.kill()
        shutil.rmtree(store)
        copy.rename(store)
        self.gateway.start()
        client.post("bob", b"with the older store", key="forgotten")
        self.gateway.kill()
        shutil.rmtree(store)
        self.gateway.start()
        client.post("bob", b"with a new store")
        self.assertEqual(
            self.gateway.bodies(), [b"before the copy", b"after the copy", b"with the older store", b"with a new store"]
        )
        self.assertEqual(texts(client.inbox()), ["unread"])

    def test_an_older_store_with_a_signed_message_does_not_send_it_twice(self) -> None:
        client, store, copy = self.client(), self.node.home / "gateway/store", self.node.directory / "crashed-store"
        self.gateway.restart(SIGNET_FAILPOINTS="gateway_signed=kill@1")
        self.assertRaises(ConnectionError, client.post, "bob", b"first", "k")
        self.gateway.process.wait(30)
        shutil.copytree(store, copy)
        self.gateway.start()
        client.post("bob", b"second")
        self.gateway.kill()
        shutil.rmtree(store)
        copy.rename(store)
        self.gateway.start()
        client.post("bob", b"first", "k")
        client.post("bob", b"third")
        self.assertEqual(self.gateway.bodies(), [b"first", b"second", b"third"])

    def test_slow_accounts_do_not_stop_another(self) -> None:
        endpoint = self.enterContext(WebhookEndpoint())
        stuck, hanging, healthy = self.client(), self.client("--webhook", endpoint.url()), self.client()
        subscriber = self.log_in(stuck.account)
        subscriber.send(mqtt.subscribe(5, 1, [("from/#", 1)]))
        self.assertEqual(subscriber.receive()["codes"], [1])
        self.enterContext(EventStream(stuck))
        self.gateway.send(stuck.account.name, "x" * 20_000, "--count", 300, "--privacy", "off")
        self.assertTrue(select.select([subscriber.socket], [], [], 30)[0])
        healthy.post(hanging.account.name, b"hangs")
        delivery = endpoint.next_delivery()

        with EventStream(healthy) as stream:
            for client in (healthy, stuck, hanging):
                client.post(healthy.account.name, client.account.name.encode())
                self.assertEqual(stream.next_message()["text"], client.account.name)
        healthy.request("GET", "/readyz")
        delivery.answer(200)
        wait_for("the webhook's acknowledgement", lambda: not hanging.inbox())


class ClusterFaults(FaultTest):
    def back_up(self, name: str) -> pathlib.Path:
        self.administer("backup", name)
        return self.node.directory / name

    def restore(self, backup: pathlib.Path) -> None:
        self.node.kill()
        for each in self.node.data.iterdir():
            if each.name != "keys":
                shutil.rmtree(each) if each.is_dir() else each.unlink()
        self.administer("restore", backup)
        self.node.start()

    def test_publishers_wait_while_the_node_is_away(self) -> None:
        client, payloads = self.client(), [b"%04d" % number * 1_000 for number in range(600)]
        reader = self.client()
        publisher, stream = self.log_in(client.account), self.enterContext(EventStream(client))
        client.post(client.account.name, b"before")
        self.assertEqual(stream.next_message()["text"], "before")
        self.node.kill()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            try:
                published = pool.submit(self.publish_all, publisher, payloads)
                posted = pool.submit(client.post, client.account.name, b"meanwhile")
                self.gateway.wait_for_log("sending_stalled", client.account.name)
                client.request("GET", "/healthz")
                wait_for(
                    "a gateway that is not ready", lambda: client.request("GET", "/readyz", status=None).status == 503
                )
                reader.request("GET", "/v1/inbox", status=503)
                self.assertRaises(mqtt.Timeout, publisher.receive, 0.2)
                self.assertFalse(posted.done())
                self.assertIn(self.gateway.metrics()["messages_queued"], range(1, len(payloads) // 3))
            finally:
                self.node.start()
            self.expect_pubacks(publisher, len(payloads))
            published.result()
            self.assertEqual(stream.next_message()["id"], posted.result().json["id"])
        self.assertEqual(self.gateway.bodies(count=len(payloads)), payloads)
        wait_for("a ready gateway", lambda: client.request("GET", "/readyz", status=None).status == 200)

    def test_a_restore_that_loses_few_or_many_messages(self) -> None:
        few, many = self.client(), self.client()
        for client in (few, many):
            client.post("bob", b"in the backup")
        self.gateway.inbox()
        backup = self.back_up("older.backup")
        for text in (b"lost 1", b"lost 2"):
            few.post("bob", text)
        publisher = self.log_in(many.account)
        self.publish_all(publisher, [b"lost"] * 300)
        self.expect_pubacks(publisher, 300)
        with EventStream(few) as stream:
            self.gateway.send(few.account.name, "read, then lost")
            few.acknowledge(stream.next_message())
            self.restore(backup)
            for client in (few, many):
                client.post("bob", b"after the restore")
            many.post(few.account.name, b"at a reused position")
            self.assertEqual(stream.next_message()["text"], "at a reused position")
        received = self.gateway.inbox()
        self.assertEqual(
            [(each["author"], each["text"]) for each in received],
            [(few.account.permalink, text) for text in ("lost 1", "lost 2", "after the restore")]
            + [(many.account.permalink, "after the restore")],
        )
        self.gateway.wait_for_log("cluster_lost_messages", many.account.name, "cluster_has=1 gateway_had=301")
        self.assertEqual(self.gateway.log_lines("cluster_lost_messages", few.account.name), [])

    def test_an_erased_recipient_is_refused_and_others_are_not(self) -> None:
        client, erased = self.client(), self.gateway.add_person("erin")
        client.post("erin", b"before")
        self.gateway.send(client.account.name, "to be erased", author="erin")
        self.administer("member", "erase", erased)
        self.assertEqual(client.post("erin", b"after", status=404).json["code"], "unknown_identity")
        client.post("bob", b"continues")
        self.assertEqual(self.gateway.bodies(), [b"continues"])
        self.assertEqual([each.get("unreadable") for each in client.drain()], ["gone"])

    def test_a_message_that_was_erased_after_it_was_read_is_acknowledged_by_its_earlier_id(self) -> None:
        client, erased = self.client(), self.gateway.add_person("frank")
        self.gateway.send(client.account.name, "to be erased", author="frank")
        (read,) = client.inbox()
        self.administer("member", "erase", erased)
        wait_for("the deletion", lambda: [each.get("unreadable") for each in client.inbox()] == ["gone"])
        client.acknowledge(read)
        self.assertEqual(client.inbox(), [])

    def test_a_banned_account_is_refused_until_the_ban_is_lifted(self) -> None:
        client, other = self.client(), self.client()
        client.post("bob", b"before")
        self.administer("member", "ban", client.account.permalink)
        self.assertEqual(client.post("bob", b"refused", status=403).json["code"], "banned")
        self.assertEqual(client.request("GET", "/v1/inbox", status=403).json["code"], "banned")
        other.post("bob", b"from another account")
        other.request("GET", "/readyz")
        self.administer("member", "unban", client.account.permalink)
        wait_for("the end of the ban", lambda: client.post("bob", b"after", status=None).status == 200)
        self.assertEqual(self.gateway.bodies(), [b"before", b"from another account", b"after"])

    def test_an_account_continues_with_new_keys(self) -> None:
        client = self.client()
        first = client.post("bob", b"old key", key="k").json
        self.gateway.send(client.account.name, "--lines", input="acknowledged\nunread\n")
        with EventStream(client) as stream:
            client.acknowledge(stream.take(2)[0])
            self.gateway.talk("id", "rotate", client.account.name, "--home", self.node.home / "gateway")
            self.assertTrue(client.post("bob", b"new key").json["private"])
            self.gateway.send(client.account.name, "to the new key")
            wait_for("a message to the new key", lambda: stream.next_message().get("text") == "to the new key")
        self.assertEqual(client.post("bob", b"old key", key="k").json, first)
        self.assertEqual(self.gateway.bodies(), [b"old key", b"new key"])
        self.assertEqual(texts(client.drain()), ["unread", "to the new key"])


class FullDisk(unittest.TestCase):
    def test_a_full_disk_refuses_messages_and_still_delivers(self) -> None:
        if "OWN_MOUNTS" not in os.environ:
            inside = ["unshare", "-rm", "env", "OWN_MOUNTS=1"]
            if subprocess.run([*inside, "true"]).returncode != 0:
                self.skipTest("this user cannot create a mount namespace")
            subprocess.run([*inside, sys.executable, __file__, "FullDisk"], check=True)
            return
        node = self.enterContext(Node())
        gateway, disk = Gateway(node, [node.url], ("http",)), node.home / "gateway"
        gateway.add_person("bob")
        disk.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=40m,mode=700", "disk", disk], check=True)
        self.addCleanup(subprocess.run, ["umount", disk], check=True)
        self.addCleanup(gateway.shut_down)
        client = Client(gateway, gateway.add_account("device", "--allow", "bob"))
        gateway.start()
        first = client.post("bob", b"before", key="k").json
        client.raw("POST", "/v1/messages/bob", f"Content-Length: {20 << 20}", status=507)

        (disk / "ballast").write_bytes(bytes(10 << 20))
        wait_for("a full disk", lambda: client.post("bob", b"filling", status=None).status == 507)
        gateway.inbox()
        self.assertEqual(client.post("bob", b"refused", status=507).json["code"], "disk_full")
        self.assertEqual(client.post("bob", b"before", key="k").json, first)
        gateway.send("device", "delivered")
        self.assertEqual(texts(client.drain()), ["delivered"])

        (disk / "ballast").unlink()
        wait_for("free space", lambda: client.post("bob", b"after", status=None).status == 200)
        self.assertEqual(gateway.bodies(), [b"after"])


if __name__ == "__main__":
    unittest.main()
