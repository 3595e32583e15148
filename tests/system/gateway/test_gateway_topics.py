"""Topics across the accounts of a gateway, and the same script of stock clients against mosquitto."""

import itertools
import queue
import shutil
import socket
import subprocess
import time
import unittest
import uuid

import paho.mqtt.client as paho
from tests.system.gateway.front_door import FrontDoor
from tests.system.gateway.gateway_fixture import Account
from tests.system.gateway.mqtt_device import PUBCOMP, PUBREC, PUBREL, V311, MqttTest
from tests.system.gateway.stock_clients import MOSQUITTO
from tests.system.client.signet_client import mqtt
from tests.system.support.forensics import count_marks
from tests.system.support.processes import Server, free_ports, wait_for

CRIER = """
import signet_bot
bot = signet_bot.Bot("crier")
bot.on("text")(lambda c: c.publish(c.text, "news"))
bot.on("Command")(lambda c: c.publish(c.text, "command", expires_in_ms=int(c.text.split("/")[1])))
bot.run()
"""


class Topics(MqttTest):
    def setUp(self):
        self.site = uuid.uuid4().hex[:8]
        self.all = f"{self.site}/#"
        self.meter = self.add_account("--publish", self.site + "/{name}/#", "--ignore", "#")
        self.topic = f"{self.site}/{self.meter.name}/temp"
        self.dash = self.add_account("--subscribe", self.all, "--ignore", "end", allow=None)

    def change(self, account, *options):
        self.gateway.command("gateway", "set", account.name, *options)
        self.connect(account).disconnect()  # a login makes the gateway read the settings

    def session(self, account, client_id="kept"):
        return self.connect(account, V311, client_id, clean=False)

    def leave_session(self, account, filter, client_id="kept"):
        device = self.session(account, client_id)
        device.subscribe(filter, "end")
        device.disconnect()

    def state_of(self, account):
        return self.gateway.command("gateway", "devices", account.name)[0]

    def queued_for(self, account):
        return self.state_of(account)["queued"]

    def read_to_end(self, device):
        """Everything that is queued for a device, which must be subscribed to `end`."""
        device.publish("end", b"")
        return list(itertools.takewhile(lambda each: each[0] != "end", iter(lambda: device.read()[0], None)))

    def publish_and_wait(self, *payloads, **options):
        """Returns when other accounts have had them."""
        witness = self.subscriber(self.add_account("--subscribe", self.all), self.topic)
        publisher = self.connect(self.meter)
        for each in payloads:
            publisher.publish(self.topic, each, **options)
        while witness.read()[0][1] != payloads[-1]:
            pass

    def test_both_sides_need_a_rule_and_own_topics_stay_private(self):
        stranger = self.subscriber(self.add_account("--ignore", "end"), "#")
        everything = self.add_account("--subscribe", "#", "--ignore", "end")
        reader = self.subscriber(everything, self.all, "to/#", "$SYS/#", "end")
        self.change(self.meter, "--publish", "+/bob")
        publisher = self.connect(self.meter)
        for topic in f"{self.site}/other/temp", "to/bob", "$SYS/broker/connection/x", self.topic:
            publisher.publish(topic, b"1", retain=True)
        self.assertEqual(reader.read(), [(self.topic, b"1")])
        self.assertEqual(self.read_to_end(self.subscriber(everything, self.all, "to/#", "end")), [(self.topic, b"1")])
        self.assertEqual(self.read_to_end(stranger), [])

    def test_a_payload_is_stored_once_survives_a_crash_and_is_then_erased(self):
        for client_id in "abc":
            self.leave_session(self.dash, self.all, client_id)
        before = self.gateway.metrics()["topic_bytes"]
        secret = self.site.encode() * 1_000
        self.publish_and_wait(secret, b"last")
        self.assertLess(self.gateway.metrics()["topic_bytes"] - before, 2 * len(secret))
        self.gateway.restart()
        for client_id in "abc":
            device = self.session(self.dash, client_id)
            self.assertEqual(device.read(2), [(self.topic, secret), (self.topic, b"last")])
            device.disconnect()
        wait_for("the erasure", lambda: count_marks(self.node.home / "gateway/store", secret[:80]) == 0)

    def test_a_backlog_keeps_its_order_among_own_publishes_when_a_crash_interrupts_the_reading(self):
        self.leave_session(self.dash, self.all)
        expected = [(self.topic, b"%d" % number) for number in range(600)]
        witness = self.subscriber(self.add_account("--subscribe", self.all), self.topic)
        self.change(self.dash, "--ignore", self.all)
        publisher, own = self.connect(self.meter), self.connect(self.dash)
        for first in 0, 300:
            publisher.send(b"".join(mqtt.publish(publisher.version, *each, 1, 1) for each in expected[first:][:299]))
            witness.take(299)
            wait_for("the queue", lambda: self.queued_for(self.dash) == first + 299)
            own.publish(*expected[first + 299])
        device = self.session(self.dash)
        self.assertEqual(device.read(50), expected[:50])
        device.ping()
        self.assertEqual(self.queued_for(self.dash), 550)
        self.gateway.restart()
        self.assertEqual(self.read_to_end(self.session(self.dash)), expected[50:])

    def test_an_own_publish_keeps_its_place_among_the_waiting_deliveries_of_one_row(self):
        self.change(self.dash, "--ignore", self.all)
        self.session(self.dash).subscribe(self.all, qos=2)
        self.publish_and_wait(*[b"held"] * 11, qos=2)  # one more than may be in flight
        wait_for("the queue", lambda: self.queued_for(self.dash) == 11)
        self.connect(self.dash).publish(self.topic, b"own")
        self.publish_and_wait(b"last")
        wait_for("the queue", lambda: self.queued_for(self.dash) == 13)
        self.gateway.restart()
        device = self.session(self.dash)
        for _ in range(11):
            (held,) = device.take()
            device.answer(PUBREC, held["id"])
            device.answer(PUBCOMP, device.expect(PUBREL)["id"])
        self.assertEqual(device.read(2), [(self.topic, b"own"), (self.topic, b"last")])

    def test_the_publishes_of_a_bot_wait_until_it_is_a_publisher_and_can_expire(self):
        program = self.node.directory / "crier.py"
        program.write_text(CRIER)
        control = self.add_account("--publisher", "bob", "--publish", self.all, "--ignore", "end", "--ignore", "from/#")
        onlooker = self.subscriber(control, "from/#", "end")
        for words in ("deploy", program), ("config", "crier", f"topics={control.permalink}"):
            self.gateway.command("bot", *words, "--data", self.node.data)
        reader, author = self.subscriber(self.dash, self.all), self.connect(self.add_account(allow="crier"))
        topics = [f"{self.site}/{number}" for number in range(3)]
        for each in topics[:2]:
            author.publish("to/crier", each.encode())
        wait_for("the refusal", lambda: f"{topics[1]}: " in self.state_of(control).get("refusal", ""))
        self.change(control, "--publisher", "crier")
        author.publish("to/crier", topics[2].encode())
        self.assertEqual(reader.read(3), [(each, b"news") for each in topics])
        self.assertEqual(self.read_to_end(onlooker), [])
        self.leave_session(self.dash, self.all)
        lasting = f"{self.site}/3600000"
        for topic in f"{self.site}/0", f"{self.site}/1000", lasting:
            author.publish("to/crier/Command", topic.encode())
        while (topic := reader.read()[0][0]) != lasting:
            self.assertEqual(topic, f"{self.site}/1000")
        time.sleep(1)
        self.assertEqual(self.read_to_end(self.session(self.dash)), [(lasting, b"command")])

    def test_a_revoked_rule_stops_queued_and_retained_messages(self):
        for account, rule, filter in (self.dash, "subscribe", self.all), (self.meter, "publish", self.topic):
            self.leave_session(self.dash, self.all)
            self.publish_and_wait(rule.encode(), retain=True)
            self.change(account, "--clear", rule)
            device = self.session(self.dash)
            device.subscribe(self.all)
            self.assertEqual(self.read_to_end(device), [])
            device.disconnect()
            self.change(account, f"--{rule}", filter)

    def test_the_messages_of_a_removed_account_are_gone(self):
        self.leave_session(self.dash, self.all)
        self.publish_and_wait(self.site.encode() * 9, retain=True)
        self.gateway.command("gateway", "remove", self.meter.name)
        wait_for("the erasure", lambda: count_marks(self.node.home / "gateway/store", self.site.encode() * 9) == 0)
        device = self.session(self.dash)
        device.subscribe(self.all)
        self.assertEqual(self.read_to_end(device), [])

    def test_a_topic_has_one_retained_message_whoever_publishes_it(self):
        self.change(self.dash, "--publish", self.all)
        self.publish_and_wait(b"first", retain=True)
        own = self.connect(self.dash)
        own.send(
            mqtt.publish(own.version, self.topic, b"second", 1, 9, retain=True)
            + mqtt.subscribe(own.version, 1, [(self.all, 1), ("end", 1)])
        )
        own.expect(mqtt.PUBACK), own.expect(mqtt.SUBACK)
        self.assertEqual(self.read_to_end(own), [(self.topic, b"second")])
        self.gateway.restart()
        self.assertEqual(self.read_to_end(self.subscriber(self.dash, self.all, "end")), [(self.topic, b"second")])
        self.publish_and_wait(b"", retain=True)
        self.gateway.restart()
        self.assertEqual(self.read_to_end(self.subscriber(self.dash, self.all, "end")), [])

    def test_a_backup_restores_the_retained_messages(self):
        self.publish_and_wait(b"old", b"new", retain=True)
        key, backup = (self.node.directory / f"{self.site}.{kind}" for kind in ("key", "backup"))
        self.node.signet("encryption", "new-key", key)
        self.gateway.command("gateway", "backup", backup, "--passphrase-file", key)
        self.gateway.shut_down()
        shutil.rmtree(self.node.home / "gateway")
        self.gateway.command("gateway", "restore", backup, "--passphrase-file", key)
        self.gateway.start()
        self.assertEqual(self.read_to_end(self.subscriber(self.dash, self.all, "end")), [(self.topic, b"new")])

    def test_shared_work_goes_to_the_member_that_is_online(self):
        for client_id in "abc":
            self.leave_session(self.dash, f"$share/workers/{self.all}", client_id)
        jobs = [b"%d" % number for number in range(12)]
        self.publish_and_wait(*jobs)
        first = self.session(self.dash, "a")
        self.assertCountEqual([payload for _, payload in first.read(12, acknowledge=False)], jobs)
        second = self.session(self.dash, "b")
        first.close()
        self.assertCountEqual([payload for _, payload in second.read(12)], jobs)

    def test_bad_rules_are_refused_with_their_cause(self):
        for words, cause in {
            ("--publish", "a/%u/#"): "use {name}",
            ("--subscribe", "from/#"): "belong to each account alone",
            ("--subscribe", "a/#/b"): "not an MQTT topic filter",
            ("--route", "a/#"): "FILTER=BOT/KIND/KEY:TYPE",
            ("--route", "a/+/#=bob/kind/{3}"): "{1} to {2}",
            ("--route", f"a/+={'1' * 64}/kind/{{2}}"): "add --allow",
        }.items():
            done = self.node.signet("gateway", "set", self.meter.name, *words, check=False)
            self.assertIn(cause, done.stderr)


class StockClient:
    def __init__(self, port, account, client_id, is_clean=True, will=None):
        self.arrived, self.answers = queue.Queue(), queue.Queue()
        self.client = paho.Client(client_id, clean_session=is_clean)
        self.client.username_pw_set(account.name, account.password)
        if will:
            self.client.will_set(will, "offline", 1, retain=True)
        self.client.on_message = lambda _client, _data, message: self.arrived.put(message)
        self.client.on_connect = self.client.on_subscribe = self.client.on_publish = lambda *_: self.answers.put(True)
        self.client.reconnect_delay_set(60, 60)
        self.client.connect("127.0.0.1", port)
        self.client.loop_start()
        self.answers.get(timeout=60)

    def subscribe(self, filter, qos):
        self.client.subscribe(filter, qos)
        self.answers.get(timeout=60)
        return self

    def publish(self, topic, payload, qos, retain=False):
        self.client.publish(topic, payload, qos, retain)
        self.answers.get(timeout=60)

    def take(self, count):
        taken = [self.arrived.get(timeout=60) for _ in range(count)]
        return sorted((each.topic, each.payload, each.qos, each.retain) for each in taken)

    def close(self):
        self.client.disconnect()
        self.client.loop_stop()


@unittest.skipUnless(MOSQUITTO, "mosquitto is not installed")
class LikeMosquitto(unittest.TestCase):
    RULES = {
        "m1": ("plant/m1/#", "config/m1"),
        "m2": ("plant/m2/#", "config/m2"),
        "dash": ("config/#", "plant/+/temp"),
        "ops": ("config/#", "plant/#"),
    }

    def run_script(self, accounts, find_port, restart):
        """Returns what each subscriber has got."""

        def connect(name, client_id, **options):
            client = StockClient(find_port(), accounts[name], client_id, **options)
            self.addCleanup(client.client.disconnect)
            return client

        got = {}
        connect("ops", "archive", is_clean=False).subscribe("plant/#", 2).close()
        dash = connect("dash", "dash").subscribe("#", 2)
        slow = connect("ops", "slow").subscribe("plant/+/state", 0)
        meters = {"m1": connect("m1", "m1"), "m2": connect("m2", "m2", will="plant/m2/state")}
        for (name, meter), qos in itertools.product(meters.items(), range(3)):
            meter.publish(f"plant/{name}/power", f"hidden {qos}", qos)
            meter.publish(f"plant/{name}/temp", f"{name} {qos}", qos, retain=True)
        got["dash"] = dash.take(6)
        meters["m1"].subscribe("config/+", 1)
        for name in "m2", "m1":
            slow.publish(f"config/{name}", "eco", 2, retain=True)
        got["m1"] = meters["m1"].take(1)
        meters["m2"].client.socket().shutdown(socket.SHUT_RDWR)
        got["will"] = slow.take(1)
        for each in dash, slow, meters["m1"]:
            each.close()
            self.assertTrue(each.arrived.empty())
        restart()
        got["archive"] = connect("ops", "archive", is_clean=False).take(9)
        got["retained"] = connect("ops", "late").subscribe("plant/#", 1).take(3)
        got["m2"] = connect("m2", "again").subscribe("config/#", 2).take(1)
        return got

    def run_on_mosquitto(self, directory, accounts):
        (port,) = free_ports(1)
        rules = (f"user {name}\ntopic write {out}\ntopic read {into}\n" for name, (out, into) in self.RULES.items())
        (directory / "acl").write_text("".join(rules))
        (directory / "passwords").write_text("".join(f"{each.name}:{each.password}\n" for each in accounts.values()))
        subprocess.run(["mosquitto_passwd", "-U", directory / "passwords"], check=True)
        config = directory / "mosquitto.conf"
        config.write_text(
            f"user {directory.owner()}\nlistener {port} 127.0.0.1\n"
            f"acl_file {directory}/acl\npassword_file {directory}/passwords\n"
        )
        broker = Server(directory / "mosquitto.log")
        self.addCleanup(broker.shut_down)
        broker.spawn([MOSQUITTO, "-c", config])
        broker.wait_until_listening(port)
        return self.run_script(accounts, lambda: port, lambda: None)

    def test_each_subscriber_gets_the_same_messages_from_three_nodes_through_a_takeover(self):
        cluster = self.enterContext(FrontDoor("abc"))
        devices = cluster.directory / "devices.csv"
        rows = (f"{name};{out};{into}\n" for name, (out, into) in self.RULES.items())
        devices.write_text("Name;Publish;Subscribe\n" + "".join(rows))
        added = cluster.gateway_command(cluster.holder(), "add", "--csv", devices)
        accounts = {each["name"]: Account(**each) for each in added}
        turns = itertools.count()

        def find_port():
            return cluster.ports_of(cluster.running()[next(turns) % len(cluster.running())])["mqtt"]

        def take_over():
            cluster.holder().kill()
            cluster.holder()

        self.assertEqual(
            self.run_script(accounts, find_port, take_over), self.run_on_mosquitto(cluster.directory, accounts)
        )


if __name__ == "__main__":
    unittest.main()
