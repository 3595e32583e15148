"""Files at one node: bad input, lives and limits, HTTP, backups. docs/clients/files.md."""
import http.client
import json
import os
import shutil
import subprocess
import unittest

from tests.system.client.signet_client.client import FILE
from tests.system.client.signet_client.files import File
from tests.system.files.filing import Filing, on_disk
from tests.system.support.cluster import wait_for
from tests.system.support.node import PROMPT_RETENTION, Node


class OneNode(Filing):
    def start(self, **storage):
        settings = {"storage." + key: value for key, value in storage.items()}
        self.node = self.enterContext(Node(settings, variables=PROMPT_RETENTION))
        self.signet = self.node.signet
        return self.person(), self.person()

    def test_blocks_that_are_wrong_repeated_early_or_never_come(self):
        alice, bob = self.start()
        file = self.file_of(alice)
        self.assertEqual(file.put(alice, 0)["error"], "not_found")
        self.assertEqual(file.begin(alice), {"file": file.id, "have": 0, "stored": False})
        self.assertEqual(
            [file.put(alice, *each)["have"] for each in ((2, 1), (0, 2), (0, 2), (1, 2), (4, 1))], [0, 2, 2, 3, 3]
        )
        for wrong, why in ((file.blocks[4], "wrong_hash"), (file.blocks[3][:-1], "malformed")):
            self.assertEqual(alice.ask_desk(FILE, wrong, put=file.id, first=3)["error"], why)
        self.assertEqual(
            (file.put(bob, 3)["error"], file.send(alice, bob.who), file.fetch(alice)),
            ("not_found", "fileMissing", "not_found"),
        )
        self.assertEqual(
            (file.upload(alice).fetch(bob), file.send(alice, bob.who), file.fetch(bob)),
            ("not_found", "accepted", "whole"),
        )
        for size in (49_999, 50_001, 500_000):
            with self.assertRaisesRegex(Exception, "wrong_hash|malformed"):
                File(alice.who, file.content, size).upload(alice)
        for request in (
            {},
            {"get": 7},
            {"get": file.id, "first": 6, "count": 1},
            {"begin": "00" * 32, "size": 1},
            {"begin": file.id, "size": -1},
        ):
            self.assertEqual(alice.ask_desk(FILE, **request)["error"], "malformed", request)
        self.assertIn("storage.file_bytes_max", alice.ask_desk(FILE, begin=file.id, size=2**40)["detail"])

    def test_two_people_with_the_same_file_learn_nothing_of_each_other(self):
        alice, bob = self.start()
        hers, his = self.sent_file(alice, alice), self.file_of(bob)
        self.assertEqual(
            (his.root, his.begin(bob)["have"], hers.fetch(bob), hers.send(bob, bob.who)),
            (hers.root, 0, "not_found", "fileMissing"),
        )

    def test_files_go_unnamed_by_erasure_and_by_retention(self):
        alice, bob = self.start(upload_ttl_s=5)
        hers, his, half = self.sent_file(alice, alice), self.sent_file(bob, alice), self.file_of(alice, 40_000)
        self.file_of(alice, 9).upload(alice)
        half.begin(alice), half.put(alice, 0, 3)
        wait_for("only the named", lambda: on_disk(self.node) == sorted([hers.id, his.id]))
        self.order("member", "erase", bob.who.hex())
        self.assertEqual(his.fetch(alice), "not_found")
        wait_for("only hers", lambda: on_disk(self.node) == [hers.id])
        self.order("retention", "set", "--read", "1s", "--unread", "1s", "--records", "1s", "--yes")
        wait_for("none", lambda: not on_disk(self.node))
        self.node.stop()
        self.assertEqual(self.node.verify(), "verify OK")

    def test_quotas_count_them(self):
        alice, bob = self.start()
        carol = self.person()
        bob.close()
        self.order("member", "quota", "--bytes-per-day", "80000", "--inbox-bytes", "40000")
        self.sent_file(alice, bob)
        self.assertEqual(self.file_of(alice, 40_000).begin(alice)["error"], "quota")
        self.assertEqual(self.file_of(carol, 9).upload(carol).send(carol, bob.who), "rateLimited")

    def http(self, path, method="GET", **headers):
        connection = http.client.HTTPConnection("127.0.0.1", self.node.ports["ws"], timeout=30)
        self.addCleanup(connection.close)
        connection.request(method, path, headers=headers)
        answer = connection.getresponse()
        return answer.status, answer.read(), answer.headers

    def test_a_ticket_opens_one_file_over_http_with_ranges(self):
        alice, bob = self.start()
        file = self.sent_file(alice, bob, 9_000_000)
        path = bob.ask_desk(FILE, ticket=file.id, type="text/html\r\nSet-Cookie: a")["path"]
        for asked, status, part in (
            ("", 200, slice(None)),
            ("bytes=0-0", 206, slice(1)),
            ("bytes=-5", 206, slice(-5, None)),
            ("bytes=9-1", 200, slice(None)),
            ("bytes=8388600-" + "9" * 30, 206, slice(8388600, None)),
            ("bytes=0-1,5-6", 200, slice(None)),
        ):
            self.assertTrue(self.http(path, Range=asked)[:2] == (status, file.content[part]), asked)
        headers = self.http(path, "HEAD")[2]
        self.assertEqual(
            [headers[each] for each in ("Content-Length", "Content-Type", "Set-Cookie")],
            ["9000000", "application/octet-stream", None],
        )
        self.assertIn("sandbox", headers["Content-Security-Policy"])
        self.assertEqual(
            [self.http(each, Range="bytes=9000000-")[0] for each in (path, path[:-4], "/files/", "/files/" + file.id)],
            [416, 403, 403, 403],
        )
        self.assertEqual(self.person().ask_desk(FILE, ticket=file.id)["error"], "not_found")
        self.order("member", "ban", bob.who.hex())
        self.assertEqual(self.http(path)[0], 404)

    def test_a_download_follows_the_rules_of_http(self) -> None:
        alice, bob = self.start()
        file = self.sent_file(alice, bob, 100)
        path = bob.ask_desk(FILE, ticket=file.id)["path"]
        tag, date, two = f'"{file.id}"', "Sun, 06 Nov 1994 08:49:37 GMT", {"Range": "bytes=0-1"}
        for method, asked, status in (
            ("HEAD", two, 200),
            ("HEAD", {"Range": "bytes=100-"}, 200),
            ("GET", {"Range": "Bytes=0-1, "}, 206),
            ("GET", {"Range": "bytes=-0"}, 416),
            ("GET", {"Range": "lines=0-1"}, 200),
            ("GET", {**two, "If-Range": tag}, 206),
            *(("GET", {**two, "If-Range": other}, 200) for other in ('"other"', "W/" + tag, date)),
            *(("GET", {**two, "If-None-Match": same}, 304) for same in ("*", tag, f'"a,b", W/{tag}')),
            ("HEAD", {"If-None-Match": tag}, 304),
            ("GET", {"If-None-Match": '"other"', "If-Modified-Since": date, "If-Unmodified-Since": date}, 200),
            *(("GET", {**two, "If-Match": same}, 206) for same in ("*", f'"other", {tag}')),
            ("GET", {"If-Match": "W/" + tag, "If-None-Match": tag}, 412),
            ("PUT", {}, 405),
            ("OPTIONS", {}, 204),
        ):
            with self.subTest(method=method, asked=asked):
                got, body, headers = self.http(path, method, **asked)
                self.assertEqual(got, status)
                self.assertRegex(headers["Date"], r"^\w{3}, \d\d \w{3} \d{4} [\d:]{8} GMT$")
                self.assertEqual(headers["ETag"], tag if status in (200, 206, 304) else None)
                self.assertEqual(headers["Allow"], "GET, HEAD, OPTIONS" if status in (204, 405) else None)
                if method == "GET" and status in (200, 206):
                    self.assertEqual(body, file.content[: 2 if status == 206 else None])
        self.assertEqual(self.http(f"http://127.0.0.1:{self.node.ports['ws']}{path}")[:2], (200, file.content))
        self.assertEqual(self.http(path[:-4], **{"If-None-Match": "*"})[0], 403)
        empty = bob.ask_desk(FILE, ticket=self.sent_file(bob, alice, 0).id)["path"]
        self.assertEqual(self.http(empty, Range="bytes=-5")[:2], (200, b""))

        def header(field: str, **ticket: str) -> str | None:
            return self.http(bob.ask_desk(FILE, ticket=file.id, **ticket)["path"], "HEAD")[2][field]

        for media_type, expected in (
            ("text/plain", "text/plain; charset=utf-8"),
            ('text/csv;Charset="latin1"', 'text/csv; Charset="latin1"'),
            ("image/svg+xml", "image/svg+xml"),
            ("picture", "application/octet-stream"),
        ):
            self.assertEqual(header("Content-Type", type=media_type), expected)
        for name, expected in (
            ("", None),
            ("a report.txt", 'inline; filename="a report.txt"'),
            ("Grüße 5%.txt", "inline; filename=\"Gr__e 5_.txt\"; filename*=UTF-8''Gr%C3%BC%C3%9Fe%205%25.txt"),
            ('../a"\r\nb', 'inline; filename="_._a___b"'),
        ):
            self.assertEqual(header("Content-Disposition", name=name), expected)

    def test_stock_clients_upload_and_fetch(self):
        self.start()
        self.meet()

        def stock(program, *words, **how):
            options = self.signet("token", "--as", "alice", "--options", "--node", self.node.url).stdout.split()
            return subprocess.check_output(
                [program, "-p", str(self.node.ports["mqtt"]), *options, "-q", "1", "-t", FILE, *words],
                timeout=30,
                **how,
            )

        def ask(**fields):
            line, _, rest = stock("mosquitto_rr", "-e", FILE, "-N", "-m", json.dumps({"id": 1, **fields})).partition(
                b"\n"
            )
            return json.loads(line), rest

        file = File(
            bytes.fromhex(json.loads(self.signet("id", "show", "alice", "--json").stdout)["permalink"]), b"page" * 9000
        )
        self.assertEqual(ask(begin=file.root.hex(), size=file.size)[0]["have"], 0)
        stock(
            "mosquitto_pub",
            "-s",
            input=json.dumps({"id": 1, "put": file.id, "first": 0}).encode() + b"\n" + b"".join(file.blocks),
        )
        self.assertTrue(ask(begin=file.root.hex(), size=file.size)[0]["stored"])
        self.assertEqual(ask(get=file.id, first=2, count=3)[1], file.content)

    def test_backups_hold_them_or_not_and_verify_reads_them(self):
        alice, bob = self.start()
        file = self.sent_file(alice, bob, 9_000_000)
        self.order("backup", "whole")
        self.order("backup", "small", "--without-files")
        self.node.stop()
        with open(self.node.data / "files" / file.id, "r+b") as stored:
            os.pwrite(stored.fileno(), b"a bad disk", 5_000_000)
        self.assertRegex(self.signet("verify", "data", check=False).stdout, f"(?s){file.id}.*REPAIRABLE")
        self.assertEqual(file.fetch(self.person(self.node.start(), bob)), "unavailable")
        for backup, fetched, how in (("small", "unavailable", ["--without-files"]), ("whole", "whole", [])):
            self.node.stop()
            shutil.rmtree(self.node.data)
            self.signet("restore", backup, "--data", "data", "--new-keys")
            self.signet("verify", "data", *how)
            self.assertEqual(file.fetch(self.person(self.node.start(), bob)), fetched)
            wait_for("the count", lambda: self.node.status()["files"]["missing"] == len(how))

    def test_they_are_encrypted_with_their_node(self):
        alice, bob = self.start()
        file = self.sent_file(alice, bob)
        self.node.stop()
        seed = (self.node.data / "keys/files.seed").read_bytes().split()[1]
        self.signet("encryption", "new-key", "disk.key")
        self.signet("encryption", "on", "--data", "data", "--key-file", "disk.key")
        everything = b"".join(each.read_bytes() for each in self.node.data.rglob("*") if each.is_file())
        self.assertFalse(seed in everything or file.content[:32] in everything)
        self.node.settings["storage.key_file"] = self.node.directory / "disk.key"
        (self.node.data / "lent").mkdir(exist_ok=True)
        (left := self.node.data / "lent/left").write_bytes(file.content)
        self.assertEqual((file.fetch(self.person(self.node.start(), bob)), left.exists()), ("whole", False))

    def test_the_program_says_what_is_wrong_with_a_file(self):
        self.start(file_bytes_max=100_000)
        self.meet()
        (self.node.directory / "large").write_bytes(bytes(100_001))
        for file, words in (("large", "at most 100000 bytes"), ("none", "No such file"), (".", "pack a directory")):
            with self.assertRaisesRegex(RuntimeError, words):
                self.send("alice", "bob", "--file", file)
        self.assertEqual(self.stored_inbox("bob"), [])


if __name__ == "__main__":
    unittest.main()
