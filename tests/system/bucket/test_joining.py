"""signet cluster init, signet cluster invite and signet node join."""
import base64
import hashlib
import json
import os
import select
import socket
import ssl
import threading
import unittest
from unittest import mock

from tests.system.bucket.machines import MachinesCase
from tests.system.bucket.s3_protocol import KEY_ID
from tests.system.support.node import make_certificate
from tests.system.support.processes import free_ports, wait_for

PREFIX = "signet-join-1."


def content_of(token):
    """The inviter's key (32 bytes), the secret (32), the expiry (8) and NODE@ADDRESS."""
    return base64.urlsafe_b64decode(token.removeprefix(PREFIX) + "==")[:-4]


def token_of(content):
    check = hashlib.blake2b(b"signet/v1/invitation\0" + content, digest_size=32).digest()[:4]
    return PREFIX + base64.urlsafe_b64encode(content + check).decode().rstrip("=")


def relay(listener, port, recorded):
    """Records what is sent in both directions of each connection."""
    try:
        while True:
            with listener.accept()[0] as near, socket.create_connection(("127.0.0.1", port)) as far:
                recorded.append([b"", b""])
                try:
                    while data := (source := select.select([near, far], [], [])[0][0]).recv(65536):
                        recorded[-1][source is far] += data
                        (far if source is near else near).sendall(data)
                except ConnectionError:
                    continue
    except OSError:
        pass  # The test has ended.


class Joining(MachinesCase):
    def assert_not_admitted(self, token, words):
        stranger = self.new_machine("b", f"stranger{len(list(self.here.iterdir()))}")
        self.assertIn(words, self.finish(self.begin(stranger, "node", "join", token), code=73))
        self.assertEqual(
            [each for name in ("cluster.conf", "recovery.key", "data.mdb") for each in stranger.directory.rglob(name)],
            [],
        )

    def test_a_wrong_or_used_token_and_an_observer_admit_no_node(self):
        a, b, c = self.machines
        self.write_config("--backup", self.location)
        inviter, (for_b, for_c) = self.invite(2)
        content = content_of(for_b)
        self.assert_not_admitted(for_b[:-9], "not a complete join token")
        self.assert_not_admitted(token_of(content[:32] + bytes(32) + content[64:]), "wrong or has expired")
        self.assert_not_admitted(token_of(content[:72] + content_of(for_c)[72:]), "wrong or has expired")
        self.assert_not_admitted(token_of(bytes(32) + content[32:]), "another program answers")

        listener, recorded = self.enterContext(socket.create_server(("127.0.0.1", 0))), []
        threading.Thread(target=relay, args=(listener, a.link, recorded), daemon=True).start()
        observed = token_of(content[:72] + b"b@127.0.0.1:%d" % listener.getsockname()[1])
        interrupted = self.begin(b, "node", "join", observed)
        self.assertIn("waiting for c", interrupted.stderr.readline())
        interrupted.kill()
        for sent, answered in recorded[:2]:
            with socket.create_connection(("127.0.0.1", a.link)) as replay:
                replay.sendall(sent)
                self.assertNotEqual(replay.recv(64), answered[:64])
        self.assert_not_admitted(for_b, "another machine has already joined as b")
        self.assertNotIn("link_key", a.conf.read_text())
        log = self.finish(self.begin(b, "node", "join", observed), self.begin(c, "node", "join", for_c), inviter)
        self.assertEqual((log.count("has joined"), log.count("a second machine")), (2, 1))
        self.assert_not_admitted(for_c, "works only while the command that printed it is waiting")
        wire = b"".join(each for both in recorded for each in both)
        for secret in content[32:64], content[32:64].hex().encode(), b"passphrase_file":
            self.assertNotIn(secret, wire)
        for name in "cluster.conf", "recovery.key", "s3-credentials":
            self.assertEqual(len({(each.directory / name).read_bytes() for each in self.machines}), 1)
        self.start_all()

    def test_an_expired_token_admits_no_node_also_in_a_later_round(self):
        self.write_config()
        before = self.node.conf.read_text()
        inviter, (expired, _) = self.invite(2, "--wait", 1)
        self.assertIn("no node was admitted", self.finish(inviter, code=1))
        self.assert_not_admitted(expired, "has expired")
        _, (fresh, _) = self.invite(2)
        self.assert_not_admitted(expired, "has expired")
        self.assert_not_admitted(token_of(content_of(fresh)[:32] + content_of(expired)[32:]), "wrong or has expired")
        self.assertEqual(self.node.conf.read_text(), before)

    def test_a_join_keeps_an_edited_file_and_another_recovery_secret(self):
        a, b, c = self.machines
        self.write_config("--backup", self.location)
        inviter, tokens = self.invite(2)
        a.conf.write_text(a.conf.read_text() + "# edited\n")
        self.assertIn("was edited meanwhile", self.finish(self.begin(b, "node", "join", tokens[0]), inviter, code=73))
        inviter, tokens = self.invite(2)
        c.signet("encryption", "new-key", "recovery.key")
        first = self.begin(b, "node", "join", tokens[0])
        self.assertIn(
            "not the cluster's recovery secret", self.finish(self.begin(c, "node", "join", tokens[1]), code=73)
        )
        (c.directory / "recovery.key").unlink()
        self.finish(self.begin(c, "node", "join", tokens[1]), first, inviter)
        self.assertIn("# edited", c.conf.read_text())

    def test_the_nodes_get_every_s3_setting_of_the_command_that_wrote_their_file(self):
        files, context = make_certificate(self.here), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(files["certificate"], files["key"])
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        a, b, _ = self.machines
        keys = f"aws_access_key_id = {KEY_ID}\naws_secret_access_key = {os.environ.pop('AWS_SECRET_ACCESS_KEY')}\n"
        (a.directory / "s3-credentials").write_text("[backups]\n" + keys)
        del os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_ENDPOINT_URL"]
        given = {"AWS_ENDPOINT_URL_S3": self.endpoint.replace("http:", "https:"), "AWS_PROFILE": "backups"}
        given |= {"AWS_CA_BUNDLE": files["certificate"], "AWS_MAX_ATTEMPTS": "3"}
        with mock.patch.dict(os.environ, given):
            self.write_config("--backup", self.location)
        self.assertIn("max_attempts = 3", a.conf.read_text())
        inviter, tokens = self.invite(2)
        joining = [self.begin(each, "node", "join", token) for each, token in zip(self.machines[1:], tokens)]
        self.finish(*joining, inviter)

        def verdict():
            done = b.signet("doctor", "--config", b.conf, "--name", "b", "--json", check=False)
            [found] = [each for each in json.loads(done.stdout)["checks"] if each["check"] == "bucket"]
            return f"{found['level']} {found['says']}"

        self.assertRegex(verdict(), "^ok")
        b.conf.write_text(b.conf.read_text().replace("ca_file", "#ca_file"))
        with mock.patch.dict(os.environ, given):
            self.assertRegex(verdict(), "^problem .* works only with the AWS_ variables")

    def test_a_new_cluster_is_restricted_and_a_lost_founder_joins_it_again(self):
        a, b, c = self.machines
        self.set_up_cluster()
        self.signet("id", "new", "eve")
        self.assertIn("invit", self.try_talk("id", "publish", "eve").stderr)
        self.order("member", "admission", "open")
        report = json.loads(a.signet("doctor", "--config", a.conf, "--name", "a", "--json", check=False).stdout)
        self.assertEqual([each["check"] for each in report["production"]], ["admission", "backups"])
        self.assert_refused(
            a.signet("cluster", "init", "host", "--config", a.conf, "--data", "x", check=False), 73, "was not changed"
        )

        c.lose_disk()
        a.conf.write_text("#link_key".join(a.conf.read_text().rsplit("link_key", 1)))
        inviter, (token,) = self.invite(1, "--port", free_ports(1)[0])
        self.finish(self.begin(c, "node", "join", token), inviter)
        b.conf.write_text(a.conf.read_text())
        self.start_all(c)
        wait_for("three voters", lambda: "may fail: yes" in self.try_order("cluster", "status").stdout)
        self.node = c
        self.talk("id", "publish", "eve")


if __name__ == "__main__":
    unittest.main()
