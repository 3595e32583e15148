"""The gateway loses nothing that it has acknowledged when it, its store, its node or one of its clients fails."""

import concurrent.futures
import os
import pathlib
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest

from tests.system.client.signet_client import mqtt
from tests.system.gateway.described_http import Client, EventStream, texts
from tests.system.gateway.gateway_fixture import Account, Gateway, GatewayTest
from tests.system.gateway.mqtt_device import Device
from tests.system.gateway.webhook_endpoint import WebhookEndpoint
from tests.system.support.cluster import Cluster
from tests.system.support.node import Node
from tests.system.support.processes import wait_for
from tests.system.support.till import TILL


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
                self.gateway.stop()  # after a kill, the last message could reach the failpoint again
                self.gateway.start(SIGNET_FAILPOINTS=f"{failpoint}=kill@1")
                self.assertRaises(ConnectionError, client.post, "bob", key.encode(), key, **query)
                self.assertEqual(self.gateway.process.wait(30), -signal.SIGKILL)
                self.gateway.start()
                client.post("bob", b"another message", key, status=422, **query)
                repeat = client.post("bob", key.encode(), key, **query)
                self.assertEqual(repeat.headers["Idempotent-Replayed"], "true", key)
                sent.append(repeat.json["id"])
        self.assertEqual([each["link"] for each in self.gateway.inbox()], sent)

    def test_an_account_is_restarted_alone_after_an_exception(self) -> None:
        client, other = self.client(), self.client()
        self.gateway.restart(SIGNET_FAILPOINTS="gateway_signed=throw@1")
        closed, kept = self.log_in(client.account), self.log_in(other.account)
        self.assertEqual(client.post("bob", b"signed", key="k", status=504).json["code"], "unknown_outcome")
        self.assertEqual(closed.receive()["kind"], mqtt.DISCONNECT)
        self.assertEqual(client.post("bob", b"signed", key="k").headers["Idempotent-Replayed"], "true")
        client.post("bob", b"next")
        self.publish_all(kept, [b"other"])
        self.expect_pubacks(kept, 1)
        self.assertEqual(self.gateway.bodies(), [b"signed", b"next", b"other"])
        self.assertEqual(self.gateway.metrics()["account_restarts_total"], 1)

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
        before = self.gateway.metrics()["messages_acknowledged_total"]
        delivery.answer(200)
        self.gateway.wait_until_acknowledged(before + 1)
        self.assertEqual(hanging.inbox(), [])


class ClusterFaults(FaultTest):
    def back_up(self, name: str) -> pathlib.Path:
        self.administer("backup", name, "--keys-kept-elsewhere")
        return self.node.directory / name

    def restore(self, backup: pathlib.Path, *options: object) -> None:
        self.node.kill()
        for each in self.node.data.iterdir():
            if each.name != "keys":
                shutil.rmtree(each) if each.is_dir() else each.unlink()
        self.administer("restore", backup, *options)
        self.node.start()

    def restore_and_check_erasures(self, backup: pathlib.Path, erased: Client) -> None:
        """Returns when the check that the gateway makes at its start has reached its last step, which finds `erased`."""
        self.gateway.stop()
        self.restore(backup)
        self.administer("member", "erase", erased.account.permalink)
        self.gateway.start()
        self.gateway.wait_for_log("account_erased", erased.account.name)

    def test_a_listed_erasure_reaches_an_account_that_is_newer_than_the_backup(self) -> None:
        self.client()  # the gateway can still log in as this one
        backup, listed = self.back_up("without the erased accounts"), self.node.directory / "erasures.json"
        erased = [self.client(), self.client()]
        self.gateway.stop()
        self.gateway.talk("id", "rotate", erased[1].account.name, "--home", self.node.home / "gateway")
        for each in erased:
            self.administer("member", "erase", each.account.permalink)
        listed.write_text(self.node.signet("retention", "erasures", "--data", self.node.data).stdout)
        self.restore(backup, "--erasures", listed)
        self.gateway.start()
        for each in erased:
            self.gateway.wait_for_log("account_erased", each.account.name)
            self.gateway.command("gateway", "remove", each.account.name)

    def test_publishers_wait_while_the_node_is_away(self) -> None:
        client, payloads = self.client(), [b"%04d" % number * 1_000 for number in range(600)]
        reader = self.client()
        file = reader.post(reader.account.name, b"contents", key="file", name="note.txt").json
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
                self.assertEqual(reader.post(reader.account.name, b"contents", key="file", name="note.txt").json, file)
                reader.post(reader.account.name, b"others", key="file", name="note.txt", status=422)
                reader.post(reader.account.name, b"contents", key="new", name="note.txt", status=503)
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

    def test_a_message_that_expires_takes_no_other_with_it_in_a_restore(self) -> None:
        client, reader = self.client(), self.client()
        backup = self.back_up("before-expiring.backup")
        texts_sent = "brief first", "before", "brief", "between", "brief last"
        sent = [
            client.post(reader.account.name, text.encode(), ttl=3600 * ("brief" in text)).json for text in texts_sent
        ]
        self.gateway.stop()
        self.restore(backup)
        self.gateway.start()
        client.post(reader.account.name, b"after the restore")
        self.assertEqual(texts(reader.drain()), ["before", "between", "after the restore"])
        lines = self.gateway.log_lines("cluster_lost_messages", client.account.name)
        self.assertEqual([line.split("message=")[1].split()[0] for line in lines], [each["id"] for each in sent[::2]])

    def test_an_erased_subject_takes_no_other_request_with_it_in_a_restore(self) -> None:
        def notes() -> list[str]:
            return sorted(backend.request("GET", "/v1/queries/till/cart/a/notes").json)

        self.administer("bot", "deploy", TILL)
        backend = self.client("--allow", "till")
        backup = self.back_up("before-subjects.backup")
        for subject in "before", "erased", "later":
            headers = {"Signet-Subject": subject, "Idempotency-Key": subject}
            backend.request("POST", "/v1/actors/till/cart/a?type=Note&wait", f'"{subject}"'.encode(), headers)
        backend.request("DELETE", "/v1/subjects/erased", status=202)
        self.gateway.stop()
        self.restore(backup)
        self.gateway.start()
        backend.request("POST", "/v1/actors/till/cart/a?type=Note&wait", b'"new"')
        self.assertEqual(notes(), ["before", "later", "new"])
        self.assertEqual(self.gateway.log_lines("cluster_lost_messages", backend.account.name), [])

    def test_a_file_that_a_restore_has_lost_is_reported(self) -> None:
        client, reader = self.client(), self.client()
        backup = self.back_up("without-file.backup")
        lost = [client.post(reader.account.name, b"contents %d" % each, name="note.txt").json for each in range(3)]
        client.post(reader.account.name, b"behind the file")
        self.restore(backup)
        client.post(reader.account.name, b"after the restore")
        self.assertEqual(texts(reader.drain()), ["behind the file", "after the restore"])
        lines = self.gateway.log_lines("cluster_lost_messages", client.account.name)
        self.assertEqual([line.split("message=")[1].split()[0] for line in lines], [each["id"] for each in lost])

    def test_a_restore_that_loses_messages_of_an_earlier_key_is_reported(self) -> None:
        def rotate(client: Client) -> None:
            self.gateway.talk("id", "rotate", client.account.name, "--home", self.node.home / "gateway")

        reader, idle, twice, afterwards, unharmed = (self.client() for _ in range(5))
        for client in idle, twice, afterwards, unharmed:
            client.post(reader.account.name, b"in the backup")
        backup = self.back_up("before-rotation.backup")
        newer = self.client()
        for client in idle, twice, afterwards, newer:
            client.post(reader.account.name, b"lost")
        for client in idle, twice, twice, newer, unharmed:
            rotate(client)
        self.restore(backup)
        rotate(afterwards)
        for client, counts in (idle, (1, 2)), (twice, (1, 2)), (afterwards, (1, 2)), (newer, (0, 1)), (unharmed, None):
            client.post(reader.account.name, b"after the restore")
            lines = self.gateway.log_lines("cluster_lost_messages", f'"{client.account.name}"')
            self.assertEqual(len(lines), 1 if counts else 0, lines)
            if counts:
                self.assertIn("cluster_has=%d gateway_had=%d" % counts, lines[0])
        self.assertEqual(texts(reader.drain()), ["in the backup"] * 4 + ["after the restore"] * 5)

    def test_messages_between_the_restores_of_an_older_and_a_newer_backup_are_reported(self) -> None:
        reader = self.client()
        # The newer backup has a shorter, an equal or a longer lane than the gateway.
        cases = [(self.client(), files) for files in (1, 2, 3, 3)]
        older = self.back_up("before-files.backup")
        for client, files in cases:
            for each in range(files):
                client.post(reader.account.name, b"%d" % each, name="note.txt")
        newer = self.back_up("with-files.backup")
        self.restore(older)
        for client, _ in cases:
            for text in b"in between", b"also in between":
                client.post(reader.account.name, text)
        self.restore(newer)
        for client, _ in cases:
            if client is cases[-1][0]:
                self.gateway.restart()
            client.post(reader.account.name, b"last")
            self.gateway.wait_for_log("cluster_lost_messages", client.account.name, "diverged=true")

    def test_a_quota_postpones_the_messages_that_a_restore_has_lost(self) -> None:
        client, reader = self.client(), self.client()
        self.administer("member", "quota", client.account.permalink, "--messages-per-day", 1)
        backup = self.back_up("with-quota.backup")
        self.administer("member", "quota", client.account.permalink, "--messages-per-day", "default")
        lost = [f"lost {number}" for number in range(4)]
        for text in lost:
            client.post(reader.account.name, text.encode())
        self.gateway.stop()
        self.restore(backup)
        self.gateway.start()
        client.post(reader.account.name, b"refused", status=429)
        self.administer("member", "quota", client.account.permalink, "--messages-per-day", "default")
        self.gateway.restart()
        client.post(reader.account.name, b"after the restore")
        self.assertEqual(texts(reader.drain()), [*lost, "after the restore"])

    def test_messages_to_a_recipient_who_is_newer_than_the_backup_are_resent(self) -> None:
        client, erased = self.client(), self.client()
        backup = self.back_up("without-recipient.backup")
        self.gateway.add_person("heidi")
        client.post("heidi", b"lost")
        self.restore_and_check_erasures(backup, erased)
        client.post("heidi", b"refused", status=404)
        self.gateway.talk("id", "publish", "heidi", "--privacy", "required")
        client.post("heidi", b"after the restore")
        self.assertEqual(self.gateway.bodies("heidi"), [b"lost", b"after the restore"])

    def test_a_lost_message_of_an_earlier_key_to_a_recipient_who_is_newer_than_the_backup_is_reported(self) -> None:
        client, erased = self.client(), self.client()
        backup = self.back_up("without-judy.backup")
        judy = self.gateway.add_person("judy")
        client.post("judy", b"lost")
        self.gateway.talk("id", "rotate", client.account.name, "--home", self.node.home / "gateway")
        self.restore_and_check_erasures(backup, erased)
        client.post(client.account.name, b"after the restore")
        self.gateway.wait_for_log("cluster_lost_messages", judy, "cluster_has=0 gateway_had=1")

    def test_an_idle_account_that_is_newer_than_the_backup_gets_private_messages(self) -> None:
        erased = self.client()
        backup = self.back_up("without-accounts.backup")
        # The gateway stays logged in as its first account, and logs in as the other one only to check it.
        idle = [self.gateway.add_account(name) for name in ("a-first", "a-second")]
        self.restore_and_check_erasures(backup, erased)
        for account in idle:
            self.gateway.send(account.name, "command", "--privacy", "required")
            (message,) = Client(self.gateway, account).drain()
            self.assertEqual((message["text"], message["private"]), ("command", True))

    def test_an_account_that_a_restore_has_left_without_admission_keeps_its_messages(self) -> None:
        erased = self.client()
        self.gateway.add_account("a-member")  # the check for erasures needs an account that can log in
        self.addCleanup(self.administer, "member", "admission", "open")
        self.administer("member", "admission", "invitation")
        backup = self.back_up("restricted.backup")
        self.administer("member", "admission", "open")
        client = self.client()
        self.gateway.add_person("ivan")
        client.post("ivan", b"lost")
        self.restore_and_check_erasures(backup, erased)
        refusal = client.post("ivan", b"refused", status=403).json
        self.assertIn(f"signet member add {client.account.permalink}", refusal["detail"])
        self.administer("member", "add", client.account.permalink)
        self.administer("member", "admission", "open")
        self.gateway.talk("id", "publish", "ivan", "--privacy", "required")
        self.gateway.restart()  # ends the pause after the refused login
        client.post("ivan", b"after the restore")
        self.assertEqual(self.gateway.bodies("ivan"), [b"lost", b"after the restore"])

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
        refusal = client.request("GET", "/v1/inbox", status=403).json
        self.assertEqual(refusal["code"], "banned")
        self.assertIn("does not admit this account", refusal["detail"])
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

    def test_acknowledgements_hold_across_key_rotations(self) -> None:
        client = self.client()
        self.gateway.send(client.account.name, "--lines", input="unread\nbefore\nafter\n")
        _, before, after = client.inbox()
        client.acknowledge(before)
        for _ in range(2):
            self.gateway.talk("id", "rotate", client.account.name, "--home", self.node.home / "gateway")
        wait_for(
            "the acknowledgement",
            lambda: client.request("DELETE", f"/v1/inbox/{after['id']}", status=None).status == 204,
        )
        self.gateway.restart()
        self.assertEqual(texts(client.drain()), ["unread"])


class Erasure(FaultTest):
    def retained(self, account: Account) -> list[bytes]:
        device = Device(self.gateway.ports["mqtt"], account)
        self.addCleanup(device.close)
        device.subscribe("state")
        device.ping()
        return [each["payload"] for each in device.deliveries]

    def test_erasure_reaches_the_store(self) -> None:
        client, erased, banned = (self.client("--ignore", "state") for _ in range(3))
        for each in (erased, banned):
            device = Device(self.gateway.ports["mqtt"], each.account)
            device.publish("state", b"retained contents", retain=True)
            device.disconnect()
        receipt = client.post(erased.account.name, b"question", key="q").json
        erased.post(client.account.name, b"secret answer", reply_to=receipt["id"])
        reply = client.post(erased.account.name, b"question", key="q", wait=30).json["reply"]
        self.assertEqual(reply["text"], "secret answer")
        stored = (self.node.home / "gateway/store/data.mdb").read_bytes()
        self.assertFalse(b"secret answer" in stored or b"retained contents" in stored, "readable after deletion")

        self.gateway.stop()  # otherwise the log lines below could be from this process
        self.administer("member", "erase", erased.account.permalink)
        self.administer("member", "ban", banned.account.permalink)
        self.gateway.start()  # it checks at its start, and then every minute
        self.gateway.wait_for_log("account_erased", erased.account.name)
        self.gateway.wait_for_log("account_data_deleted", erased.account.name)
        erased.request("GET", "/v1/inbox", status=401)
        gone = {"id": reply["id"], "unreadable": "gone"}
        wait_for(
            "the deletion of the reply",
            lambda: client.post(erased.account.name, b"question", key="q", wait=30).json["reply"] == gone,
        )
        self.assertEqual(self.retained(banned.account), [b"retained contents"])
        self.gateway.command("gateway", "set", erased.account.name, "--max-delivery", 0)  # it can log in again
        self.assertEqual(self.retained(erased.account), [])

    def test_a_reader_that_returns_does_not_get_what_was_unsent_meanwhile(self) -> None:
        polled, offline, interrupted = (self.client() for _ in range(3))

        def resume(client: Client) -> Device:
            session = {"client_id": "device", "clean": False, "props": {"session_expiry": 600}}
            device = Device(self.gateway.ports["mqtt"], client.account, **session)
            self.addCleanup(device.close)
            return device

        self.assertEqual(polled.inbox(), [])  # the account stays connected to the node for a minute
        devices = [resume(offline), resume(interrupted)]
        for device in devices:
            device.subscribe("from/#")
        self.gateway.send(offline.account.name, "first")
        devices[0].take()
        devices[0].disconnect()
        sent = [self.gateway.send(each.account.name, "unsent")[0] for each in (polled, offline, interrupted)]
        devices[1].take(acknowledge=False)
        devices[1].disconnect()
        for each in sent:
            self.gateway.talk("erase", "--as", "bob", "--index", each["index"])
        time.sleep(11)  # longer than the gateway may hand out a deleted message

        for each in (polled, offline, interrupted):
            self.gateway.send(each.account.name, "last")
        self.assertEqual([each.get("text") or each["unreadable"] for each in polled.drain()], ["gone", "last"])
        for each in (offline, interrupted):
            self.assertEqual(resume(each).take()[0]["payload"], b"last")

    def restart_with_clock_file(self) -> pathlib.Path:
        clock = self.node.directory / "clock"
        clock.write_text("+0")
        self.addCleanup(self.gateway.restart)
        self.gateway.restart(
            LD_PRELOAD=str(next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))),
            FAKETIME_TIMESTAMP_FILE=str(clock),
            FAKETIME_CACHE_DURATION="1",
            NO_FAKE_STAT="1",  # or the account files would seem to change
            FAKETIME_DONT_FAKE_MONOTONIC="1",
            FAKETIME_FORCE_MONOTONIC_FIX="0",
        )
        return clock

    def test_a_slow_subscriber_gets_what_a_faster_one_has_acknowledged(self) -> None:
        clock, account, sender = self.restart_with_clock_file(), self.client().account, self.client()
        fast, _stalled, *slow = devices = [
            Device(self.gateway.ports["mqtt"], account, props={"receive_maximum": 1}) for _ in range(4)
        ]
        for device, prefix in zip(devices, ("", "", "", "$share/slow/")):
            self.addCleanup(device.close)
            device.subscribe(f"{prefix}from/#")
        for number in range(20):
            sender.post(account.name, b"%d" % number)
        sent = fast.read(20)
        fast.ping()
        while not self.gateway.log_lines("reader_missed_messages", account.name):  # for the stalled one
            self.assertEqual([each.read() for each in slow], [[sent.pop(0)]] * 2)
            for each in slow:
                each.ping()
            clock.write_text(f"+{20 * (20 - len(sent))}")
            time.sleep(2)
        self.assertEqual([each.read(len(sent)) for each in slow], [sent] * 2)

    def test_a_slow_reader_does_not_get_what_was_erased_meanwhile(self) -> None:
        clock = self.restart_with_clock_file()
        endpoint, author = self.enterContext(WebhookEndpoint()), self.gateway.add_person("grace")
        subscribed, hooked = self.client(), self.client()
        for each in (subscribed, hooked):
            self.gateway.send(each.account.name, "first")
            self.gateway.send(each.account.name, "to be erased", author="grace")
            self.gateway.send(each.account.name, "last")
        device = Device(self.gateway.ports["mqtt"], subscribed.account, props={"receive_maximum": 1})
        self.addCleanup(device.close)
        device.subscribe("from/#")
        (in_flight,) = device.take(acknowledge=False)
        self.gateway.command("gateway", "set", hooked.account.name, "--webhook", endpoint.url())
        posted = endpoint.next_delivery()
        self.administer("member", "erase", author)
        clock.write_text("+40")
        for each in (subscribed, hooked):
            self.gateway.wait_for_log("inbox_read_again", each.account.name)

        device.send(mqtt.puback(in_flight["id"]))
        self.assertEqual([in_flight["payload"], device.take()[0]["payload"]], [b"first", b"last"])
        received = [posted.message]
        for _ in range(2):
            posted.answer(200)
            posted = endpoint.next_delivery()
            received.append(posted.message)
        posted.answer(200)
        self.assertEqual([each.get("text") or each["unreadable"] for each in received], ["first", "gone", "last"])


class OwnCluster(unittest.TestCase):
    def start_gateway(self, at: Node | Cluster, urls: list[str]) -> Client:
        gateway = Gateway(at, urls, ("http",))
        self.addCleanup(gateway.shut_down)
        client = Client(gateway, gateway.add_account("device", "--allow", "*"))
        gateway.start()
        return client

    def test_readiness_follows_the_quorum_while_no_account_sends(self) -> None:
        cluster = self.enterContext(Cluster("ab"))
        cluster.leader()
        client = self.start_gateway(cluster, [each.url for each in cluster.members])

        def wait_for_status(status: int) -> None:
            wait_for(f"status {status}", lambda: client.request("GET", "/readyz", status=None).status == status, 60)

        wait_for_status(200)
        cluster["b"].kill()
        wait_for_status(503)
        self.assertIn("quorum", client.request("GET", "/readyz", status=503).json["detail"])
        cluster["b"].start()
        wait_for_status(200)

    def test_a_ban_is_reported_although_a_listed_node_is_down(self) -> None:
        node, closed = self.enterContext(Node()), self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        client = self.start_gateway(node, [node.url, f"mqtt://127.0.0.1:{closed.getsockname()[1]}"])
        node.signet("member", "ban", client.account.permalink, "--data", node.data)
        self.assertEqual(client.request("GET", "/v1/inbox", status=403).json["code"], "banned")
        self.assertEqual(client.post("device", b"refused", status=403).json["code"], "banned")
        client.gateway.wait_for_log("account_banned", "signet gateway remove device")

    def test_a_full_cluster_refuses_a_message_and_says_why(self) -> None:
        node = self.enterContext(Node())
        client = self.start_gateway(node, [node.url])
        client.post("device", b"before")
        client.gateway.stop()
        node.stop()
        node.settings = {"storage.free_bytes_min": min(4 * shutil.disk_usage(node.data).free, 1 << 40)}
        node.start()
        client.gateway.start()
        for query in ({}, {"name": "note.txt"}):
            refusal = client.post("device", b"refused", key="k", status=507, **query).json
            self.assertEqual(refusal["code"], "disk_full")
            self.assertIn("disks of the cluster", refusal["detail"])
        node.stop()
        node.settings = {}
        node.start()
        client.post("device", b"after", key="k")
        self.assertEqual(texts(client.drain()), ["before", "after"])

    def test_sigterm_interrupts_a_file_transfer(self) -> None:
        reached = self.enterContext(tempfile.NamedTemporaryFile())
        node = self.enterContext(Node({"failpoints": "file_block_written=sleep:1000", "failpoints_log": reached.name}))
        client = self.start_gateway(node, [node.url])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            posted = pool.submit(client.post, "device", bytes(16 << 20), status=503)
            wait_for("the upload", reached.read)
            try:
                self.assertEqual(client.gateway.stop(), 0)
            finally:
                client.gateway.shut_down()
        self.assertIn("stopping", posted.result().json["detail"])


class FullDisk(unittest.TestCase):
    def test_a_full_disk_refuses_messages_and_still_delivers(self) -> None:
        if "OWN_MOUNTS" not in os.environ:
            inside = ["unshare", "-rm", "env", "OWN_MOUNTS=1"]
            if subprocess.run([*inside, "true"]).returncode != 0:
                self.skipTest("this user cannot create a mount namespace")
            subprocess.run([*inside, sys.executable, "-m", __spec__.name, "FullDisk"], check=True)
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

        # An acknowledgement is written to a file only while an earlier message is unacknowledged.
        for text in ("unread", "read"):
            gateway.send("device", text)
        path = "/v1/inbox/" + wait_for("both messages", lambda: client.inbox()[1:])[0]["id"]
        with (disk / "ballast").open("ab") as ballast:
            ballast.write(bytes(shutil.disk_usage(disk).free))
        self.assertIn("the gateway's disk", client.request("DELETE", path, status=507).json["detail"])

        (disk / "ballast").unlink()
        wait_for("a saved acknowledgement", lambda: client.request("DELETE", path, status=None).status == 204)
        self.assertEqual(texts(client.drain()), ["unread"])
        wait_for("free space", lambda: client.post("bob", b"after", status=None).status == 200)
        self.assertEqual(gateway.bodies(), [b"after"])


if __name__ == "__main__":
    unittest.main()
