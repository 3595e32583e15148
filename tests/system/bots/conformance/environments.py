"""The places where the conformance suite runs. Each offers the same operations."""
import contextlib
import http.server
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import tempfile
import threading
import time
import types
import unittest.mock
import urllib.parse

import conformer
import saga
import signet_bot
import signet_testing
from tests.system.client.signet_client.client import Timeout
from tests.system.client.signet_client.files import FILE, File
from tests.system.support.admin import AdminError
from tests.system.support.node import Node, make_certificate
from tests.system.support.visitors import ROLES, Client, codes, envelope

HERE = pathlib.Path(__file__).resolve().parent
BUILD = pathlib.Path(os.environ.get("SIGNET_BUILD", "."), "tests/system/bots/conformance")


class Service:
    """/gate is away until it is opened, /large answers too much, /NNN gives that status and names /ok, and /loop redirects to itself.
    /meet answers only when ten requests for it are open."""

    def __init__(self):
        self.is_open, self.seen, self.meeting = False, [], threading.Barrier(10, timeout=60)

    def answer(self, method, url, key, body):
        path = urllib.parse.urlsplit(url).path[1:]
        self.seen.append((method, path, key))
        if path == "meet":
            self.meeting.wait()
        status = (
            503
            if path == "gate" and not self.is_open
            else 307
            if path == "loop"
            else int(path)
            if path.isdigit()
            else 200
        )
        return (
            status,
            "x" * 70_000 if path == "large" else "" if method == "HEAD" else method + body,
            {"Location": "/loop" if path == "loop" else "/ok"},
        )


class PythonWorld:
    def __init__(self):
        self.service = Service()
        self.releases = {name: conformer.make(name) for name in "12"}
        self.reset("conformer", 0)

    def reset(self, bot, seed):
        bots = [saga.bot] if bot == "shop" else [self.releases["1"], conformer.make("p")]
        self.name, self.world = bot, signet_testing.World(*bots, seed=seed)
        self.world.config["service"] = "https://service.invalid/"
        self.world.services = dict.fromkeys(("pay", "charge", "ship"), self.serve)
        self.drop, self.cancel_letter, self.wait = self.world.drop, self.world.cancel_letter, self.world.advance
        self.configure = self.world.config.__setitem__

    def retry(self, letter, force=False):
        self.world.retry(letter, force=force)

    def move(self, force=False):
        self.world.moves(force=force)

    def replay(self, _=None):
        self.world.check_replay()

    def serve(self, asked):
        status, body, headers = self.service.answer(asked["method"], asked["url"], asked["key"], asked.get("text", ""))
        return signet_bot.Response(status, body.encode(), headers)

    def person(self, name):
        self.connect(name, True)
        return self.world.user(name).id

    def partner(self):
        return self.world._permalinks["partner"]

    def send(self, name, text, kind):
        self.world.user(name).sends(text.encode(), kind)

    def send_file(self, name, content):
        self.world.user(name).sends_file("scan", content.encode())

    def take_file(self, name):
        return self.world.user(name).got_file()[1].decode()

    def take(self, name):
        return [text for text, _ in self.take_replies(name)]

    def take_replies(self, name):
        return [(each.get("text", ""), each.get("reply_to", "")) for each in self.world.user(name)._command("take")]

    def query(self, name, actor, text):
        return self.outcome_of(self.world.query, name, actor, text)

    def query_as(self, who, name, text):
        return self.outcome_of(self.world.user(who).query, name, None, text)

    @staticmethod
    def outcome_of(query, *arguments):
        try:
            return query(*arguments)
        except signet_bot.CallFailed as why:
            return f"refused: {why}"
        except AssertionError as why:
            return f"error: {why}"

    def cancel(self, actor):
        self.world.cancel(actor)

    def letters(self):
        return [(each["letter"], each["actor"], each["error"]) for each in self.world.dead_letters()]

    def connect(self, name, is_online):
        self.world.user(name).connects() if is_online else self.world.user(name).disconnects()

    def erase(self, name):
        self.world.erases(self.world.user(name))

    def deploy(self, release):
        self.world.deploys(self.releases[release])

    def close(self):
        pass


class CppWorld:
    command = [BUILD / "world_driver"]

    def __init__(self):
        self.service, self.driver = Service(), None
        self.reset("conformer", 0)

    def reset(self, bot, seed):
        self.close()
        self.driver = subprocess.Popen(
            [*self.command, bot, str(seed)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        self.configure("service", "https://service.invalid/")

    def __getattr__(self, verb):
        def command(*words):
            said = [verb, *words]
            while True:
                print(json.dumps(said), file=self.driver.stdin, flush=True)
                answer = json.loads(self.driver.stdout.readline())
                if "request" not in answer:
                    assert "failure" not in answer, answer["failure"]
                    return answer["answer"]
                said = self.service.answer(*answer["request"])

        return command

    def person(self, name):
        self.connect(name, True)
        return self.__getattr__("person")(name)

    def close(self):
        if self.driver:
            self.driver.communicate()


class RealNode:
    """One node for all cases. Each begins with release 1, without dead letters, and with new people."""

    def __init__(self, program, shop, enter):
        self.name, self.shop = "conformer", shop
        self.node = enter(self.start_node(enter))
        self.releases, self.identities, self.people = {}, {}, {}
        for release in "p21":
            deployed = self.order("bot", "deploy", self.copy_release(program, release))
            self.releases[release], self.identities[release] = deployed["release"], deployed["identity"]
        self.release = "1"
        self.order(
            "bot",
            "config",
            "conformer",
            f"service=https://{self.host}/",
            "--allow-host",
            self.host,
            "--allow-address",
            "127.0.0.1",
        )

    def copy_release(self, program, release):
        copy = self.node.directory / f"release{release}"
        copy.write_bytes(program.read_bytes().replace(b"conformer release 1", b"conformer release " + release.encode()))
        copy.chmod(0o755)
        return copy

    def start_node(self, enter):
        environment = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                sent = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
                status, body, headers = environment.service.answer(
                    self.command, self.path, self.headers["Idempotency-Key"], sent
                )
                self.send_response(status)
                for name, text in {**headers, "Content-Length": len(body.encode())}.items():
                    self.send_header(name, text)
                self.end_headers()
                self.wfile.write(b"" if self.command == "HEAD" else body.encode())

            do_POST = do_PUT = do_HEAD = do_OPTIONS = do_GET

            def log_message(self, *_):
                pass

        files = make_certificate(pathlib.Path(enter(tempfile.TemporaryDirectory())))
        server = enter(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        server.socket.listen(64)  # for parallel requests
        server.handle_error = lambda *_: None  # the node hangs up on an answer that is too long
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(files["certificate"], files["key"])
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.host, self.stop_service = f"127.0.0.1:{server.server_port}", server.shutdown
        enter(unittest.mock.patch.dict(os.environ, SSL_CERT_FILE=files["certificate"]))
        return Node()

    def begin(self):
        self.service = Service()
        self.name, self.bot = "conformer", bytes.fromhex(self.identities["1"])
        self.deploy("1")
        return self

    def reset(self, bot, _):
        """Only for the shop; a node has no seed."""
        self.disconnect_people()
        if bot not in self.identities:
            self.identities[bot] = self.order("bot", "deploy", self.shop)["identity"]
        self.name, self.bot = bot, bytes.fromhex(self.identities[bot])

    def crash(self):
        self.node.kill()
        self.node.start()
        for name, who in self.people.items():
            who.client.close()
            self.connect(name, True)

    def order(self, *words):
        return json.loads(self.node.signet(*words, "--data", self.node.data, "--json").stdout.splitlines()[-1])

    def admin(self, action, **fields):
        return self.node.admin("/bots", action, bot=self.name, **fields)

    def person(self, name):
        self.people[name] = types.SimpleNamespace(identity=envelope.Identity(), lane=None, is_erased=False, position=0)
        self.connect(name, True)
        return self.people[name].identity.permalink.hex()

    def connect(self, name, is_online):
        who = self.people[name]
        if not is_online:
            return who.client.disconnect()
        who.client = Client(self.node.address, who.identity)
        who.client.login()
        who.client.subscribe([*ROLES, FILE])
        who.lane = who.lane or who.client.lane(self.bot)

    def partner(self):
        return self.identities["p"]

    def send(self, name, text, kind, **fields):
        who = self.people[name]
        assert codes(
            who.client.send(envelope.Batch(who.client.key, [who.lane.next(text.encode(), kind=kind, **fields)]))
        ) == ["accepted"]

    def send_file(self, name, content):
        who = self.people[name]
        file = File(who.identity.permalink, content.encode()).upload(who.client)
        self.send(name, file.card(), "signet.file", cargo={"file": bytes.fromhex(file.id)})

    def take_file(self, name):
        """Of one chunk, which is the third block."""
        client = self.people[name].client
        card = json.loads(client.messages(1)[0]["content"])
        file = envelope.H("file", bytes.fromhex(card["owner"] + card["root"]) + int(card["size"]).to_bytes(8, "big"))
        return client.ask_desk(FILE, get=file.hex(), first=2, count=1)["bytes"].decode()

    def take(self, name):
        return [text for text, _ in self.take_replies(name)]

    def take_replies(self, name):
        """After a crash, the node delivers again what it had not recorded as received."""
        who = self.people[name]
        with contextlib.suppress(Timeout):
            who.client.pump(lambda: who.client.deliveries, 0.2)
        new = [each for each in who.client.messages() if each["position"] > who.position]
        who.position = new[-1]["position"] if new else who.position
        return [(each["content"].decode(), (each["reply_to"] or b"").hex()) for each in new]

    def query(self, name, actor, text):
        try:
            answer = self.admin("query", actor=actor, name=name, text=text)
        except AdminError as why:
            return f"error: {why}"
        if "refusal" in answer:
            return "refused: " + answer["refusal"]
        return "error: " + answer["failure"] if "failure" in answer else answer["text"]

    def cancel(self, actor):
        self.order("bot", "cancel", self.name, *self.options_for(actor))

    def letters(self):
        return [(each["letter"], each["actor"], each["error"]) for each in self.admin("dead-letters")]

    def retry(self, letter, force=False):
        try:
            self.admin("retry", letter=letter, force=force)
        except AdminError as why:
            assert "cannot be retried: " in str(why) and "has moved on" not in str(why), why

    def drop(self, letter):
        self.admin("drop", letter=letter)

    def cancel_letter(self, letter):
        self.admin("cancel", letter=letter)

    def erase(self, name):
        self.people[name].is_erased = True
        self.node.admin("/retention", "erase", who=self.people[name].identity.permalink.hex())  # it does not wait

    def deploy(self, release):
        if self.release != release:
            self.admin("release", index=self.releases[release])
        self.release = release

    def move(self, force=False):
        page = {"after": ""}
        while "after" in page:
            page = self.admin("move", force=force, after=page["after"])
            assert not page["refused"], page["refused"][0]["reason"]

    def configure(self, name, text):
        self.admin("configure", set={name: text})

    def wait(self, ms):
        time.sleep(ms / 1000)

    def replay(self, only=None):
        """Each replay starts processes, so a case may name the `only` actor that matters. Test environments replay everything."""
        people = ["user/" + each.identity.permalink.hex() for each in self.people.values() if not each.is_erased]
        for actor in [only] if only else people + self.actors:
            words = ("replay", "--bot", self.name, *self.options_for(actor), "--data", self.node.data)
            done = self.node.signet(*words, check=False)
            has_passed = done.returncode == 0 or (not only and "no turn to replay" in done.stderr)
            assert has_passed and "differs" not in done.stdout, done.stdout + done.stderr
            assert "answer of signet:s" not in done.stdout, "steps and signals have their own labels:\n" + done.stdout

    @staticmethod
    def options_for(actor):
        kind, _, key = actor.partition("/")
        return ("--user", key) if kind == "user" else ("--actor", actor)

    def disconnect_people(self):
        for each in self.people.values():
            each.client.close()
        self.people = {}

    def close(self):
        self.disconnect_people()
        if self.letters():
            self.order("bot", "drop", self.name, "--all")


class PythonNode(RealNode):
    def copy_release(self, program, release):
        directory = self.node.directory / f"release{release}"
        directory.mkdir()
        source = program.read_text().replace("conformer release 1", "conformer release " + release)
        (directory / "bot.py").write_text(source)
        shutil.copy(HERE / "conformer_workflow.py", directory)
        return directory
