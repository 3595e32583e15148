"""Who can reach an actor, by every route (docs/bots/access.md)."""

import json
import pathlib
import unittest

from tests.system.gateway.described_http import Client
from tests.system.gateway.mqtt_device import MqttTest

from tests.system.client.signet_client import mqtt
from tests.system.client.signet_client.client import QUERY, ROLES
from tests.system.support.processes import wait_for
from tests.system.support.visitors import Visited

HERE = pathlib.Path(__file__).resolve().parent
REQUEST, REQUEST_MEDIA = "signet.request", "application/vnd.signet.request"
#: Open to other clients, closed, and the name of a query that is open to everybody.
FORBIDDEN_TYPES = {"Review": 403, "Reset": 404, "ping": 404}
FORBIDDEN_QUERIES = {"status": ("not_authorized", 403), "notes": ("not_found", 404)}


def request(key, type):
    return json.dumps({"actor": f"case/{key}", "type": type, "confirm": True}) + '\n"approved"'


class Access(MqttTest, Visited):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.deployed = cls.node.signet("bot", "deploy", HERE / "guarded_bot.py", "--data", cls.node.data).stdout
        cls.bot = cls.order("bot", "stats", "guarded")[0]["bot"]
        cls.desk = Client(cls.gateway, cls.gateway.add_account("reviewer", "--allow", "guarded"))
        cls.order("bot", "config", "guarded", "--allow-client", "desk=reviewer")

    @classmethod
    def order(cls, *words):
        return cls.gateway.command(*words, "--data", cls.node.data)

    def open_case(self, key, text="signal"):
        self.desk.request("POST", f"/v1/actors/guarded/case/{key}?wait", text.encode())
        return self.show(key)

    def show(self, key):
        (shown,) = self.order("actor", "state", "guarded", f"case/{key}")
        return {name: shown[name] for name in ("state", "status", "turn", "waiting")}

    def status(self, client, key, **expected):
        return client.request("GET", f"/v1/queries/guarded/case/{key}/status", **expected).body

    def review(self, client, key, **expected):
        client.request("POST", f"/v1/actors/guarded/case/{key}?type=Review&wait", b'"approved"', **expected)

    def test_a_stranger_reads_and_changes_nothing_by_any_route(self):
        before = self.open_case("1")
        self.assertEqual(before["state"], "secret")
        # It has the name that the bot uses, which gives it nothing.
        account = self.gateway.add_account("desk", "--allow", "guarded")
        for route in self.try_native_client, self.try_command_line, self.try_mqtt, self.try_http, self.try_hooks:
            with self.subTest(route.__name__):
                self.assertNotIn("secret", str(route(account)))
                self.assertEqual(self.show("1"), before)
        self.assertEqual(self.status(self.desk, "1"), b"secret")
        self.review(self.desk, "1")
        self.assertEqual(self.status(self.desk, "1"), b"approved")

    def try_native_client(self, _):
        client = self.attach(self.node, topics=[*ROLES, QUERY])
        answers = [client.ask_desk(QUERY, bot=self.bot, actor="case/1", name=name) for name in FORBIDDEN_QUERIES]
        self.assertEqual([each["error"] for each in answers], [code for code, _ in FORBIDDEN_QUERIES.values()])
        self.assertIn('open_to_clients=["notes"]', answers[1]["detail"])
        self.assertEqual(client.ask_desk(QUERY, bot=self.bot, actor="case/1", name="ping")["text"], "pong")
        return answers

    def try_command_line(self, _):
        query = ("query", "guarded", "--actor", "case/1", "--as", "bob", "--node", self.node.url)
        runs = [self.node.signet(*query, name, check=False) for name in FORBIDDEN_QUERIES]
        self.assertEqual([each.returncode for each in runs], [1, 1])
        self.assertRegex(runs[0].stderr, "^signet: this identity may not use .* --allow-client desk=WHO\n$")
        for type in FORBIDDEN_TYPES:
            self.gateway.send("guarded", request("1", type), "--type", REQUEST, "--content-type", REQUEST_MEDIA)
        replies = self.gateway.inbox(count=len(FORBIDDEN_TYPES))
        self.assertEqual({each["type"] for each in replies}, {"signet.failure"})
        return runs, replies

    def try_mqtt(self, account):
        """The type of a request is reserved, and any other message goes to the account's own conversation."""
        device, payload = self.connect(account), request("1", "Review").encode()
        device.publish("to/guarded/Review", payload)
        device.start_publish(f"to/guarded/{REQUEST}", payload, props={"content_type": REQUEST_MEDIA})
        self.assertGreaterEqual(device.expect(mqtt.PUBACK)["code"], 0x80)
        conversation = ("bot", "state", "guarded", "--user", account.permalink)
        wait_for("the message", lambda: self.order(*conversation)[0]["turn"])
        return device.deliveries

    def try_http(self, account):
        client, responses = Client(self.gateway, account), []
        self.status(self.desk, "1")  # the gateway must not reuse this permission for another account
        for name, (_, status) in FORBIDDEN_QUERIES.items():
            responses.append(client.request("GET", f"/v1/queries/guarded/case/1/{name}", status=status))
        for type, status in FORBIDDEN_TYPES.items():
            responses.append(client.request("POST", f"/v1/actors/guarded/case/1?type={type}", b"1", status=status))
            path, body = f"/v1/messages/guarded?type={REQUEST}&wait", request("1", type).encode()
            responses.append(client.request("POST", path, body, {"Content-Type": REQUEST_MEDIA}, 400))
        return [each.body for each in responses]

    def try_hooks(self, account):
        bodies = []
        for type, status in FORBIDDEN_TYPES.items():
            hook = ("gateway", "hook", account.name, type.lower(), "--to", "guarded/case/1", "--type", type)
            path = self.gateway.command(*hook)[0]["path"]
            bodies.append(Client(self.gateway).request("POST", path, b'"approved"', status=status).body)
        return bodies

    def test_another_bot_reads_and_changes_nothing(self):
        self.order("bot", "deploy", HERE / "relay_bot.py")
        carol = self.gateway.add_person("carol")

        def relay(**result):
            self.gateway.send("relay", json.dumps(result), "--type", "Result", author="carol")

        def mail(kind, key, **fields):
            return {"kind": kind, "bot": "guarded", "actor": f"case/{key}", "about": carol, **fields}

        def wait_for_letters(count):
            wait_for("the dead letters", lambda: len(self.order("bot", "dead-letters", "guarded")[0]) == count)

        self.open_case("2")
        call = self.open_case("3", "call")["turn"]
        relay(send=[{"to": self.bot, "type": REQUEST, "content_type": REQUEST_MEDIA, "text": request("2", "Review")}])
        relay(mail=[mail("cancel", "2"), mail("tell", "2", type="Review", text='"forged"')])
        relay(mail=[mail("answer", "3", call=call, type="text", text="forged")])
        wait_for_letters(1)
        (reply,) = wait_for(
            "the refusal", lambda: self.order("bot", "state", "relay", "--user", self.bot)[0].get("state")
        )
        self.assertEqual(reply["type"], "signet.failure")
        self.assertEqual([self.status(self.desk, key) for key in "23"], [b"secret", b"secret"])
        self.review(self.desk, "2")
        wait_for_letters(2)
        self.assertEqual(self.status(self.desk, "2"), b"approved")
        self.assertEqual(self.gateway.inbox("carol"), [])  # the dead-letter handler has not run

    def test_a_binding_lasts_through_a_restart_and_a_redeploy_until_it_is_removed(self):
        config = ("bot", "config", "guarded")
        client = Client(self.gateway, self.add_account(allow="guarded"))
        self.open_case("4")
        self.status(client, "4", status=403)
        self.order(*config, "--allow-client", f"desk={client.account.name}")
        self.assertIn(f"desk={client.account.permalink}", self.order(*config)[0]["clients"])
        self.order("bot", "deploy", HERE / "guarded_bot.py")
        self.node.kill()
        self.node.start()
        wait_for("the gateway", lambda: self.status(client, "4", status=None) == b"secret")
        self.order(*config, "--unset", f"desk={client.account.name}")
        self.status(client, "4", status=403)
        self.review(client, "4", status=403)
        wait_for("the gateway", lambda: self.status(self.desk, "4", status=None) == b"secret")
        for wrong in "desk", "desk=nobody", "a b=reviewer", f"{self.bob}=reviewer":
            refused = self.node.signet(*config, "--allow-client", wrong, "--data", self.node.data, check=False)
            self.assertNotEqual(refused.returncode, 0, wrong)

    def test_a_permalink_in_the_manifest_admits_only_that_identity(self):
        self.gateway.add_person("dave")
        source = (HERE / "guarded_bot.py").read_text().replace('"guarded"', '"direct"')
        (program := self.node.directory / "direct.py").write_text(source.replace('"desk"', f'"{self.bob}"'))
        self.assertEqual(self.order("bot", "deploy", program)[0]["unbound_clients"], [])
        query = ("query", "direct", "status", "--actor", "case/1", "--node", self.node.url, "--as")
        self.assertEqual([self.node.signet(*query, who, check=False).returncode for who in ("bob", "dave")], [0, 1])

    def test_a_rollback_does_not_reopen_what_the_current_release_restricts(self):
        def run(*words, check=True):
            return self.node.signet("bot", *words, "--data", self.node.data, check=check)

        source = (HERE / "guarded_bot.py").read_text().replace('"guarded"', '"tightened"')
        earlier = source.replace('"Review": ["desk"]', '"Review": ["desk", "intern"], "notes": ["*"], "Gone": ["*"]')
        for text in earlier, source:
            (program := self.node.directory / "tightened.py").write_text(text)
            run("deploy", program)
        self.assertIn("opens case/Review, case/notes to", run("rollback", "tightened", check=False).stderr)
        self.assertIn("open to intern:  case/Review", run("rollback", "tightened", "--reopen").stdout)
        self.assertIn("opens nothing to the name Desk", run("config", "tightened", "--allow-client", "Desk=bob").stderr)
        self.assertIn("--allow-client desk=WHO", run("config", "tightened", "desk=bob").stderr)

    def test_a_deploy_names_what_is_open_and_the_names_that_need_a_binding(self):
        self.assertIn("open to every client:  query case/ping, case/text\n", self.deployed)
        self.assertIn("open to desk:  case/Review, query case/status\n", self.deployed)
        self.assertIn("signet bot config guarded --allow-client desk=WHO", self.deployed)
        again = self.node.signet("bot", "deploy", HERE / "guarded_bot.py", "--data", self.node.data).stdout
        self.assertNotIn("--allow-client", again)


if __name__ == "__main__":
    unittest.main()
