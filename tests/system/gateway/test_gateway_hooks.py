"""What providers send to hooks: large bodies, parameters, and verification by GET."""

import hashlib
import json
import unittest

from tests.system.gateway.described_http import Client
from tests.system.gateway.gateway_fixture import GatewayTest
from tests.system.gateway.mqtt_device import Device
from tests.system.support.processes import wait_for

PROGRAM = """
import hashlib, signet_bot
bot = signet_bot.Bot("events")
provider = bot.actor_kind("provider", open_to_clients=["text", "seen"])

@provider.on("text")
async def take(c):
    if challenge := c.parameter("hub.challenge") or c.parameter("validationToken"):
        return c.reply(c.header("signet-method") + challenge)
    c.reply("")
    digest = hashlib.sha256(c.body).hexdigest()
    length = await c.run("measure", lambda key: len(c.object()))
    c.state = [*(c.state or []), [digest, length]]

provider.on_query("seen")(lambda c: c.reply_object("Seen", c.state or []))
bot.run()
"""
ORDERED = """
import signet_bot
bot = signet_bot.Bot("ordered")
door = bot.actor_kind("door", open_to_clients=["text", "seen"], attempts=1, pause=True)

@door.on("text")
def take(c):
    assert c.text == "locked" or c.config(c.text, "")
    c.state = [*(c.state or []), c.text]

door.on_query("seen")(lambda c: c.reply_object("Seen", c.state or []))
bot.run()
"""


class Hooks(GatewayTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        program = cls.node.directory / "events.py"
        program.write_text(PROGRAM)
        cls.gateway.command("bot", "deploy", program, "--data", cls.node.data)

    def setUp(self):
        self.owner, self.provider = Client(self.gateway, self.add_account(allow="events")), Client(self.gateway)
        self.path = self.save_hook()["path"]

    def save_hook(self, *options):
        name = self.owner.account.name
        return self.gateway.command("gateway", "hook", name, "all", "--to", f"events/provider/{name}", *options)[0]

    def verify(self, method, query):
        def ask():
            response = self.provider.request(method, self.path + query, status=None)
            return response.status == 200 and response.body.decode()

        return wait_for("an answer within the time of a hook", ask)

    def test_a_body_of_any_size_reaches_the_handler_whole(self):
        bodies = [json.dumps("é" * (size // 6)).encode() for size in (65_400, 65_600, 457_000, 3 << 20)]
        for each in bodies:
            self.assertIn(self.provider.request("POST", self.path, each, status=None).status, (200, 202))
        query = f"/v1/queries/events/provider/{self.owner.account.name}/seen"
        wait_for("all events", lambda: len(self.owner.request("GET", query).json) == len(bodies))
        expected = [[hashlib.sha256(each).hexdigest(), len(json.loads(each))] for each in bodies]
        self.assertEqual(self.owner.request("GET", query).json, expected)
        refusal = self.provider.request("POST", self.path, b"", {"Content-Length": str(26 << 20)}, 413)
        self.assertIn("25 MiB", refusal.json["detail"])

    def test_a_route_to_a_closed_type_is_refused_and_not_lost(self):
        routes = "--route", "good/+=events/provider/{2}", "--route", "bad/+=events/provider/{2}:Typo"
        device = Device(self.gateway.ports["mqtt"], self.add_account(*routes, allow="events"))
        self.addCleanup(device.close)
        self.assertRaisesRegex(AssertionError, "correct --route", device.publish, "bad/x", b"[1]")
        device.publish("good/x", b"[1, 2]")
        wait_for("the event", lambda: self.owner.request("GET", "/v1/queries/events/provider/x/seen").json)

    def test_a_routed_publish_that_a_new_release_does_not_take_is_a_dead_letter_until_one_does(self):
        def deploy(program):
            file = self.node.directory / "changing.py"
            file.write_text(program.replace('"events"', '"changing"'))
            order("deploy", file)

        def order(*words):
            return self.gateway.command("bot", *words, "--data", self.node.data)

        def letters():
            return order("dead-letters", "changing")[0]

        deploy(PROGRAM)
        account = self.add_account("--route", "to-actor=changing/provider/x", allow="changing")
        device, client = Device(self.gateway.ports["mqtt"], account), Client(self.gateway, account)
        self.addCleanup(device.close)
        deploy(PROGRAM.replace('on("text")', 'on("Other")'))
        device.publish("to-actor", b"[1]")
        self.assertIn("no handler for text", wait_for("the first letter", letters)[0]["error"])
        order("pause", "changing")
        device.publish("to-actor", b"[1, 2]")
        deploy(PROGRAM.replace('"text", "seen"', '"seen"'))
        order("resume", "changing")
        wait_for("the second letter", lambda: len(letters()) == 2)
        deploy(PROGRAM)
        order("retry", "changing", "--all")
        query = "/v1/queries/changing/provider/x/seen"
        wait_for("both events", lambda: sorted(length for _, length in client.request("GET", query).json) == [1, 2])
        self.assertEqual(letters(), [])

    def test_a_routed_publish_that_fails_keeps_its_place_if_the_kind_pauses(self):
        def order(*words):
            return self.gateway.command("bot", *words, "--data", self.node.data)

        file = self.node.directory / "ordered.py"
        file.write_text(ORDERED)
        order("deploy", file)
        account = self.add_account("--route", "to-actor=ordered/door/x", allow="ordered")
        device, client = Device(self.gateway.ports["mqtt"], account), Client(self.gateway, account)
        self.addCleanup(device.close)
        for state in b"unlocked", b"locked":
            device.publish("to-actor", state)
        wait_for("the letter", lambda: order("dead-letters", "ordered")[0])
        order("config", "ordered", "unlocked=known")
        order("retry", "ordered", "--all")
        query = "/v1/queries/ordered/door/x/seen"
        wait_for("both events", lambda: len(client.request("GET", query).json) == 2)
        self.assertEqual(client.request("GET", query).json, ["unlocked", "locked"])

    def test_providers_verify_it_with_a_parameter_and_with_get_if_that_is_enabled(self):
        self.assertEqual(self.verify("POST", "?id=1&id=%&validationToken=a%3A+b%0A%C3%A9"), "a: b\né")
        self.assertIn("--get", self.provider.request("GET", self.path, status=405).json["detail"])
        self.save_hook("--get")
        self.assertEqual(self.verify("GET", "?hub.mode=subscribe&hub.challenge=1158201444"), "GET1158201444")


if __name__ == "__main__":
    unittest.main()
