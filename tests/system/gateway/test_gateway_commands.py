"""The commands that manage the accounts of a gateway, back them up, and run it."""

import base64
import json
import pathlib
import shutil
import socket
import subprocess
import unittest
import urllib.error
import urllib.request
from typing import Any

from tests.system.bots.system_calls import allowed_by_unit, only
from tests.system.gateway.gateway_fixture import Account, Gateway, GatewayTest, Json
from tests.system.support.commands import Workspace, binary
from tests.system.support.node import SOURCE, Node
from tests.system.support.processes import wait_for
from tests.system.support.talking import lines

WITHOUT_PROXY = urllib.request.build_opener(urllib.request.ProxyHandler({}))
WEBHOOK = "https://hooks.invalid/token-in-the-path"


def call(url: str, account: Account, text: str | None = None) -> tuple[int, Json]:
    """Posts the text, or makes a GET request if there is none."""
    login = base64.b64encode(f"{account.name}:{account.password}".encode()).decode()
    headers = {"Authorization": f"Basic {login}", "Content-Type": "text/plain"}
    try:
        response = WITHOUT_PROXY.open(urllib.request.Request(url, text and text.encode(), headers), timeout=60)
    except urllib.error.HTTPError as refusal:
        response = refusal
    with response:
        return response.status, json.load(response)


class SpareHome(Workspace):
    """A home in which no gateway runs unless a test starts one."""

    def __init__(self, directory: pathlib.Path) -> None:
        directory.mkdir()
        self.directory = directory


class ConfinedGateway(Gateway):
    """It may use only the system calls that its systemd unit allows."""

    def spawn(self, *arguments: Any, **options: Any) -> None:
        allowed = allowed_by_unit(SOURCE / "tools/systemd/signet-gateway.service")
        super().spawn(*arguments, preexec_fn=only(allowed), **options)


class Commands(GatewayTest):
    def setUp(self) -> None:
        self.spare = SpareHome(self.node.directory / self.id().rpartition(".")[2])
        self.spare.signet("id", "alias", "bob", self.bob)
        self.stopped = Gateway(self.spare, [self.node.url])
        self.addCleanup(self.stopped.shut_down)

    def refusal(self, *words: object, code: int = 73) -> str:
        done = self.spare.signet("gateway", *words, check=False)
        self.assertEqual(done.returncode, code, done)
        return done.stderr

    def refused_add(self, *words: object, code: int = 73) -> str:
        return self.refusal("add", *words, "--node", self.node.url, code=code)

    def listed(self) -> Json:
        (account,) = self.stopped.command("gateway", "list")
        return account

    def closed_url(self) -> str:
        """A port that this test holds and does not listen on."""
        held = self.enterContext(socket.socket())
        held.bind(("127.0.0.1", 0))
        return f"mqtt://127.0.0.1:{held.getsockname()[1]}"

    def send_to_bob(self, gateway: Gateway, account: Account, text: str) -> int:
        return call(gateway.url("/v1/messages/bob"), account, text)[0]

    def test_invalid_settings_are_refused_before_anything_is_created(self) -> None:
        for words, expected in (
            (("a/b",), "cannot name an account"),
            ((self.bob,), "cannot name an account"),
            (("lamp", "--allow", ""), "the value is empty"),
            (("lamp", "--send", "tele/#"), "FILTER=RECIPIENT"),
            (("lamp", "--send", "tele/#=bob"), "add --allow bob"),
            (("lamp", "--allow", "*", "--send", "a=bob", "--send", f"a={self.bob}"), "already mapped to bob"),
            (("lamp", "--receive", "bob="), "SENDER=FILTER"),
            (("lamp", "--ignore", "a/#/b"), "not an MQTT topic filter"),
            (("lamp", "--preset", "other"), "tasmota"),
            (("lamp", "--max-delivery", "-1"), "negative"),
            (("lamp", "--webhook", "http://hooks.invalid/"), "use https://"),
            (("lamp", "--webhook-address", "127.0.0.1"), "add --webhook URL"),
        ):
            with self.subTest(words):
                self.assertIn(expected, self.refused_add(*words))
        self.assertIn("signet id alias nobody PERMALINK", self.refused_add("lamp", "--allow", "nobody", code=1))
        for command in ("set", "password", "remove"):
            self.assertIn("signet gateway list", self.refusal(command, "lamp", code=1))
        self.assertFalse((self.spare.home / "gateway").exists())

    def test_a_name_that_is_in_use_is_refused(self) -> None:
        self.spare.signet("id", "new", "alice")
        lamp = self.stopped.add_account("lamp")
        self.assertIn("signet gateway password lamp", self.refused_add("lamp", code=1))
        self.assertIn("is an identity", self.refused_add("alice", code=1))
        self.assertIn(f"alias of {self.bob}", self.refused_add("bob", code=1))
        self.assertEqual(self.listed()["permalink"], lamp.permalink)

    def test_add_can_be_repeated_after_a_failure_and_after_remove(self) -> None:
        self.assertIn("cannot reach", self.refusal("add", "lamp", "--node", self.closed_url(), code=71))
        self.assertEqual(self.stopped.command("gateway", "list"), [])
        first = self.stopped.add_account("lamp")
        self.assertEqual(self.spare.signet("id", "show", "lamp", "--permalink").stdout.strip(), first.permalink)
        self.stopped.command("gateway", "remove", "lamp")
        second = self.stopped.add_account("lamp")
        self.assertEqual(second.permalink, first.permalink)
        self.assertNotEqual(second.password, first.password)

    def test_an_invitation_link_names_the_node_and_admits_the_account(self) -> None:
        self.gateway.command("member", "admission", "invitation", "--data", self.node.data)
        self.addCleanup(self.gateway.command, "member", "admission", "open", "--data", self.node.data)
        self.assertIn("signet gateway add with --invitation", self.refused_add("lamp", code=1))
        (invitation,) = self.gateway.command("member", "invite", "--data", self.node.data)
        (lamp,) = self.stopped.command("gateway", "add", "lamp", "--invitation", invitation["link"])
        self.assertEqual(self.gateway.talk("id", "show", lamp["permalink"])[-1]["version"], 1)

    def test_a_password_that_cannot_be_printed_comes_with_a_next_step(self) -> None:
        with open("/dev/full", "w") as full:
            command = [binary(), "gateway", "add", "lamp", "--node", self.node.url]
            done = subprocess.run(command, env=self.spare.environment(), stdout=full, stderr=subprocess.PIPE, text=True)
        self.assertEqual(done.returncode, 71, done)
        self.assertIn("signet gateway password lamp", done.stderr)

    def test_set_clears_first_and_then_adds(self) -> None:
        lamp = self.stopped.add_account("lamp", "--allow", "bob", "--send", "a=b/#=bob", "--preset", "tasmota")
        self.assertEqual(self.listed()["max_delivery_bytes"], 1200)
        added = ("--allow", "bob", "--allow", "*", "--receive", "bob=cmnd/#", "--ignore", "debug", "--max-delivery", 0)
        self.stopped.command("gateway", "set", *added, "--clear", "ignore", "--clear", "at-most-once", "lamp")
        expected = {
            "name": "lamp",
            "permalink": lamp.permalink,
            "allow": ["bob", "*"],
            "send": [{"filter": "a=b/#", "peer": "bob"}],
            "receive": [{"filter": "cmnd/#", "peer": "bob"}],
            "ignore": ["debug"],
            "privacy": "preferred",
            "at_most_once": False,
            "max_delivery_bytes": 0,
            "webhook": False,
        }
        self.assertEqual(self.listed(), expected)
        self.assertIn("not in the allow list", self.refusal("set", "lamp", "--clear", "allow", "--ignore", "more"))
        self.assertEqual(self.listed(), expected)

    def test_a_name_keeps_its_meaning_until_an_option_mentions_it_again(self) -> None:
        lamp = self.stopped.add_account("lamp", "--allow", "bob")
        self.spare.signet("id", "alias", "bob", lamp.permalink)
        for options, names in (
            (("--ignore", "debug"), {"bob": self.bob}),
            (("--allow", "bob"), {"bob": lamp.permalink}),
            (("--clear", "allow"), {}),
        ):
            self.stopped.command("gateway", "set", "lamp", *options)
            self.assertEqual(json.loads((self.spare.home / "gateway/accounts/lamp.json").read_text())["names"], names)

    def test_secrets_are_printed_only_when_they_are_created(self) -> None:
        lamp = self.stopped.add_account("lamp", "--webhook", WEBHOOK)
        shown = "".join(self.spare.signet("gateway", "list", *form).stdout for form in ((), ("--json",)))
        for secret in (lamp.password, lamp.webhook_secret, "token-in-the-path"):
            self.assertNotIn(secret, shown)
        for file in filter(pathlib.Path.is_file, self.spare.home.rglob("*")):
            self.assertNotIn(lamp.password.encode(), file.read_bytes(), file)
        self.assertEqual((self.spare.home / "gateway/accounts/lamp.json").stat().st_mode & 0o777, 0o600)
        change = ("gateway", "set", "lamp", "--webhook", WEBHOOK + "2")
        self.assertNotIn("webhook_secret", self.stopped.command(*change)[0])
        self.assertNotEqual(
            self.stopped.command(*change, "--clear", "webhook")[0]["webhook_secret"], lamp.webhook_secret
        )

    def test_privacy_decides_whether_others_can_encrypt_to_the_account(self) -> None:
        lamp = self.stopped.add_account("lamp", "--privacy", "off")
        send = (
            "send",
            "--as",
            "bob",
            "--to",
            lamp.permalink,
            "hello",
            "--privacy",
            "required",
            "--node",
            self.node.url,
        )
        self.assertEqual(self.node.signet(*send, check=False).returncode, 1)
        self.refusal("set", "lamp", "--privacy", "required", "--node", self.closed_url(), code=71)
        self.assertEqual(self.listed()["privacy"], "off")
        for privacy, code in (("required", 0), ("off", 1)):
            self.stopped.talk("gateway", "set", "lamp", "--privacy", privacy)
            self.assertEqual(self.node.signet(*send, check=False).returncode, code)
        environment = {**self.spare.environment(), "SIGNET_PRIVACY": "required", "SIGNET_NODE": self.node.url}
        subprocess.run([binary(), "gateway", "set", "lamp"], env=environment, check=True, capture_output=True)
        self.assertEqual(self.listed()["privacy"], "off")

    def test_a_damaged_account_is_reported_and_can_be_removed(self) -> None:
        self.stopped.add_account("lamp")
        damaged = self.spare.home / "gateway/accounts/damaged.json"
        damaged.touch(0o600)
        damaged.write_text("{")
        done = self.spare.signet("gateway", "list", check=False)
        self.assertEqual((done.returncode, done.stdout.split()[0]), (73, "lamp"))
        self.assertIn(str(damaged), done.stderr)
        self.stopped.command("gateway", "remove", "damaged")
        self.assertEqual(self.listed()["name"], "lamp")

    def test_a_misspelt_setting_is_named(self) -> None:
        self.stopped.add_account("lamp", "--allow", "bob")
        file = self.spare.home / "gateway/accounts/lamp.json"
        file.write_text(file.read_text().replace('"allow"', '"alow"'))
        self.assertIn('there is no setting "alow"', self.refusal("list"))

    def test_password_and_remove_take_effect_in_a_running_gateway(self) -> None:
        old = self.add_account()
        self.assertEqual(self.send_to_bob(self.gateway, old, "old password"), 200)
        new = Account(old.name, old.permalink, self.gateway.command("gateway", "password", old.name)[0]["password"])
        self.assertEqual(self.send_to_bob(self.gateway, new, "new password"), 200)
        self.assertEqual(self.send_to_bob(self.gateway, old, "refused"), 401)
        self.gateway.command("gateway", "remove", old.name)
        wait_for("the removal", lambda: call(self.gateway.url("/v1/messages/nobody"), new, "probe")[0] == 401)
        self.assertEqual(self.gateway.bodies(), [b"old password", b"new password"])

    def test_a_restored_account_sends_and_decrypts_again(self) -> None:
        lamp = self.stopped.add_account("lamp", "--allow", "bob")
        self.stopped.start()
        self.assertEqual(self.send_to_bob(self.stopped, lamp, "before"), 200)
        self.assertEqual(self.stopped.stop(), 0)
        self.gateway.send(lamp.permalink, "waiting", "--privacy", "required")
        backup, right, wrong = (self.spare.directory / name for name in ("backup", "right", "wrong"))
        for file in (right, wrong):  # key files, because deriving a key from a passphrase takes seconds
            self.spare.signet("encryption", "new-key", file)
        self.assertEqual(
            self.stopped.command("gateway", "backup", backup, "--passphrase-file", right)[0]["accounts"], 1
        )
        self.assertNotIn(b"lamp", backup.read_bytes())
        self.assertIn(str(backup), self.refusal("backup", backup, "--passphrase-file", right, code=1))
        self.assertIn("key", self.refusal("restore", backup, "--passphrase-file", wrong))
        right.write_text("# the key of the backups\n" + right.read_text())
        wrong.write_text("# the passphrase of the backups\ncorrect horse battery\n")

        elsewhere = SpareHome(self.spare.directory / "elsewhere")
        restored = ConfinedGateway(elsewhere, [self.node.url])
        self.addCleanup(restored.shut_down)
        self.assertEqual(
            restored.command("gateway", "restore", backup, "--passphrase-file", right),
            [{"restored": ["lamp"], "kept": []}],
        )
        self.assertEqual(elsewhere.signet("id", "show", "lamp", "--permalink").stdout.strip(), lamp.permalink)
        self.assertEqual(elsewhere.signet("id", "show", "bob", "--permalink").stdout.strip(), self.bob)
        restored.flags += ["--backup", str(self.spare.directory), "--backup-passphrase-file", str(wrong)]
        restored.start()
        restored.wait_for_log("backup_failed", "has several lines")
        self.assertEqual(self.send_to_bob(restored, lamp, "after"), 200)
        self.assertEqual(self.gateway.bodies(), [b"before", b"after"])
        _, inbox = call(restored.url("/v1/inbox?wait=30"), lamp)
        self.assertEqual([(each["text"], each["private"]) for each in inbox["messages"]], [("waiting", True)])

        restored.command("gateway", "password", "lamp")
        (again,) = restored.command("gateway", "restore", backup, "--passphrase-file", right)
        self.assertEqual(again["restored"], [])
        self.assertTrue(any(path.endswith("accounts/lamp.json") for path in again["kept"]), again)

    def test_a_backup_has_the_keys_of_a_removed_account_until_they_are_deleted(self) -> None:
        lamp = self.stopped.add_account("lamp", "--allow", "bob")
        self.stopped.add_account("fan", "--allow", "bob")
        self.stopped.command("gateway", "remove", "lamp")
        self.gateway.send(lamp.permalink, "waiting", "--privacy", "required")
        backup, key = self.spare.directory / "backup", self.spare.directory / "key"
        self.spare.signet("encryption", "new-key", key)
        self.stopped.command("gateway", "backup", backup, "--passphrase-file", key)

        shutil.rmtree(keys := self.spare.home / "gateway/identities/lamp")
        self.stopped.command("gateway", "restore", backup, "--passphrase-file", key)
        self.assertFalse(keys.exists())

        restored = ConfinedGateway(SpareHome(self.spare.directory / "elsewhere"), [self.node.url])
        self.addCleanup(restored.shut_down)
        self.assertEqual(
            restored.command("gateway", "restore", backup, "--passphrase-file", key)[0]["restored"], ["fan"]
        )
        again = restored.add_account("lamp", "--allow", "bob")
        self.assertEqual(again.permalink, lamp.permalink)
        restored.start()
        _, inbox = call(restored.url("/v1/inbox?wait=30"), again)
        self.assertEqual([each["text"] for each in inbox["messages"]], ["waiting"])

    def test_run_refuses_invalid_options(self) -> None:
        for words, expected in (
            (("--mqtt", "65536"), "up to 65535"),
            (("--http", "localhost"), "ADDRESS:PORT"),
            (("--mqtts", 0), "--certificate FILE"),
            (("--mqtt", 0, "--certificate", "unused.pem"), "no listener uses the certificate"),
            (("--mqtt", 0, "--log-level", "loud"), "--log-level"),
        ):
            with self.subTest(words):
                self.assertIn(expected, self.refusal("run", *words, "--node", self.node.url))
        self.assertIn("other://x", self.refusal("run", "--mqtt", 0, "--node", self.node.url + ",other://x"))


class NodeWithGateway(Node):
    def command(self) -> list[str]:
        return [*super().command(), "--gateway", "--gateway-mqtt", "0", "--gateway-http", "0"]


class Development(unittest.TestCase):
    def test_dev_runs_a_gateway_beside_its_node(self) -> None:
        node = self.enterContext(NodeWithGateway(echo=True))
        mqtt, http = node.ready["gateway"]
        self.assertRegex(mqtt, r"^mqtt://127\.0\.0\.1:\d+$")
        (added,) = lines(node.signet("gateway", "add", "lamp", "--allow", "echo", "--node", node.url, "--json"))
        status, result = call(f"{http}/v1/messages/echo?wait=30", Account(**added), "hello")
        self.assertEqual((status, result["reply"]["text"]), (200, "hello"))
        self.assertEqual(node.stop(), 0)


if __name__ == "__main__":
    unittest.main()
