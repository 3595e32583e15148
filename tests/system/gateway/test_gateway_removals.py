"""Messages of a removed device at `signet inbox` and the gateway, which both read with the C++ library."""

import json
import signal
import subprocess
import unittest

from tests.system.gateway.described_http import Client
from tests.system.gateway.gateway_fixture import Json, binary
from tests.system.gateway.mqtt_device import MqttTest
from tests.system.gateway.webhook_endpoint import WebhookEndpoint
from tests.system.support.node import javascript
from tests.system.support.processes import suspend, wait_for

# The node accepts "forged" after the laptop has made the cutoff, which is what a node that ignores the removal does.
REMOVAL = """
import { Directory } from './src/directory.js'
const [url, stranger, ...friends] = given
const open = (more) => Signet.open({ url, store: memoryStore(), privacy: 'preferred', ...more })
const tell = (device, people, text) => Promise.all(people.map((to) => device.send(to, text)))
const phone = await open()
const laptop = await open({ identity: await phone.addDevice() })
await tell(phone, friends, 'first')
await tell(phone, friends, 'last')
const { publish } = Directory.prototype
Directory.prototype.publish = async function (...version) {
  await tell(phone, [stranger, ...friends], 'forged')
  await phone.close()
  return publish.apply(this, version)
}
await laptop.removeDevice(phone.device)
await tell(laptop, [stranger, ...friends], 'end')
await laptop.close()
"""
FLAGGED = [("first", True), ("last", True)]
REFUSED, CURRENT = ("sent_after_removal", True), ("end", False)


def summary(messages: list[Json]) -> list[tuple[str, bool]]:
    return [(each.get("text") or each["unreadable"], each.get("from_removed_device", False)) for each in messages]


class Removals(MqttTest):
    def remove_device(self, *friends: str) -> None:
        """The removed device has written to `friends` before its removal, and to bob only afterwards."""
        javascript(REMOVAL, self.node.ws, self.bob, *friends)

    def test_the_command_applies_the_cutoff(self) -> None:
        people = [self.gateway.add_person("anna"), self.gateway.add_person("ben", private=False)]
        self.gateway.inbox("bob")
        self.remove_device(*people)
        self.assertEqual(summary(self.gateway.inbox("bob")), [REFUSED, CURRENT])

        messages = self.gateway.inbox("anna")
        self.assertEqual(summary(messages), [*FLAGGED, REFUSED, CURRENT])
        self.assertEqual([each["verified"] for each in messages], [True, True, False, True])
        self.assertEqual(messages[2]["body_base64url"], "")

        self.gateway.talk("id", "rotate", "ben")  # the cutoff's entry is for his earlier key
        printed = self.node.signet("inbox", "--as", "ben", "--node", self.node.url, "--limit", 4, "--wait", 30).stdout
        self.assertEqual(
            [line.split("  ", 3)[3] for line in printed.splitlines()],
            [
                "from a removed device, verified  first",
                "from a removed device, verified  last",
                "from a removed device, NOT by its author: signed after the removal  "
                "(cannot be read: sent_after_removal)",
                "verified  end",
            ],
        )

    def test_the_gateway_applies_the_cutoff(self) -> None:
        endpoint = self.enterContext(WebhookEndpoint())
        polled, hooked, subscribed = (self.add_account(allow="*") for _ in range(3))
        self.remove_device(polled.permalink, hooked.permalink, subscribed.permalink)
        expected = [*FLAGGED, REFUSED, CURRENT]
        self.assertEqual(summary(Client(self.gateway, polled).drain()), expected)

        self.gateway.command("gateway", "set", hooked.name, "--webhook", endpoint.url())
        for each in expected:
            delivery = endpoint.next_delivery()
            delivery.answer(200)
            self.assertEqual(summary([delivery.message]), [each])

        device = self.subscriber(subscribed, "from/#")
        flag = ("signet-from-removed-device", "true")
        packets = [(each["payload"].decode(), flag in each["props"]["user"]) for each in device.take(3)]
        self.assertEqual(packets, [*FLAGGED, CURRENT])
        self.gateway.wait_for_log("message_unreadable", subscribed.name, "sent_after_removal")
        device.disconnect()
        self.assertEqual(Client(self.gateway, subscribed).drain(), [])

    def test_a_running_reader_learns_of_a_rotation_from_its_home(self) -> None:
        reader = self.gateway.add_person("reader")
        elsewhere = ("--home", self.node.directory / "elsewhere")
        self.gateway.command("id", "new", "author", *elsewhere)
        self.gateway.send(reader, "first", *elsewhere, author="author")
        output = self.node.directory / "followed"
        command = [binary(), "inbox", "--as", "reader", "--follow", "--limit", "2", "--json", "--node", self.node.url]
        with output.open("w") as file:
            process = self.enterContext(subprocess.Popen(command, env=self.node.environment(), stdout=file))
        self.addCleanup(process.kill)
        wait_for("the first message", output.read_text)

        suspend(process)
        self.gateway.send(reader, "last", *elsewhere, author="author")
        author = self.gateway.talk("id", "rotate", "author", *elsewhere)[0]["permalink"]
        self.gateway.talk("id", "show", author)
        process.send_signal(signal.SIGCONT)

        self.assertEqual(process.wait(60), 0)
        messages = [json.loads(line) for line in output.read_text().splitlines()]
        self.assertEqual(summary(messages), [("first", False), ("last", True)])
        self.assertEqual([each["verified"] for each in messages], [True, True])


if __name__ == "__main__":
    unittest.main()
