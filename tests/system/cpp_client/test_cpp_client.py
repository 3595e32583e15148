"""Signet::client against real nodes: two programs that are built with the installed library, and the build's driver."""
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest
import unittest.mock

from tests.system.support.altering_relay import AlteringRelay
from tests.system.support.cluster import Cluster, wait_for
from tests.system.support.cpp_driver import Driver
from tests.system.support.node import SOURCE, Node, make_certificate
from tests.system.support.processes import suspend
from tests.system.support.scale import scaled

WORK = tempfile.TemporaryDirectory(prefix="signet-client-")
PREFIX, PROJECT, BUILD = (pathlib.Path(WORK.name, name) for name in ("prefix", "project", "build"))
DRIVER = pathlib.Path(os.environ["SIGNET_BUILD"], "tests/system/cpp_client_driver")


def run(*command: object, **more) -> str:
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, **more)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def setUpModule() -> None:
    unittest.addModuleCleanup(WORK.cleanup)
    run("cmake", "--install", os.environ["SIGNET_BUILD"], "--component", "sdk", "--prefix", PREFIX)
    shutil.copytree(pathlib.Path(__file__).parent / "programs", PROJECT)
    shutil.copytree(SOURCE / "clients/cpp/examples", PROJECT / "examples")
    stripped = "-DCMAKE_EXE_LINKER_FLAGS=-s"  # the linker would spend most of its time on debug information
    run("cmake", "-S", PROJECT, "-B", BUILD, "-G", "Ninja", f"-DCMAKE_PREFIX_PATH={PREFIX}", stripped)
    run("cmake", "--build", BUILD, "--parallel", "2")


def first_words(lines: list[list[str]]) -> list[str]:
    return [line[0] for line in lines]


class ClientTest(unittest.TestCase):
    def start(self, place: Node | Cluster, name: str, *urls: str, privacy: str = "required") -> Driver:
        driver = Driver(DRIVER, place.environment(), name, privacy, list(urls) or [place.url])
        self.addCleanup(driver.kill)
        self.assertIsNotNone(driver.id, driver.greeting)
        return driver

    def send(self, author: Driver, reader: Driver, *bodies: str) -> list[str]:
        """Returns the links of the messages, which must be accepted."""
        receipts = author.ask("send", reader.id, *bodies)
        self.assertEqual(first_words(receipts), ["accepted"] * len(bodies), receipts)
        return [receipt[1] for receipt in receipts]


class Package(unittest.TestCase):
    def test_the_guide_shows_the_example(self) -> None:
        self.assertIn((PROJECT / "examples/hello.cpp").read_text(), (SOURCE / "docs/clients/cpp-client.md").read_text())

    def test_only_the_client_needs_openssl(self) -> None:
        project = pathlib.Path(tempfile.mkdtemp(dir=WORK.name))

        def configure(components: str) -> None:
            (project / "CMakeLists.txt").write_text(
                f"cmake_minimum_required(VERSION 4.4)\nproject(Some CXX)\nfind_package(Signet REQUIRED {components})\n"
            )
            missing = [f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in ("OpenSSL", "Unistring")]
            run("cmake", "-S", project, "-B", project / "build", f"-DCMAKE_PREFIX_PATH={PREFIX}", *missing)

        configure("")
        with self.assertRaisesRegex(AssertionError, "libssl-dev"):
            configure("COMPONENTS client")


class OneNode(ClientTest):
    @classmethod
    def setUpClass(cls) -> None:
        cls.node = cls.enterClassContext(Node())

    def setUp(self) -> None:
        """Each test has its own home, and so its own identities."""
        # On a disk, most of the time would be spent syncing the files of new identities.
        memory = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None
        shutil.rmtree(self.node.home, ignore_errors=True)
        self.node.home.symlink_to(self.enterContext(tempfile.TemporaryDirectory(dir=memory)))
        self.addCleanup(self.node.home.unlink)

    def test_the_example_sends_and_receives_a_private_message_and_a_file(self) -> None:
        content = os.urandom(300_000)
        (self.node.directory / "photo.jpg").write_bytes(content)
        printed = run(
            BUILD / "examples/hello", self.node.url, "photo.jpg", env=self.node.environment(), cwd=self.node.directory
        )
        self.assertEqual(printed, 'hello (private)\nsaved "downloads/photo.jpg"\n')
        self.assertEqual((self.node.directory / "downloads/photo.jpg").read_bytes(), content)
        stored = b"".join(file.read_bytes() for file in self.node.data.rglob("*") if file.is_file())
        self.assertGreater(len(stored), len(content))
        self.assertFalse(content[:32] in stored or b"photo.jpg" in stored)

    def test_a_query_returns_its_reply_or_throws(self) -> None:
        self.node.signet("bot", "deploy", SOURCE / "tests/system/bots/inquirer.py", "--data", self.node.data)
        alice = self.start(self.node, "alice")
        self.assertEqual(alice.ask("query", "inquirer", "asker"), [[alice.id]])
        self.assertEqual(alice.ask("query", "inquirer", "echo", "hello", "cell/x"), [["cell/x", "hello"]])
        self.assertEqual(alice.ask("query", "inquirer", "refuse", "No."), [["error", "query_refused", "No."]])
        for name, code in ("crash", "query_failed"), ("absent", "not_found"):
            self.assertEqual(alice.ask("query", "inquirer", name)[0][:2], ["error", code])
        for name, code in ("only", "not_found"), ("named", "not_authorized"):
            self.assertEqual(alice.ask("query", "inquirer", name, "x", "cell/x")[0][:2], ["error", code])
        self.assertEqual(alice.ask("query", "inquirer", "echo", "x", "user/" + "0" * 64)[0][1], "configuration")

    def test_the_library_and_the_command_line_read_each_other(self) -> None:
        self.node.signet("id", "new", "carol")
        self.node.signet("id", "publish", "carol", "--node", self.node.url)
        bob = self.start(self.node, "bob", self.node.ws)
        file = self.node.directory / "notes.txt"
        file.write_text("some notes")
        self.node.signet("send", "--as", "carol", "--to", bob.id, "--file", file, "look", "--node", self.node.url)
        self.assertEqual(bob.ask("receive", 1)[0][:2], ["look", "private"])
        [[saved]] = bob.ask("download", 0, self.node.directory / "bob")
        self.assertEqual(pathlib.Path(saved).read_text(), "some notes")
        self.assertEqual(first_words(bob.ask("attach", "carol", file)), ["accepted"])
        read = self.node.signet(
            "inbox",
            "--as",
            "carol",
            "--limit",
            1,
            "--wait",
            60,
            "--save",
            self.node.directory / "carol",
            "--json",
            "--node",
            self.node.url,
        )
        message = json.loads(read.stdout)
        self.assertEqual((message["author"], message["private"], message["file"]["text"]), (bob.id, True, "caption"))
        self.assertEqual(pathlib.Path(message["file"]["saved"]).read_text(), "some notes")

    def test_only_unacknowledged_messages_come_again_after_sigkill(self) -> None:
        alice, bob = self.start(self.node, "alice"), self.start(self.node, "bob")
        links = self.send(alice, bob, "a", "b", "c")
        self.assertEqual(bob.ask("receive", 3), [[body, "private", link, alice.id] for body, link in zip("abc", links)])
        self.assertEqual(bob.ask("acknowledge", 0), [])
        bob.kill()
        bob = self.start(self.node, "bob")
        self.assertEqual(first_words(bob.ask("receive", 2)), ["b", "c"])
        self.assertEqual(bob.ask("acknowledge", 1), [])
        bob.kill()
        # Without the read history, only the node's cursor keeps them from coming again.
        shutil.rmtree(self.node.home / "identities/bob/read")
        self.send(alice, bob, "d")
        self.assertEqual(first_words(self.start(self.node, "bob").ask("receive", 1)), ["d"])

    def test_sending_does_not_discard_deliveries_on_the_same_connection(self) -> None:
        alice = self.start(self.node, "alice")
        self.send(alice, alice, "first")
        self.assertEqual(first_words(alice.ask("receive", 1)), ["first"])
        bodies = [str(number) for number in range(40)]  # more than the 32 deliveries that a node sends ahead
        for body in bodies:
            self.send(alice, alice, body)
        self.assertEqual(first_words(alice.ask("receive", len(bodies))), bodies)

    def test_the_outbox_survives_sigkill_during_a_send(self) -> None:
        alice, bob = self.start(self.node, "alice", privacy="off"), self.start(self.node, "bob")
        suspend(self.node.process)
        alice.tell("send", bob.id, "a", "b")
        wait_for("the messages are stored", lambda: list(self.node.home.glob(f"identities/alice/lanes/*{bob.id}")))
        alice.kill()
        self.node.kill()
        self.node.start()
        alice = self.start(self.node, "alice", privacy="off")
        self.assertEqual(first_words(alice.ask("flush")), ["accepted", "accepted"])
        self.assertEqual(alice.ask("flush"), [])
        self.send(alice, bob, "c")
        self.assertEqual(first_words(bob.ask("receive", 3)), ["a", "b", "c"])

    def test_a_gap_that_cannot_be_filled_returns_the_messages_and_names_the_remedy(self) -> None:
        alice, bob = self.start(self.node, "alice", privacy="off"), self.start(self.node, "bob")
        self.send(alice, bob, "a")
        self.node.kill()
        older = shutil.copytree(self.node.data, self.node.directory / "older", ignore=shutil.ignore_patterns("*.sock"))
        self.node.start()
        self.send(alice, bob, *map(str, range(300)))  # more than the 256 that a client keeps
        self.node.kill()
        shutil.rmtree(self.node.data)
        older.rename(self.node.data)
        self.node.start()
        [receipt] = alice.ask("send", bob.id, "b")
        self.assertEqual(receipt[0], "refused")
        self.assertRegex(" ".join(receipt), "from number 2 on.*signet id rotate alice")
        self.assertEqual(alice.ask("flush"), [])
        alice.kill()
        self.node.signet("id", "rotate", "alice", "--node", self.node.url)
        self.send(self.start(self.node, "alice", privacy="off"), bob, "b")
        self.assertEqual(first_words(bob.ask("receive", 2)), ["a", "b"])

    def test_what_cannot_be_sent_is_reported_and_blocks_nothing(self) -> None:
        alice, bob = self.start(self.node, "alice"), self.start(self.node, "bob")
        careless, nobody = self.start(self.node, "careless", privacy="off"), "ab" * 32
        self.assertEqual(alice.ask("send", nobody, "a")[0][:2], ["error", "not_private"])
        self.assertEqual(alice.ask("send", careless.id, "a")[0][:2], ["error", "not_private"])
        self.assertEqual(alice.ask("send", bob.id, "a", "b" * 200_000)[0][:2], ["error", "too_large"])
        self.assertEqual(
            alice.ask("attach", bob.id, self.node.directory / "missing")[0][:2], ["error", "configuration"]
        )
        refused = careless.ask("send", nobody, "a", "b")
        self.assertEqual([(status, reason) for status, _, reason in refused], [("refused", "not_for_here")] * 2)
        self.assertEqual(alice.ask("flush") + careless.ask("flush"), [])
        self.send(alice, bob, "c")
        self.assertEqual(first_words(bob.ask("receive", 1)), ["c"])

    def test_an_erased_message_is_reported_as_gone(self) -> None:
        alice, bob = self.start(self.node, "alice"), self.start(self.node, "bob")
        self.send(alice, bob, "a")
        self.node.signet("erase", "--as", "bob", "--inbox", "--node", self.node.url)
        self.send(alice, bob, "b")
        self.assertEqual(first_words(bob.ask("receive", 2)), ["gone", "b"])

    def test_a_second_reader_takes_over_and_the_first_is_told(self) -> None:
        first, second = self.start(self.node, "bob"), self.start(self.node, "bob")
        self.send(first, first, "a")
        self.assertEqual(first_words(first.ask("receive", 1)), ["a"])
        self.assertEqual(first_words(second.ask("receive", 1)), ["a"])
        self.assertEqual(first.ask("receive", 1)[0][:2], ["error", "taken_over"])

    def test_a_node_of_another_cluster_is_skipped(self) -> None:
        alice = self.start(self.node, "alice")
        self.send(alice, alice, "a")
        with Node() as other:
            alice = self.start(self.node, "alice", other.url, self.node.url)
            self.assertEqual(first_words(alice.ask("receive", 1)), ["a"])
            self.assertNotIn(other.cluster.hex(), (self.node.home / "clusters.json").read_text())

    def test_an_altered_delivery_is_refused_and_read_from_the_next_node(self) -> None:
        relay = self.enterContext(AlteringRelay(self.node.address, b"pay-100", b"pay-900"))
        alice, bob = self.start(self.node, "alice", privacy="off"), self.start(
            self.node, "bob", relay.url, self.node.url
        )
        self.send(alice, bob, "pay-100")
        self.assertEqual(bob.ask("receive", 1)[0][:2], ["error", "bad_delivery"])
        self.assertEqual(first_words(bob.ask("receive", 1)), ["pay-100"])

    def test_many_identities_share_one_thread(self) -> None:
        count = scaled(small=100, full=1000)
        printed = run(BUILD / "many_identities", self.node.url, count, env=self.node.environment())
        self.assertEqual(printed, f"{count} identities, {5 * count} messages acknowledged, 1 thread\n")
        device = self.start(self.node, "device7")
        self.send(device, device, "next")
        self.assertEqual(first_words(device.ask("receive", 1)), ["next"])


class ConfiguredNode(ClientTest):
    def test_wait_finds_every_delivery_over_tls(self) -> None:
        node = Node()
        listen = make_certificate(node.directory)
        node.settings |= {"listen." + key: value for key, value in listen.items()}
        self.enterContext(node)
        self.enterContext(unittest.mock.patch.dict(os.environ, CA_FILE=listen["certificate"]))
        alice, bob = (self.start(node, name, f"mqtts://127.0.0.1:{node.ports['mqtts']}") for name in ("alice", "bob"))
        bodies = [str(number) * 30_000 for number in range(10)]  # each takes several TLS records
        bob.tell("wait", len(bodies))
        for body in bodies:
            self.send(alice, bob, body)
        self.assertEqual(first_words(bob.answer()), bodies)

    def test_each_queued_message_gets_its_own_final_receipt(self) -> None:
        node = self.enterContext(Node({"storage.upload_ttl_s": 5}))
        alice, bob = self.start(node, "alice"), self.start(node, "bob")
        node.signet("member", "quota", "--messages-per-day", 2, "--data", node.data)
        self.assertEqual(first_words(alice.ask("send", bob.id, "a", "b", "c")), ["accepted", "accepted", "queued"])
        # A full inbox holds messages back too, but allows an upload.
        node.signet("member", "quota", "--messages-per-day", "unlimited", "--inbox-bytes", 1, "--data", node.data)
        [[status, file_link, *_]] = alice.ask("attach", bob.id, __file__)
        self.assertEqual(status, "queued")
        self.assertEqual(first_words(alice.ask("send", bob.id, "d")), ["queued"])
        self.assertEqual(first_words(alice.ask("flush")), ["queued"] * 3)
        wait_for("the upload expires", lambda: not list(node.data.glob("files/*")), 60)
        node.signet("member", "quota", "--inbox-bytes", "unlimited", "--data", node.data)
        [last_link] = self.send(alice, bob, "e")
        third, file, fourth = alice.ask("flush")
        self.assertEqual(file, ["refused", file_link, "file_missing"])
        self.assertEqual(first_words([third, fourth]), ["accepted", "accepted"])
        received = bob.ask("receive", 5)
        self.assertEqual(first_words(received), list("abcde"))
        self.assertEqual([line[2] for line in received[2:]], [third[1], fourth[1], last_link])


class ThreeNodes(ClientTest):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster("abc"))
        self.nodes = [self.cluster.leader(), *self.cluster.followers()]
        self.urls = [node.url for node in self.nodes]
        self.alice, self.bob = (self.start(self.cluster, name, *self.urls) for name in ("alice", "bob"))

    def test_both_clients_fail_over_when_their_node_is_killed(self) -> None:
        self.send(self.alice, self.bob, "a")
        self.assertEqual(first_words(self.bob.ask("receive", 1)), ["a"])
        self.nodes[0].kill()
        self.send(self.alice, self.bob, "b")
        self.assertEqual(first_words(self.alice.ask("attach", self.bob.id, self.cluster.conf)), ["accepted"])
        self.assertEqual(first_words(self.bob.ask("receive", 2)), ["b", "caption"])
        [[saved]] = self.bob.ask("download", 2, self.cluster.directory / "bob")
        self.assertEqual(pathlib.Path(saved).read_text(), self.cluster.conf.read_text())
        self.assertEqual(self.bob.ask("acknowledge", 1), [])
        self.bob.kill()
        self.assertEqual(first_words(self.start(self.cluster, "bob", *self.urls).ask("receive", 1)), ["caption"])

    def test_a_private_message_is_queued_without_a_majority_and_survives_sigkill(self) -> None:
        for node in self.nodes[1:]:
            node.kill()
        [[status, link, *_]] = self.alice.ask("send", self.bob.id, "a")
        self.assertEqual(status, "queued")
        self.alice.kill()
        for node in self.nodes[1:]:
            node.start()
        self.cluster.leader()
        alice = self.start(self.cluster, "alice", *self.urls)
        self.assertEqual(alice.ask("flush"), [["accepted", link]])
        self.send(alice, self.bob, "b")
        self.assertEqual([line[:2] for line in self.bob.ask("receive", 2)], [["a", "private"], ["b", "private"]])


if __name__ == "__main__":
    unittest.main()
