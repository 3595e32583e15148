"""c.http and secrets, against servers of this test on loopback."""
import http.server
import os
import pathlib
import socket
import ssl
import tempfile
import threading
import unittest
import unittest.mock

from tests.system.bots.juggling import PROGRAMS, Juggling
from tests.system.support.cluster import wait_for
from tests.system.support.forensics import count_marks
from tests.system.support.node import Node, make_certificate

SECRET = "correct-horse-battery"
CRAWLER = """
import signet_bot
bot = signet_bot.Bot("crawler")

@bot.on("text")
def text(c):
    if c.text.endswith("/quick"):
        return c.reply(c.http("quick", c.text).body)
    for number in range(70):
        c.tell("job", number, c.text)

@bot.actor_kind("job").on("text")
def job(c):
    c.http("slow", c.text, timeout_ms=100_000)

bot.run()
"""
COURIER = """
import signet_bot
bot = signet_bot.Bot("courier")

def post_twice(c):
    for name in "first", "second":
        c.http(name, c.text, method="POST", headers={"Step": name}, timeout_ms=100_000)

@bot.on("text")
def text(c):
    if c.state:
        return post_twice(c)
    c.state = "told"
    c.tell("job", "personal", c.text)
    c.tell("job", "impersonal", c.text, personal=False)

bot.actor_kind("job").on("text")(post_twice)

bot.run()
"""
CALLER = """
import socket, signet_bot
bot = signet_bot.Bot("caller", network=True)

@bot.on("text")
def text(c):
    c.tell("job", "personal", c.text)

@bot.actor_kind("job").on("text")
def job(c):
    c.effect("call", lambda key: socket.create_connection(("127.0.0.1", int(c.text))).recv(1).decode())
    c.state = c.text

bot.run()
"""
LISTER = """
import socket, signet_bot
bot = signet_bot.Bot("lister", network=True)

@bot.on("text")
def text(c):
    c.tell("list", "all", c.text)

@bot.actor_kind("list").on("text")
async def add_or_list(c):
    verb, _, argument = c.text.partition(" ")
    if verb == "add":
        c.table("names").put(argument, argument, about=c.user)
        return c.reply("added")
    names = " ".join(name for _, name in c.table("names").all())
    if verb == "resume":
        await c.sleep(1)
    if verb == "effect":
        c.effect("call", lambda key: socket.create_connection(("127.0.0.1", int(argument))).recv(1).decode())
    else:
        for name in "first", "second":
            c.http(name, argument, method="POST", headers={"Names": names}, timeout_ms=100_000)
    c.reply(names)

bot.run()
"""


class Service(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.asked.append(self.headers)
        if self.server.silent:
            return self.rfile.read()
        if self.path == "/held":
            self.server.released.wait()
        what, _, to = self.path[1:].partition("?")
        body = {"large": bytes(70_000), "quote": self.headers.get("Authorization", "nobody").encode()}.get(
            what, self.command.encode() + body
        )
        self.send_response(self.server.status or (int(what) if what.isdigit() else 200))
        self.send_header("Location", to or self.path)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET

    def log_message(self, *_):
        pass


class Serving(Juggling):
    def certify(self):
        return make_certificate(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())))

    def serve(self, files):
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Service))
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(files["certificate"], files["key"])
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        server.asked, server.status, server.silent, server.host = [], None, False, f"127.0.0.1:{server.server_port}"
        server.released = threading.Event()
        self.addCleanup(server.released.set)
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        self.addCleanup(server.shutdown)
        return server


class Erasure(Serving):
    def start_with(self, name: str, source: str, *flags: str) -> None:
        self.node = self.enterContext(Node())
        self.signet = self.node.signet
        program = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / f"{name}.py"
        program.write_text(source)
        self.bots = {name: bytes.fromhex(self.order("bot", "deploy", program, *flags)[-1]["identity"])}

    def erase_at_once(self, who: str, bot: str) -> None:
        """An erasure does not wait for the running turns of a paused bot."""
        self.order("bot", "pause", bot)
        self.order("member", "erase", who)
        self.order("bot", "resume", bot)

    def test_a_handler_that_is_executing_during_an_erasure_commits_nothing(self) -> None:
        service = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        service.settimeout(60)
        self.start_with("caller", CALLER, "--allow-network")
        says = self.person("caller")
        says(str(service.getsockname()[1]), answers=0)
        with service.accept()[0]:
            self.erase_at_once(says.who, "caller")
        wait_for("the dead letter", lambda: len(self.node.dead_letters("caller")) == 1)
        self.node.stop()
        self.node.verify()

    def test_a_handler_that_is_executing_during_an_erasure_sends_no_row_about_that_person(self) -> None:
        service = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        service.settimeout(60)
        self.start_with("lister", LISTER, "--allow-network")
        erased, stays = self.person("lister"), self.person("lister")
        self.assertEqual(erased("add erased") + stays("add stays"), ["added"] * 2)
        stays(f"effect {service.getsockname()[1]}", answers=0)
        with service.accept()[0]:
            service.close()  # a repeated effect would fail
            self.order("member", "erase", erased.who)
        self.assertEqual(stays(answers=1), ["stays"])

    def start_with_service(self, name: str, source: str, *flags: str) -> None:
        files = self.certify()
        self.service = self.serve(files)
        self.enterContext(unittest.mock.patch.dict(os.environ, SSL_CERT_FILE=files["certificate"]))
        self.start_with(name, source, *flags)
        self.order("bot", "config", name, "--allow-host", self.service.host, "--allow-address", "127.0.0.1")

    def test_a_turn_that_waits_for_a_response_continues_without_the_rows_of_an_erased_person(self) -> None:
        self.start_with_service("lister", LISTER, "--allow-network")
        stays = self.person("lister")
        stays("add stays")
        for verb in "request", "resume":  # the second has the rows in its journal
            with self.subTest(verb):
                self.service.asked.clear()
                self.service.released.clear()
                erased = self.person("lister")
                erased("add erased")
                stays(f"{verb} https://{self.service.host}/held", answers=0)
                wait_for("the first request", lambda: self.service.asked)
                self.order("member", "erase", erased.who)
                self.service.released.set()
                self.assertEqual(stays(answers=1), ["stays"])
                self.assertEqual([each["Names"] for each in self.service.asked], ["erased stays", "stays"])

    def test_erasure_ends_the_turns_that_wait_for_a_response(self) -> None:
        self.start_with_service("courier", COURIER)
        says = self.person("courier")
        says(*[f"https://{self.service.host}/held"] * 2, answers=0)
        wait_for("the first requests", lambda: len(self.service.asked) == 3)
        self.erase_at_once(says.who, "courier")
        self.service.released.set()
        wait_for("the dead letters", lambda: len(self.node.dead_letters("courier")) == 2)
        wait_for("the impersonal request", lambda: len(self.service.asked) >= 4)
        self.node.stop()
        self.node.verify()
        self.assertEqual([each["Step"] for each in self.service.asked], ["first"] * 3 + ["second"])


class Requests(Serving):
    def setUp(self):
        files = self.certify()
        self.service, self.other = self.serve(files), self.serve(files)
        self.ask = f"http https://{self.service.host}/"
        self.enterContext(unittest.mock.patch.dict(os.environ, SSL_CERT_FILE=files["certificate"]))
        self.start_with_both()
        for bot in PROGRAMS:
            self.assertIn(
                "changed;",
                self.shown(
                    "bot",
                    "config",
                    bot,
                    "--secret",
                    "token=-",
                    "--allow-host",
                    self.service.host,
                    "--allow-address",
                    "127.0.0.1",
                    input=f"\ufeff{SECRET}\r\n",
                ),
            )

    def error_of(self, text):
        self.assertEqual(self.person()(text), ["sorry"])
        return self.node.dead_letters("juggler")[-1]["error"]

    def test_a_secret_reaches_the_service_and_nothing_else(self):
        for bot in PROGRAMS:
            says = self.person(bot)
            self.assertEqual(
                says(
                    self.ask + "404",
                    self.ask + "307?/ ä",
                    self.ask + "303?/ x",
                    f"call a {self.ask}quote",
                    "fail with:",
                    answers=5,
                ),
                ["404 GET", "200 POSTä", "200 GET", "200 (secret)", "sorry"],
            )
            self.assertIn("6 turns, 0 differ", self.shown("replay", "--bot", bot, "--user", says.who))
            said = "".join(self.shown("bot", what, bot) for what in ("config", "tail", "stats", "dead-letters"))
            self.assertIn("token=(secret)", said)
            self.assertNotIn(SECRET, said + self.shown("capture", "--bot", bot, "--user", says.who) + self.node.words())
        self.assertEqual([each["Authorization"] for each in self.service.asked], [SECRET] * 12)
        self.assertEqual(count_marks(self.node.data, SECRET.encode()), 0)
        self.assertNotIn(SECRET, self.shown("bot", "config", "juggler", "--secret", "token=" + SECRET))

    def test_a_secret_stays_hidden_when_it_is_replaced(self):
        self.assertIn(
            "changed;", self.shown("bot", "config", "juggler", "--secret", "token=-", input=SECRET + "-staple")
        )
        self.assertEqual(
            self.person()(f"{self.ask} {SECRET}", self.ask + "quote", answers=2), ["200 POST(secret)", "200 (secret)"]
        )

    def test_the_lines_of_a_secret_change_no_answer(self):
        self.assertIn(
            "changed;",
            self.shown("bot", "config", "juggler", "--secret", "file=-", input='{\n  "type": "service_account"\n}'),
        )
        self.assertEqual(
            self.person()(self.ask + ' {"type": "service_account"}'), ['200 POST{"type": "service_account"}']
        )

    def test_requests_stay_within_what_is_granted(self):
        elsewhere = f"https://{self.other.host}/quote"
        for text, why in (
            (f"http {elsewhere}", "--allow-host " + self.other.host),
            (f"{self.ask}302?{elsewhere}", "is not granted"),
            (f"http http://{self.service.host}/", "https://HOST/PATH"),
            (self.ask + "302", "redirects more than 5"),
            (self.ask + "large", "more than 65536 bytes"),
        ):
            self.assertIn(why, self.error_of(text))
        self.assertEqual(self.other.asked, [])
        self.order("bot", "config", "juggler", "--allow-host", self.other.host)
        self.assertEqual(self.person()(f"{self.ask}302?{elsewhere}"), ["200 nobody"])
        self.order("bot", "config", "juggler", "--unset", "127.0.0.1")
        self.assertIn("--allow-address 127.0.0.1", self.error_of(self.ask))
        self.order("bot", "config", "juggler", "token=a\r\nOther: b")
        self.assertIn("not one line", self.error_of(self.ask))

    def test_a_slow_service_delays_no_request_to_another_host(self):
        slow = self.enterContext(socket.create_server(("127.0.0.1", 0), backlog=128))
        slow.settimeout(60)
        slow_host = f"127.0.0.1:{slow.getsockname()[1]}"
        (self.node.directory / "crawler.py").write_text(CRAWLER)
        self.bots["crawler"] = bytes.fromhex(self.order("bot", "deploy", "crawler.py")[-1]["identity"])
        for host in (slow_host, self.service.host):
            self.order("bot", "config", "crawler", "--allow-host", host, "--allow-address", "127.0.0.1")
        self.person("crawler")(f"https://{slow_host}/", answers=0)
        for _ in range(64):
            self.enterContext(slow.accept()[0])
        self.assertEqual(self.person("crawler")(f"https://{self.service.host}/quick"), ["GET"])

    def test_a_service_that_is_away_is_one_outage(self):
        def fails_with(why):
            wait_for(
                why, lambda: why in str(self.node.bot_stats("juggler")) and why in self.shown("bot", "stats", "juggler")
            )

        self.service.silent, self.service.status = True, 503
        people = [self.person() for _ in range(5)]
        for says in people:
            says(self.ask, answers=0)
        fails_with("Timeout")
        self.service.silent = False
        wait_for("more attempts than a bug gets", lambda: len(self.service.asked) > 15)
        wait_for("one notice", lambda: "a failing step or request in 5 of" in self.shown("status"))
        self.service.status = None
        self.assertEqual([says() for says in people], [["200 GET"]] * 5)
        self.assertEqual(len({each["Idempotency-Key"] for each in self.service.asked}), 5)
        self.assertEqual(self.node.words().count("bot_outage"), 1)
        unknown = self.serve(self.certify())
        self.order("bot", "config", "juggler", "--allow-host", unknown.host)
        people[0](f"http https://{unknown.host}/", answers=0)
        fails_with("certificate")
        self.assertEqual(unknown.asked, [])


if __name__ == "__main__":
    unittest.main()
