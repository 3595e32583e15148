"""cluster.conf, passphrases and certificates as people write, save and renew them."""
import json
import signal
import socket
import ssl
import subprocess
import unicodedata
import unittest

from tests.system.client.signet_client import mqtt
from tests.system.support.cluster import Cluster, free_ports, wait_for
from tests.system.support.node import Node, make_certificate
from tests.system.support.visitors import Visited

MISTAKES = {
    '[listen]\nmqtt = "*:1883"': '"0.0.0.0:1883"',
    '[listen]\nmqtt = "mqtt://127.0.0.1:1883"': 'write only "127.0.0.1:1883"',
    '[listen]\nmqtt = "node-1.example.org:1883"': "is not an IP address",
    '[admin]\nlisten = "node-1.example.org:9100"': "is not an IP address",
    '[listen]\nws = "0.0.0.0:1883"': "both use port 1883",
    '[listen]\nproxies = ["10.0.0.0/33"]': '"10.0.0.0/24"',
    "[listen]\nmqtt = 127.0.0.1:1883": 'write: mqtt = "127.0.0.1:1883"',
    '[listen]\nmqtt = "127.0.0.1:1883\nws = ""': 'write: mqtt = "127.0.0.1:1883"',
    "[listen]\nmqtt = “127.0.0.1:1883”": 'write: mqtt = "127.0.0.1:1883"',
    '[cluster]\nid = ""\n[log]\n  [cluster]\n  id = ""': "[cluster] appears in line 1 already",
    '[cluster]\nid = ""\nid = ""': "id appears twice",
    "[sessions]\nidle_s = 1.5": "1.5 days are 129600",
    "[sessions]\nidle_s = 1.5 days": "whole number without a unit",
    '[cluster]\nid =\u00a0""': "no-break space",
    "[storage]\nheal_every_s = 1": "set storage.repair_min_interval_s instead",
    '[log]\nlevel = "INFO"': 'info, warn, error, not "INFO"',
    "[node]\necho_bot = yes": "echo_bot = true",
    "[nodes.münchen]": "ue for ü",
    '[nodes."münchen"]': "ue for ü",
}


def as_saved(text):
    windows = text.replace("\n", "\r\n")
    return [text.encode(), windows.encode(), windows.encode("utf-8-sig")]


def in_other_encodings(text):
    return [text.encode(encoding) for encoding in ("utf-16", "utf-16-be", "cp1252")]


class Files(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Node())
        self.file = self.node.directory / "file"
        self.file.touch(0o600)

    def refused(self, *words):
        done = self.node.signet(*words, check=False)
        self.assertEqual(done.returncode, 73, words)
        return done.stderr

    def test_check_and_node_say_the_same_and_what_to_type(self):
        for text, advice in MISTAKES.items():
            with self.subTest(text):
                self.file.write_text(text + "\n")
                self.assertIn(advice, self.refused("config", "check", self.file))
                self.assertIn(advice, self.refused("node", "--config", self.file))
        for saved in in_other_encodings('[node]\nzone = "Köln"\n'):
            self.file.write_bytes(saved)
            self.assertIn("file is not UTF-8 text; save it as UTF-8", self.refused("config", "check", self.file))
        self.assertIn("is a directory", self.refused("node", "init", "--config", self.node.directory))
        self.assertIn("whole number", self.refused("monitor", "grant", "x", "--days", "1.5"))
        for amount in ("10.000", "1,5GB", "0", "-1", "nan"):
            self.assertIn("A quota can also be", self.refused("member", "quota", "--bytes-per-day=" + amount))

    def test_what_is_seldom_meant_is_warned_of(self):
        self.file.write_text(
            '[listen]\nmqtt = "0.0.0.0:1883"\nmqtts = "LOCALHOST:8883"\ncertificate = "none"\nkey = "none"\n'
        )
        self.assertRegex(
            self.node.signet("config", "check", self.file).stdout,
            "(?s)not encrypted.*would not start: cannot use the certificate",
        )

    def test_show_names_the_source_however_the_file_was_saved(self):
        self.node.settings["log.level"] = "warn"
        for saved in as_saved('[node]\nzone = "Köln"\n'):
            self.file.write_bytes(saved)
            shown = self.node.signet("config", "show", self.file).stdout
            self.assertRegex(
                shown,
                r'(?s)node.zone = "Köln" +# line 2.*node.threads = 0 +# default.*log.level = "warn" +# SIGNET_LOG_LEVEL',
            )
        self.assertRegex(
            self.node.signet("config", "show", "--data", self.node.data).stdout,
            rf'listen.mqtt = "127.0.0.1:{self.node.address[1]}" +# --mqtt',
        )

    def test_the_same_words_open_it_whoever_saved_them(self):
        words = "Grüße vom Pferd\n"
        self.file.write_bytes(in_other_encodings(words)[0])
        backup = "backup", "backups", "--data", self.node.data, "--passphrase-file", self.file
        self.assertIn("saved as UTF-8 give the same key", self.refused(*backup))
        self.file.write_bytes(as_saved(words)[2])
        self.node.signet(*backup)
        self.file.write_bytes(in_other_encodings(words)[2])
        restore = "restore", "backups", "--data", "trial", "--new-keys", "--passphrase-file", self.file
        self.assertIn("saved as UTF-8 give the same key", self.refused(*restore))
        for i, saved in enumerate(as_saved(words) + [unicodedata.normalize("NFD", words).replace("\n", " ").encode()]):
            self.file.write_bytes(saved)
            self.node.signet("restore", "backups", "--data", f"trial-{i}", "--new-keys", "--passphrase-file", self.file)

    def test_an_endless_input_is_refused_with_the_limit(self):
        data = "--data", self.node.data
        for words, limit in (
            (("backup", "new.backup", *data, "--passphrase-file", "/dev/zero"), "16384 bytes"),
            (("bot", "config", "echo", *data, "--secret", "key=@/dev/zero"), "65536 bytes"),
            (("gateway", "add", "--csv", "/dev/zero"), "33554432 bytes"),
            (("gateway", "run", "--mqtts", "0", "--certificate", "/dev/zero", "--key", self.file), "16 MiB"),
        ):
            self.assertIn(limit, self.node.signet(*words, check=False).stderr)
        joined = self.node.signet("node", "join", "-", "--config", "new.conf", input=" " * 70_000, check=False)
        self.assertIn("65536 bytes", joined.stderr)

    def test_a_secret_of_a_bot_that_is_not_text_is_refused(self):
        for saved, advice in (b"\xc7\xa1\x5e\xf2", "base64"), ("a key".encode("utf-16"), "UTF-8"), (b"\n", "no secret"):
            self.file.write_bytes(saved)
            self.assertIn(
                advice, self.refused("bot", "config", "echo", "--data", self.node.data, f"--secret=key=@{self.file}")
            )


class Running(Visited):
    def test_a_reload_takes_what_it_can_and_a_bad_file_changes_nothing(self):
        cluster = self.enterContext(Cluster("a"))
        node = cluster["a"]
        cluster.write()
        cluster.signet("config", "reload", "--data", node.data)
        stays = self.attach(node)
        cluster.settings = {"limits": {"connections": 1}, "node": {"threads": 3}}
        cluster.write()
        node.process.send_signal(signal.SIGHUP)
        wait_for("the reload", lambda: "reloaded changed=limits.connections need_restart=node.threads" in node.words())
        self.assertRaises(mqtt.Closed, self.attach, node)
        cluster.settings = {"limits": {"connections": "many"}}
        cluster.write()
        self.assertIn("must be a number", cluster.signet("config", "reload", "--data", node.data, check=False).stderr)
        self.assertRaises(mqtt.Closed, self.attach, node)
        cluster.settings = {"limits": {"receive_maximum": 7}, "log": {"level": "error"}}
        cluster.write()
        said = json.loads(cluster.signet("config", "reload", cluster.conf, "--name", "a", "--json").stdout)
        self.assertEqual(
            said, {"changed": ["limits.connections", "limits.receive_maximum", "log.level"], "need_restart": []}
        )
        comes = self.attach(node)
        comes.close()
        self.assertEqual((comes.login()["props"]["receive_maximum"], stays.cursor(), node.stop()), (7, 0, 0))
        self.assertNotIn("stopping", node.words())

    def test_a_renewed_certificate_is_served_without_an_order(self):
        node = Node()
        node.settings = {"listen." + key: value for key, value in make_certificate(node.directory, days=3).items()}
        certificate, key = node.directory / "cert.pem", node.directory / "key.pem"
        key.chmod(0o640)  # as in the group ssl-cert
        stays = self.attach(self.enterContext(node))

        def served():
            return ssl.get_server_certificate(("127.0.0.1", node.ports["mqtts"]))

        first = served()
        self.assertIn("the certificate expires in 3 days", str(node.status()["problems"]))
        key.write_text("half written")
        wait_for("a complaint", lambda: "certificate_not_read" in node.words())
        self.assertEqual(served(), first)
        make_certificate(node.directory)
        key.chmod(0o440)  # as systemd hands it over
        wait_for("the new one", lambda: served() == certificate.read_text())
        self.assertEqual((stays.cursor(), node.status()["problems"]), (0, []))

    def test_a_client_reports_an_expired_certificate(self) -> None:
        node = Node()
        node.settings = {"listen." + key: value for key, value in make_certificate(node.directory).items()}
        certificate, key = node.directory / "cert.pem", node.directory / "key.pem"
        expired = subprocess.check_output(["openssl", "x509", "-in", certificate, "-key", key, "-days", "0"])
        certificate.write_bytes(expired)
        self.enterContext(node)
        node.signet("id", "new", "alice")
        publish = ["id", "publish", "alice", "--node", f"mqtts://127.0.0.1:{node.ports['mqtts']}", "--ca", certificate]
        wait_for("the expiry", lambda: "the certificate has expired" in node.signet(*publish, check=False).stderr)

    def test_a_link_may_be_a_name_or_lie_behind_a_nat(self):
        cluster = self.enterContext(Cluster("a"))
        node, inner = cluster["a"], free_ports(1)[0]
        text = cluster.conf.read_text()
        for host, more, port in (
            ("node-a.invalid", "", node.link),
            ("192.0.2.1", f'link = "127.0.0.1:{inner}"\n', inner),
        ):
            node.stop()
            cluster.conf.write_text(text.replace('link = "127.0.0.1', 'link = "' + host) + more)
            self.assertNotIn("would not start", cluster.signet("config", "check", cluster.conf, "--name", "a").stdout)
            node.start()
            cluster.leader()
            socket.create_connection(("127.0.0.1", port)).close()


if __name__ == "__main__":
    unittest.main()
