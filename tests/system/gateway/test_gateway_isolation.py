"""One bad message, row, file or reader harms nobody else."""

import os
import re
import shutil
import socket
import unittest

from tests.system.client.signet_client import mqtt
from tests.system.gateway.gateway_fixture import Gateway, lines, wait_for
from tests.system.gateway.mqtt_device import V311, MqttTest


class Isolation(MqttTest):
    def setUp(self):
        self.home = self.node.home / "gateway"
        self.account = self.add_account("--ignore", "state/#")

    def test_a_repeated_refusal_is_set_aside_and_makes_no_copies(self):
        unknown = "ab" * 32
        self.gateway.command("gateway", "set", self.account.name, "--allow", unknown)
        waiting = {1: f"to/{unknown}", 2: "to/bob"}
        for attempt in range(3):
            device = self.connect(self.account, V311, "meter", clean=False)
            device.send(b"".join(mqtt.publish(V311, to, b"alarm", 1, n, attempt > 0) for n, to in waiting.items()))
            for each in device.read_until_closed() if attempt < 2 else [device.expect(mqtt.PUBACK) for _ in waiting]:
                del waiting[each["id"]]
        device.publish("unmapped", b"\xff")
        self.assertEqual(self.bodies_from(self.account), [b"alarm"])
        self.gateway.wait_for_log("publish_set_aside", self.account.name)
        self.gateway.restart()
        first, second = self.gateway.command("gateway", "refused", self.account.name)
        self.assertEqual((first["topic"], first["text"], second["base64"]), (f"to/{unknown}", "alarm", "/w=="))

    def test_a_script_fails_however_often_it_runs(self):
        for _ in range(5):
            device = self.connect(self.account, V311, "script")
            device.start_publish("unmapped", b"same")
            self.assertEqual(device.read_until_closed(), [])

    def test_a_missing_file_deletes_nothing_and_its_account_can_still_be_removed(self):
        self.connect(self.account).publish("state/mode", b"eco", retain=True)
        (self.home / "accounts").rename(self.home / "aside")
        self.gateway.wait_for_log("account_file_missing")
        self.gateway.restart()
        (self.home / "aside").rename(self.home / "accounts")
        self.assertEqual(self.subscriber(self.account, "state/#").read(), [("state/mode", b"eco")])
        (self.home / f"accounts/{self.account.name}.json").unlink()
        self.assertEqual(self.gateway.command("gateway", "check")[0]["missing_accounts"], [self.account.name])
        self.gateway.command("gateway", "remove", self.account.name)
        self.gateway.wait_for_log("account_data_deleted", self.account.name)
        wait_for("the gauge", lambda: self.gateway.metrics()["accounts_missing"] == 0)

    def test_a_damaged_row_is_skipped_found_and_repaired(self):
        for topic in "state/damaged", "state/intact":
            self.connect(self.account).publish(topic, b"eco", retain=True)
        self.gateway.stop()
        raw = bytearray((self.home / "store/data.mdb").read_bytes())
        for each in re.finditer(b"state/damaged", bytes(raw)):
            raw[each.end() + 9] ^= 1
        (self.home / "store/data.mdb").write_bytes(raw)
        self.gateway.start()
        self.assertEqual(self.subscriber(self.account, "state/#").read(), [("state/intact", b"eco")])
        self.assertEqual(self.gateway.metrics()["damaged_rows"], 1)
        checked = self.node.signet("gateway", "check", "--json", check=False)
        self.assertNotEqual(checked.returncode, 0)
        self.assertEqual(lines(checked)[0]["damaged"], [{"table": "retained", "account": self.account.name}])
        self.assertIn("stop it first", self.node.signet("gateway", "check", "--repair", check=False).stderr)
        self.gateway.stop()
        self.assertTrue(self.gateway.command("gateway", "check", "--repair")[0]["repaired"])
        self.assertEqual(self.gateway.command("gateway", "check")[0]["damaged"], [])
        self.gateway.start()
        self.assertEqual(self.subscriber(self.account, "state/#").read(), [("state/intact", b"eco")])

    def test_erasure_reaches_the_queue_of_a_session(self):
        self.gateway.add_person("eve")
        account = self.add_account("--allow", "eve")
        reader = self.connect(account, V311, "audit", clean=False)
        reader.subscribe("to/#")
        reader.disconnect()
        for topic in "to/eve", "to/bob":
            self.connect(account).publish(topic, b"report")
        self.node.signet("member", "erase", "eve", "--data", self.node.data)
        self.gateway.restart()

        def first_topic():
            return self.connect(account, V311, "audit", clean=False).take(acknowledge=False)[0]["topic"]

        wait_for("the erasure", lambda: first_topic() == "to/bob")
        self.gateway.restart()
        self.assertEqual(first_topic(), "to/bob")

    def test_a_session_that_overflows_ends_and_its_publisher_continues(self):
        reader = self.connect(self.account, V311, "abandoned", clean=False)
        reader.subscribe("state/#")
        reader.disconnect()
        writer = self.connect(self.account)
        for _ in range(35):
            writer.publish("state/image", bytes(2_000_000))
        self.gateway.wait_for_log("slow_subscriber", "abandoned")
        self.assertFalse(self.connect(self.account, V311, "abandoned", clean=False).connack["session_present"])

    def test_a_second_gateway_on_a_copy_is_detected(self):
        self.assertEqual(self.gateway.log_lines("duplicate_gateway"), [])
        self.gateway.stop()
        shutil.copytree(self.node.home, self.node.directory / "copy")
        self.gateway.start()
        second = Gateway(self.node, [self.node.url])
        second.flags += ["--home", "copy"]
        second.start()
        self.addCleanup(second.shut_down)
        wait_for(
            "the detection", lambda: any(each.metrics()["duplicates_detected_total"] for each in (self.gateway, second))
        )

    def test_a_restore_does_not_bring_back_a_removed_account(self):
        self.node.signet("encryption", "new-key", "key")
        self.gateway.command("gateway", "backup", "old", "--passphrase-file", "key")
        self.gateway.command("gateway", "remove", self.account.name)
        self.assertIn("was removed", self.node.signet("gateway", "restore", "old", "--passphrase-file", "key").stderr)
        self.assertEqual(self.try_connect(self.account).connack["code"], 0x86)

    @unittest.skipUnless(os.geteuid() == 0, "it needs root")
    def test_root_changes_nothing_in_the_gateway_of_another_user(self):
        os.chown(self.home, 12_345, -1)
        self.addCleanup(os.chown, self.home, 0, -1)
        self.assertIn("as that user", self.node.signet("gateway", "remove", self.account.name, check=False).stderr)
        self.connect(self.account)

    def test_requests_are_framed_as_rfc_9112_says(self):
        for status, request in [
            (200, "\r\nGET /healthz HTTP/1.1\r\nHost: [::1]:80"),
            (400, "GET /healthz HTTP/1.1\r\nHost: a\r\nHost: b"),
            (400, "GET /healthz HTTP/1.1\r\nHost: a/b"),
            (400, "GET /healthz HTTP/1.1\r\nHost : a"),
            (400, "GET /healthz HTTP/1.0\r\nTransfer-Encoding: chunked"),
            (400, "GET /healthz HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nTransfer-Encoding: chunked"),
        ]:
            with self.subTest(request), socket.create_connection(("127.0.0.1", self.gateway.ports["http"]), 30) as link:
                link.sendall(f"{request}\r\n\r\n".encode())
                self.assertEqual(int(link.recv(100).split()[1]), status)


if __name__ == "__main__":
    unittest.main()
