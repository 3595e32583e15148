"""Stock clients with persistent sessions, which publish numbers to bob and collect what their account receives.

A client sets `subscribed` when it has its SUBACK, and counts its completed publishes in `published`. Neither library
repeats an unanswered SUBSCRIBE in a resumed session. While MQTT.js resends after a reconnect, it holds new publishes
outside its store, and fails them if that connection ends.
"""

import pathlib
import shutil
import subprocess
import threading

import paho.mqtt.client as paho
from tests.system.gateway.gateway_fixture import Server, free_ports

MOSQUITTO = shutil.which("mosquitto") or shutil.which("/usr/sbin/mosquitto")
MQTT_JS = """
const [, url, username, password, level] = process.argv
const qos = Number(level)
const client = require('mqtt').connect(url, { username, password, clientId: 'device', clean: false })
client.on('error', () => {}).on('message', (topic, payload) => console.log(String(payload)))
client.subscribeAsync('from/#', { qos }).then(() => console.log('subscribed'))
const publish = (line) => client.publishAsync('to/bob', line, { qos }).then(() => console.log('published'))
require('readline').createInterface(process.stdin).on('line', publish)
"""


class Paho:
    def __init__(self, gateway, account, qos, port=None):
        self.account, self.qos, self.received = account, qos, []
        self.subscribed, self.published = threading.Event(), 0
        self.client = paho.Client("device", clean_session=False)
        self.client.username_pw_set(account.name, account.password)
        self.client.on_message = lambda _client, _data, message: self.received.append(int(message.payload))
        self.client.on_subscribe = lambda *_: self.subscribed.set()
        self.client.on_publish = self.count_publish
        self.client.connect("127.0.0.1", port or gateway.ports["mqtt"])
        self.client.subscribe("from/#", qos)
        self.client.loop_start()

    def count_publish(self, *_):
        self.published += 1

    def publish(self, number):
        self.client.publish("to/bob", str(number), self.qos)

    def close(self):
        self.client.disconnect()


class Bridge(Paho):
    """A mosquitto broker that is bridged to the gateway, and a client of that broker."""

    settings = ""

    def __init__(self, gateway, account, qos):
        (port,) = free_ports(1)
        config = gateway.workspace.directory / f"{account.name}.conf"
        config.write_text(
            f"listener {port} 127.0.0.1\nallow_anonymous true\n"
            f"connection signet\naddress 127.0.0.1:{gateway.ports['mqtt']}\n"
            f"remote_username {account.name}\nremote_password {account.password}\n"
            f"topic to/# out {qos}\ntopic from/# in {qos}\n{self.settings}"
        )
        self.broker = Server(config.with_suffix(".log"))
        self.broker.spawn([MOSQUITTO, "-c", config])
        self.broker.wait_until_listening(port)
        super().__init__(gateway, account, qos, port)

    def publish(self, number):
        """Paho can exceed its own in-flight limit, and mosquitto then discards QoS 2 messages before the bridge."""
        self.client.publish("to/bob", str(number), self.qos).wait_for_publish(60)

    def close(self):
        super().close()
        self.broker.shut_down()


class MqttJs:
    def __init__(self, gateway, account, qos):
        self.account, self.qos, self.received = account, qos, []
        self.subscribed, self.published = threading.Event(), 0
        words = f"mqtt://127.0.0.1:{gateway.ports['mqtt']}", account.name, account.password, str(qos)
        self.process = subprocess.Popen(
            ["node", "--input-type=commonjs", "-e", MQTT_JS, *words],
            cwd=pathlib.Path(__file__).resolve().parents[3] / "clients/javascript",
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            if line == "subscribed\n":
                self.subscribed.set()
            elif line == "published\n":
                self.published += 1
            else:
                self.received.append(int(line))

    def publish(self, number):
        print(number, file=self.process.stdin, flush=True)

    def close(self):
        with self.process:
            self.process.kill()
            self.reader.join()
