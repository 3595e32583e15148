"""Two passwords during a rotation, and client certificates, also through a node that forwards."""

import dataclasses
import http.client
import pathlib
import ssl
import subprocess
import tempfile
import time
import unittest

from tests.system.client.signet_client import mqtt
from tests.system.gateway.front_door import FrontDoor
from tests.system.gateway.mqtt_device import V5, MqttTest
from tests.system.support.processes import wait_for
from tests.system.support.node import make_certificate

BAD_LOGIN, NOT_AUTHORIZED = 0x86, 0x87


class Rotation(MqttTest):
    def test_both_passwords_work_until_the_rotation_ends(self):
        old = self.add_account()
        stayed = self.connect(old)
        (changed,) = self.gateway.command("gateway", "password", old.name, "--keep-old")
        new = dataclasses.replace(old, password=changed["password"])
        moved = self.connect(new)
        stayed.ping()
        self.connect(old).disconnect()
        self.connect(new)
        wait_for(
            "its state",
            lambda: set(self.gateway.command("gateway", "devices", old.name)[0].get("credentials", ()))
            == {"password", "old password"},
        )
        refused = self.node.signet("gateway", "password", old.name, "--keep-old", check=False)
        self.assertIn("--clear old-password", refused.stderr)
        self.gateway.command("gateway", "set", old.name, "--clear", "old-password")
        self.assertEqual(self.try_connect(old).connack["code"], BAD_LOGIN)
        self.assertEqual(stayed.read_until_closed()[-1]["code"], NOT_AUTHORIZED)
        moved.ping()

    def test_a_replaced_password_ends_a_rotation_too(self):
        old = self.add_account()
        self.gateway.command("gateway", "password", old.name, "--keep-old")
        self.gateway.command("gateway", "password", old.name)
        self.assertEqual(self.try_connect(old).connack["code"], BAD_LOGIN)


def issue(directory, file, name, authority=None, serial=1):
    """Returns the files of a new certificate and of its key."""
    made = directory / f"{file}.pem", directory / f"{file}.key"
    signed = ["-CA", authority[0], "-CAkey", authority[1]] if authority else []
    key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", made[1]]
    command = [
        "openssl",
        "req",
        "-x509",
        *key,
        *signed,
        "-subj",
        f"/CN={name}",
        "-set_serial",
        str(serial),
        "-out",
        made[0],
    ]
    subprocess.run(command, check=True, capture_output=True)
    return made


class Certificates(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.files = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.authority = issue(cls.files, "authority", "fleet")
        served = make_certificate(cls.files)
        cls.trusted = served["certificate"]
        settings = {
            "listen": {"certificate": served["certificate"], "key": served["key"]},
            "gateway": {"client_ca": str(cls.authority[0])},
        }
        cls.cluster = cls.enterClassContext(FrontDoor("ab", settings, ("mqtts", "https")))
        cls.nodes = cls.cluster.holder(), *cls.cluster.standbys()

    def context(self, certificate):
        context = ssl.create_default_context(cafile=self.trusted)
        if certificate:
            context.load_cert_chain(*certificate)
        return context

    def log_in(self, node, certificate, **login):
        connection = mqtt.Connection("127.0.0.1", self.cluster.ports_of(node)["mqtts"])
        connection.socket = self.context(certificate).wrap_socket(connection.socket, server_hostname="127.0.0.1")
        self.addCleanup(connection.close)
        connection.send(mqtt.connect(V5, "", **login))
        return connection, connection.receive()["code"]

    def read_inbox(self, node, certificate, headers=None):
        port = self.cluster.ports_of(node)["https"]
        connection = http.client.HTTPSConnection("127.0.0.1", port, context=self.context(certificate))
        self.addCleanup(connection.close)
        connection.request("GET", "/v1/inbox", headers=headers or {})
        return connection.getresponse().status

    def test_a_certificate_names_its_account_until_it_is_revoked(self):
        account = self.cluster.add_account(self.nodes[0], "meter")
        first, second = (issue(self.files, f"meter{serial}", "meter", self.authority, serial) for serial in (0xAB1, 2))
        connections = [self.log_in(node, first) for node in self.nodes]
        self.assertEqual([code for _, code in connections], [0, 0])
        self.assertEqual([self.read_inbox(node, first) for node in self.nodes], [200, 200])
        self.assertEqual(self.read_inbox(self.nodes[0], first, {"Sec-Fetch-Site": "cross-site"}), 403)
        self.cluster.gateway_command(self.nodes[1], "set", "meter", "--revoke", "0A:b1")
        self.assertEqual([each.receive()["code"] for each, _ in connections], [NOT_AUTHORIZED] * 2)
        for node in self.nodes:
            self.assertEqual((self.log_in(node, first)[1], self.read_inbox(node, first)), (BAD_LOGIN, 401))
            self.assertEqual(self.log_in(node, second, username="meter")[1], 0)
            self.assertEqual(self.log_in(node, None, username="meter", password=account.password)[1], 0)

    def test_an_account_that_is_added_again_refuses_its_earlier_certificates(self):
        node = self.nodes[1]
        self.cluster.add_account(node, "stolen")
        earlier = issue(self.files, "earlier", "stolen", self.authority)
        refusal = self.cluster.signet("gateway", "set", "stolen", "--revoke", "4096", "--data", node.data, check=False)
        self.assertIn("hexadecimal", refusal.stderr)
        self.cluster.gateway_command(node, "remove", "stolen")
        time.sleep(1)  # the validity of a certificate begins at a whole second
        self.cluster.add_account(node, "stolen")
        self.assertEqual(self.log_in(node, earlier)[1], BAD_LOGIN)
        later = issue(self.files, "later", "stolen", self.authority)
        self.assertEqual(self.log_in(node, later)[1], 0)

    def test_the_name_of_an_erased_account_refuses_its_certificates_and_a_new_name_does_not(self):
        node = self.nodes[1]
        account = self.cluster.add_account(node, "erased")
        certificates = [issue(self.files, name, name, self.authority) for name in ("erased", "imported")]
        self.cluster.signet("member", "erase", account.permalink, "--data", node.data)
        wait_for("the erasure", lambda: not (node.data / "gateway-home/gateway/identities/erased").exists())
        self.cluster.signet("id", "alias", "erased", "--remove")
        time.sleep(1)
        fleet = self.files / "fleet.csv"
        fleet.write_text("name\nerased\nimported\n")
        self.cluster.gateway_command(node, "add", "--csv", fleet, "--passwords", self.files / "passwords.csv")
        self.cluster.add_account(node, "erased")
        self.assertEqual([self.log_in(node, each)[1] for each in certificates], [BAD_LOGIN, 0])

    def test_it_opens_no_other_account_and_needs_the_authority(self):
        for name in "pump", "valve":
            self.cluster.add_account(self.nodes[0], name)
        own = issue(self.files, "pump", "pump", self.authority)
        forged = issue(self.files, "forged", "pump", issue(self.files, "other", "fleet"))
        for node in self.nodes:
            self.assertEqual(self.log_in(node, own, username="valve")[1], BAD_LOGIN)
            self.assertEqual(self.log_in(node, None, username="pump")[1], BAD_LOGIN)
            self.assertRaises((mqtt.Closed, OSError), self.log_in, node, forged)


if __name__ == "__main__":
    unittest.main()
