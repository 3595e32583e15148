"""signet gateway devices, and the presence that bots see."""

import time
import unittest

from tests.system.client.signet_client import mqtt
from tests.system.gateway.gateway_fixture import Account
from tests.system.gateway.mqtt_device import V311, MqttTest
from tests.system.support.processes import wait_for

WATCHER = """
import signet_bot
bot = signet_bot.Bot("watcher")
bot.on("text")(lambda c: c.reply("seen"))
for change in "online", "offline":
    bot.on(change)(lambda c, change=change: c.send(c.config("log"), change + " " + c.user))
bot.run()
"""


class Devices(MqttTest):
    def wait_for_state(self, account, holds):
        def find():
            (state,) = self.gateway.command("gateway", "devices", account.name)
            return holds(state) and state

        return wait_for("the state of the device", find)

    def test_the_command_shows_connections_backlog_and_the_last_refusal(self):
        account = self.add_account("--ignore", "jobs")
        self.assertIn("never connected", self.node.signet("gateway", "devices", account.name).stdout)
        connected = self.gateway.metrics()["accounts_connected"]
        device = self.connect(account, V311, "meter\u00e9", clean=False)
        device.subscribe("jobs")
        state = self.wait_for_state(account, lambda state: state["connections"] == 1)
        self.assertEqual(
            (state["address"], state["client"], state["credential"]), ("127.0.0.1", "meter\u00e9", "password")
        )
        self.assertEqual(self.gateway.metrics()["accounts_connected"], connected + 1)
        visitor = self.connect(account, V311, "laptop")
        self.wait_for_state(account, lambda state: state["client"] == "laptop")
        visitor.disconnect()
        self.wait_for_state(account, lambda state: state["client"] == "meter\u00e9")
        device.disconnect()
        other = self.connect(account)
        for _ in range(3):
            other.publish("jobs", b"work")
        other.start_publish("unmapped", b"")
        other.expect(mqtt.PUBACK)
        state = self.wait_for_state(account, lambda state: "publish on unmapped" in state.get("refusal", ""))
        self.assertEqual(state["queued"], 3)
        self.try_connect(Account(account.name, "", "wrong"))
        self.wait_for_state(account, lambda state: state["refusal"] == "login from 127.0.0.1: wrong password")
        self.gateway.shut_down()
        self.assertIn("last seen", self.node.signet("gateway", "devices", account.name).stdout)
        self.gateway.start()
        self.wait_for_state(account, lambda state: state["connections"] == 0 and state["last_seen_ms"] > 0)


class Presence(MqttTest):
    def test_it_follows_the_device_and_not_a_restart(self):
        program = self.node.directory / "watcher.py"
        program.write_text(WATCHER)
        log = self.add_account()
        for words in ("deploy", program), ("config", "watcher", f"log={log.permalink}"):
            self.gateway.command("bot", *words, "--data", self.node.data)
        # The gateway checks the cluster under the account whose name comes first.
        leaves, stays = (self.gateway.add_account(name, "--allow", "watcher") for name in ("a", "b"))
        devices = [self.subscriber(each, "from/#") for each in (leaves, stays)]
        for each in devices:
            each.publish("to/watcher", b"hello")
            each.read()

        def expect(change, account):
            events = self.connect(log, V311, "log", clean=False)
            events.subscribe("from/#")
            events.deliveries = events.deliveries or [events.receive(90)]
            self.assertEqual(events.read()[0][1].decode(), f"{change} {account.permalink}")
            events.disconnect()

        devices[0].disconnect()
        expect("offline", leaves)
        self.node.kill()
        self.node.start()
        back = self.connect(leaves)
        expect("online", leaves)
        time.sleep(1.5)  # the gateway saves what it knows of a device once a second
        self.gateway.restart()
        back.close()
        self.connect(stays)
        expect("offline", leaves)
        self.gateway.command("gateway", "remove", stays.name)
        expect("offline", stays)


if __name__ == "__main__":
    unittest.main()
