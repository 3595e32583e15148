"""The thermostat example on three nodes, while they are killed. With THERMOSTAT_KILLS=20, that happens 20 times."""

import os
import pathlib
import random
import unittest

from tests.system.gateway.front_door import FrontDoor
from tests.system.gateway.mqtt_device import Device
from tests.system.gateway.roaming_clients import RoamingMqtt
from tests.system.support.processes import wait_for
from tests.system.support.talking import lines

EXAMPLE = pathlib.Path(__file__).resolve().parents[3] / "bots/python/examples/thermostat.py"
KILLS = int(os.environ.get("THERMOSTAT_KILLS", 2))


class Thermostat(RoamingMqtt):
    """Its readings are 0, 1, 2 and so on, so each of them leads to another target."""

    def __init__(self, account, ports):
        super().__init__(account, ports, account.name, 0.1)
        self.client.on_message = lambda _client, _data, message: self.received.append(message.payload.decode())
        self.client.subscribe(f"rooms/{account.name}/target", 2)
        self.work_until(lambda: len(self.completed) == 3)

    def topic(self):
        return f"rooms/{self.account.name}/temp"


def target_after(reading):
    recent = range(max(0, reading - 9), reading + 1)
    return f"{21 + (21 - sum(recent) / len(recent)) / 2:.2f}"


class Example(unittest.TestCase):
    def order(self, *words):
        return lines(self.cluster.signet(*words, "--data", self.cluster.leader().data, "--json"))

    def add_thermostat(self, name):
        rules = "--route", "rooms/{name}/temp=thermostat/room/{2}:Reading", "--subscribe", "rooms/{name}/target"
        account = self.cluster.add_account(
            self.cluster.leader(), name, "--allow", "thermostat", *rules, "--ignore", "state/#"
        )
        device = Thermostat(account, [self.cluster.ports_of(each)["mqtt"] for each in self.cluster.members])
        self.addCleanup(device.close)
        device.thread.start()
        return device

    def wait_for_progress(self, devices):
        counts = [len(each.received) for each in devices]
        wait_for(
            "more targets", lambda: all(len(each.received) > count + 2 for each, count in zip(devices, counts)), 90
        )

    def test_each_reading_and_each_command_takes_effect_once(self):
        self.assertLess(len(EXAMPLE.read_text().splitlines()), 40)
        cluster = self.cluster = self.enterContext(FrontDoor("abc"))
        self.order("bot", "deploy", EXAMPLE)
        control = cluster.add_account(
            cluster.holder(), "control", "--publisher", "thermostat", "--publish", "rooms/+/target"
        )
        self.order("bot", "config", "thermostat", f"topics={control.permalink}")
        devices = [self.add_thermostat(name) for name in ("hall", "lab", "shop")]
        choose = random.Random(93).choice
        for number in range(KILLS):
            self.wait_for_progress(devices)
            victim = (cluster.holder(), cluster.leader(), choose(cluster.members))[number % 3]
            victim.kill()
            self.wait_for_progress(devices)
            victim.start()
        for each in devices:
            each.finish()
        rooms = {each["key"]: each["state"] for each in self.order("actor", "export", "thermostat", "room")}
        for each in devices:
            self.assertEqual(rooms[each.account.name]["readings"], len(each.answered))
            self.assertEqual(each.received, [target_after(reading) for reading in range(len(each.answered))])
        late = Device(cluster.ports_of(cluster.holder())["mqtt"], devices[0].account)
        self.addCleanup(late.close)
        late.subscribe("rooms/#")
        self.assertEqual(late.read(), [("rooms/hall/target", devices[0].received[-1].encode())])
        shown = cluster.gateway_command(cluster.standbys()[0], "devices")
        self.assertEqual({each["name"] for each in shown if "unread_bytes" in each}, {"control", *rooms})
        print(f"{KILLS} kills, {sum(len(each.answered) for each in devices)} readings and as many commands")


if __name__ == "__main__":
    unittest.main()
