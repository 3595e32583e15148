"""A mosquitto bridge, MQTT.js and Paho carry numbered messages in both directions while the gateway is killed.

With GATEWAY_KILLS=20, each carries 10,000 in each direction, and the bridge keeps its default delay before a reconnect.
"""

import concurrent.futures
import os
import time
import unittest

from tests.system.gateway.gateway_fixture import GatewayTest, wait_for
from tests.system.gateway.stock_clients import MOSQUITTO, Bridge, MqttJs, Paho
from tests.system.support.processes import poll
from tests.system.support.scale import scaled

KILLS, MESSAGES_PER_KILL = int(os.environ.get("GATEWAY_KILLS", 2)), scaled(small=150, full=500)


class Kills(GatewayTest):
    def carry(self, client, numbers):
        for each in numbers:
            client.publish(each)
        self.gateway.send(client.account.name, "--lines", input="".join(f"{each}\n" for each in numbers))

    def streams(self):
        for each in self.clients:
            for direction, got in ("sent", self.sent[each.account.permalink]), ("received", each.received):
                yield f"{type(each).__name__}, QoS {each.qos}, {direction}", each, direction, got

    def missing(self, count):
        """The number of messages that each incomplete stream lacks."""
        for each in self.gateway.inbox():
            self.sent[each["author"]].append(int(each["text"]))
        return {name: count - len(set(got)) for name, _, _, got in self.streams() if len(set(got)) != count}

    def check(self, *kinds):
        self.clients = [kind(self.gateway, self.add_account(), qos) for kind in kinds for qos in (1, 2)]
        self.sent = {each.account.permalink: [] for each in self.clients}
        for each in self.clients:
            self.addCleanup(each.close)
        wait_for("all subscriptions", lambda: all(each.subscribed.is_set() for each in self.clients), 60)
        interrupted = 0
        for kill in range(KILLS):
            wait_for("all clients", lambda: self.gateway.metrics()["mqtt_connections"] == len(self.clients), 60)
            numbers = range(kill * MESSAGES_PER_KILL, (kill + 1) * MESSAGES_PER_KILL)
            # The kills follow the first progress in one direction and in the other, in turn.
            metric = ("messages_sent_total", "messages_acknowledged_total")[kill % 2]
            before = self.gateway.metrics()[metric]
            with concurrent.futures.ThreadPoolExecutor(len(self.clients)) as pool:
                work = [pool.submit(self.carry, each, numbers) for each in self.clients]
                while self.gateway.metrics()[metric] == before and not all(each.done() for each in work):
                    time.sleep(0.005)
                self.gateway.kill()
            for each in work:
                each.result()
            interrupted += bool(self.missing(numbers.stop))
            self.gateway.start()
            if not poll(lambda count=numbers.stop: not self.missing(count), 120):
                self.fail(f"missing after kill {kill}: {self.missing(numbers.stop)}\n{self.gateway.words()[-4000:]}")
            for each in self.clients:
                wait_for("all answers", lambda client=each, count=numbers.stop: client.published == count, 120)
        expected = list(range(KILLS * MESSAGES_PER_KILL))
        for name, client, direction, got in self.streams():
            print(f"{name}: {len(set(got))} messages, {len(got) - len(set(got))} duplicates")
            # docs/reference/gateway-delivery.md has these two cases.
            may_repeat = client.qos == 1 or (type(client) is Paho and direction == "sent")
            self.assertTrue(sorted(set(got) if may_repeat else got) == expected, name)
        print(f"{interrupted} of {KILLS} kills have interrupted messages")

    def test_mqtt_js_and_paho(self):
        self.check(MqttJs, Paho)

    @unittest.skipUnless(MOSQUITTO, "`tools/setup ci` installs mosquitto")
    def test_a_mosquitto_bridge(self):
        Bridge.settings = "" if "GATEWAY_KILLS" in os.environ else "restart_timeout 1\n"
        self.check(Bridge)


if __name__ == "__main__":
    unittest.main()
