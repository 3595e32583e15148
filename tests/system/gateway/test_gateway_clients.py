"""Unmodified clients at the gateway: mosquitto_pub, mosquitto_sub, curl, Paho and MQTT.js."""

import json
import queue
import shlex
import ssl
import subprocess
import unittest

import paho.mqtt.client as paho
from tests.system.gateway.gateway_fixture import Account, binary
from tests.system.gateway.mqtt_device import MqttTest
from tests.system.support.node import javascript

MQTT_JS = """
import mqtt from 'mqtt'
const [username, password, ...urls] = given
for (const url of urls) {
  const client = await mqtt.connectAsync(url, { username, password })
  const arrived = new Promise((resolve) => client.on('message', (topic, payload) => resolve(`${topic} ${payload}`)))
  await client.subscribeAsync('from/#')
  console.log(await arrived)
  await client.publishAsync('to/bob', url)
  await client.endAsync()
}
"""

RECIPIENT = """
import mqtt from 'mqtt'
const [nodeUrl, gatewayUrl, username, password, count] = given
const me = await Signet.open({ url: nodeUrl, store: memoryStore() })
me.on('error', (error) => { console.error(error); process.exit(1) })
const seen = []
const complete = new Promise((resolve) => me.on('message', (message) => {
  if (seen.push([message.from, message.private, message.text]) > Number(count)) resolve()
}))
const device = await mqtt.connectAsync(gatewayUrl, { username, password })
const publish = (text) => device.publishAsync(`to/${me.permalink}`, text, { qos: 1 })
await publish('21 °C')
await Promise.all(Array.from({ length: Number(count) }, (_, n) => publish(String(n))))
await complete
console.log(JSON.stringify(seen))
await Promise.all([device.endAsync(), me.close()])
"""


class Clients(MqttTest):
    listeners = ("mqtt", "mqtts", "ws", "wss", "http")

    def address(self, scheme: str) -> str:
        return f"{scheme}://127.0.0.1:{self.gateway.ports[scheme]}"

    def test_the_first_commands_work_as_they_are_documented(self) -> None:
        mqtt, http = self.gateway.ports["mqtt"], self.gateway.ports["http"]
        environment = {**self.node.environment(), "SIGNET_NODE": self.node.url, "no_proxy": "*"}

        def shell(line: str) -> list[str]:
            return ["sh", "-c", "exec " + line.replace("signet", shlex.quote(binary()), 1)]

        def run(line: str) -> bytes:
            done = subprocess.run(shell(line), env=environment, capture_output=True, timeout=60)
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stdout

        self.gateway.stop()
        self.addCleanup(self.gateway.restart)
        account = Account(**json.loads(run("signet gateway add sensor1 --allow bob --json")))
        environment["PASSWORD"] = account.password
        self.gateway.spawn(shell(f"signet gateway run --mqtt {mqtt} --http {http}"), env=environment)
        for port in (mqtt, http):
            self.gateway.wait_until_listening(port)

        run(f"""mosquitto_pub -p {mqtt} -u sensor1 -P "$PASSWORD" -q 1 -t to/bob -m '21 °C'""")
        self.gateway.send("sensor1", "open the window")
        line = f"""mosquitto_sub -p {mqtt} -u sensor1 -P "$PASSWORD" -q 1 -t 'from/#'"""
        with subprocess.Popen(shell(line), env=environment, stdout=subprocess.PIPE) as reader:
            try:
                self.assertEqual(reader.stdout.readline(), b"open the window\n")
            finally:
                reader.kill()
        line = f"""curl -u "sensor1:$PASSWORD" -H 'Idempotency-Key: 7' -d 'hello' localhost:{http}/v1/messages/bob"""
        first, repeated = json.loads(run(line)), json.loads(run(line))
        self.assertEqual(first, repeated)
        got = self.messages_from(account)
        self.assertEqual([(each["text"], each["private"]) for each in got], [("21 °C", True), ("hello", True)])
        self.assertEqual(got[1]["link"], first["id"])

    def test_mosquitto_pub_with_each_version_and_qos(self) -> None:
        account = self.add_account()
        command = ["mosquitto_pub", "-h", "127.0.0.1", "-p", str(self.gateway.ports["mqtt"]), "-t", "to/bob"]
        command += ["-u", account.name, "-P", account.password]
        cases = [f"-V {version} -q {qos}" for version in ("mqttv311", "mqttv5") for qos in (0, 1, 2)]
        for case in cases:
            done = subprocess.run(
                [*command, *case.split(), "-m", case], env=self.node.environment(), capture_output=True, timeout=60
            )
            self.assertEqual((done.returncode, done.stderr), (0, b""), case)
        self.assertCountEqual(self.bodies_from(account, len(cases)), [case.encode() for case in cases])

    def test_paho_with_its_defaults_on_each_listener(self) -> None:
        account = self.add_account()
        cases = {
            "mqtt": {},
            "mqtts": {"protocol": paho.MQTTv5},
            "ws": {"transport": "websockets"},
            "wss": {"transport": "websockets", "protocol": paho.MQTTv5},
        }
        for listener, options in cases.items():
            arrived = queue.Queue()
            client = paho.Client(userdata=arrived, **options)
            client.username_pw_set(account.name, account.password)
            if listener in ("mqtts", "wss"):
                client.tls_set_context(ssl.create_default_context(cafile=self.gateway.certificate))
            client.on_connect = lambda connected, *_: connected.subscribe("from/#")
            client.on_subscribe = lambda _, into, *_granted: into.put("subscribed")
            client.on_message = lambda _, into, message: into.put((message.topic, message.payload))
            client.connect("127.0.0.1", self.gateway.ports[listener])
            client.loop_start()
            self.addCleanup(client.loop_stop)
            self.addCleanup(client.disconnect)
            self.assertEqual(arrived.get(timeout=30), "subscribed")
            self.gateway.send(account.name, listener)
            self.assertEqual(arrived.get(timeout=30), ("from/bob", listener.encode()))
            client.publish("to/bob", listener)
        self.assertCountEqual(self.bodies_from(account, len(cases)), [listener.encode() for listener in cases])

    def test_mqtt_js_with_its_defaults(self) -> None:
        account = self.add_account()
        urls = [self.address("mqtt"), self.address("ws")]
        for url in urls:
            self.gateway.send(account.name, url)
            self.assertEqual(javascript(MQTT_JS, account.name, account.password, url), f"from/bob {url}")
        self.assertCountEqual(self.bodies_from(account, len(urls)), [url.encode() for url in urls])

    def test_messages_verify_at_the_javascript_client_and_are_private(self) -> None:
        account = self.add_account(allow="*")
        count = 200
        seen = javascript(RECIPIENT, self.node.ws, self.address("mqtt"), account.name, account.password, count)
        texts = ["21 °C", *map(str, range(count))]
        self.assertEqual(json.loads(seen), [[account.permalink, True, text] for text in texts])


if __name__ == "__main__":
    unittest.main()
