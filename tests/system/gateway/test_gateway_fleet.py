"""Many accounts: the CSV file, the budget of an authorized gateway, and the supplied alerts."""

import csv
import pathlib
import re
import signal
import unittest

from tests.system.gateway.gateway_fixture import Account, Gateway, Node, lines
from tests.system.gateway.mqtt_device import Device, MqttTest

AROUND = pathlib.Path(__file__).resolve().parents[3] / "tools/around"


class DeviceFile(MqttTest):
    def add(self, content, *options, check=True):
        (self.node.directory / "devices.csv").write_bytes(content)
        return self.node.signet(
            "gateway", "add", "--csv", "devices.csv", "--node", self.node.url, *options, check=check
        )

    def settings(self):
        return {each["name"]: each for each in self.gateway.command("gateway", "list")}

    def test_files_work_as_spreadsheets_save_them(self):
        refused = self.add("Name\nküche\n".encode("cp1252"), check=False)
        self.assertIn("devices.csv is not UTF-8 text; save it as UTF-8", refused.stderr)
        forms = ("\ufeff", ",", "\r\n"), ("", ";", "\r\n"), ("", "\t", "\r\n"), ("", ",", "\r")
        for number, (mark, separator, end) in enumerate(forms):
            rows = (
                mark + "Name|Room|Send|At most once",
                f'form-{number}\xa0|"a ""big"", old; hall"|"küche/#=bob\nb=bob"|TRUE',
                "|||",
            )
            done = self.add(end.join(rows).replace("|", separator).encode(), "--allow", "bob", "--json")
            self.assertIn('"Room" is not a setting', done.stderr)
            account = Account(**lines(done)[0])
            self.connect(account).publish("küche/licht", b"on")
            self.assertEqual(self.typed_bodies_from(account), [("küche/licht", b"on")])
            self.assertTrue(self.settings()[f"form-{number}"]["at_most_once"])

    def test_a_cell_overrides_the_preset(self):
        self.add(b"name,preset,max-delivery\nusual,tasmota,\nlarge,tasmota,4000\n", "--allow", "bob")
        self.assertEqual([self.settings()[name]["max_delivery_bytes"] for name in ("usual", "large")], [1200, 4000])

    def test_title_rows_and_decimals(self):
        self.add(b"Meters, hall 3;;\n;;\nName;Max delivery;At most once;Callbacks\ntitled;2000.0;1.0;Yes\nblank;;\n")
        found = [self.settings()[name] for name in ("titled", "blank")]
        self.assertEqual(
            [(each["max_delivery_bytes"], each["at_most_once"]) for each in found], [(2000, True), (0, False)]
        )
        self.assertEqual([bool(each.get("callbacks")) for each in found], [True, False])

    def test_new_passwords_follow_the_form_in_which_the_file_was_saved_again(self):
        file = self.node.directory / "resaved.csv"
        arguments = b"name,allow\n007,bob\nlater,bob\n", "--passwords", file
        unsaved = lines(self.add(b"name\n007\n", "--json"))[0]["permalink"]
        (self.node.home / "gateway/accounts/007.json").unlink()
        file.write_text("name,secret\n")
        self.assertIn('line 1 has no column "password"', self.add(*arguments, check=False).stderr)
        start, end = "\ufeffHall 3\r\nPassword;Note;Name;Permalink\r\n", 'kept;"Küche; oben";other;ab'
        file.write_bytes(f"{start}old;;7;{unsaved}\r\n{end}".encode())
        self.add(*arguments)
        saved = file.read_bytes().decode()
        self.assertTrue(saved.startswith(start + end + "\r\n") and saved.endswith("\r\n"), saved)
        rows = list(csv.DictReader(saved.splitlines()[1:], delimiter=";"))
        self.assertEqual([row["Name"] for row in rows], ["other", "007", "later"])
        account = Account(name="later", permalink=rows[2]["Permalink"], password=rows[2]["Password"])
        self.connect(account).publish("to/bob", b"1")
        file.chmod(0o644)
        self.add(b"name\nlast\n", "--passwords", file)
        self.assertEqual(file.stat().st_mode & 0o077, 0)

    def test_a_repeat_adds_only_the_new_rows_and_keeps_the_passwords(self):
        first = b"name,allow\nmeter,hub\nhub,\n"
        for content in first, first, first + b"valve,hub\n":
            self.assertEqual(self.add(content, "--passwords", "passwords.csv").stdout, "")
        file = self.node.directory / "passwords.csv"
        self.assertEqual(file.stat().st_mode & 0o077, 0)
        meter, hub, valve = (Account(**row) for row in csv.DictReader(file.read_text().splitlines()))
        for each in meter, valve:
            self.connect(each).publish("to/hub", b"1")
        self.assertEqual(self.subscriber(hub, "from/#").read(2), [("from/meter", b"1"), ("from/valve", b"1")])
        self.assertIn("exists with other settings", self.add(b"name,allow\nmeter,bob\n").stderr)
        self.gateway.command("gateway", "remove", "valve")
        self.assertIn("valve was removed", self.add(b"name\nvalve\n").stderr)
        self.assertNotIn("valve", [each["name"] for each in self.gateway.command("gateway", "list")])

    def test_a_repeat_replaces_the_password_of_an_account_that_was_not_saved(self):
        arguments = b"name,allow\nsaved,bob\nunsaved,bob\n", "--passwords", "repeated.csv"
        self.add(*arguments)
        (self.node.home / "gateway/accounts/unsaved.json").unlink()
        self.add(*arguments)
        file = self.node.directory / "repeated.csv"
        self.assertEqual(file.stat().st_mode & 0o077, 0)
        accounts = [Account(**row) for row in csv.DictReader(file.read_text().splitlines())]
        self.assertEqual([each.name for each in accounts], ["saved", "unsaved"])
        self.gateway.restart()
        for each in accounts:
            self.connect(each).publish("to/bob", b"1")

    def test_a_bad_row_is_named_and_nothing_is_added(self):
        for row, cause in [
            (b"good,", "also on line 2"),
            (b",bob", "name is empty"),
            (b"8.6E+14,", "rounded"),
            (b"1001.0,", "reformatted"),
            (b"Total,", "row of totals"),
            (b"a b,", "cannot name"),
            (b"a,nobody", "cannot look up"),
            (b"a,bob,eve", "more cells"),
            (b'a,"bob', "not closed"),
        ]:
            done = self.add(b"name,allow\ngood,bob\n" + row, check=False)
            self.assertRegex(done.stderr, f"line 3: .*{cause}")
        self.assertNotIn("good", self.settings())

    def test_the_alerts_and_the_dashboard_use_only_metrics_that_exist(self):
        for file in "gateway-alerts.yml", "gateway-dashboard.json":
            used = set(re.findall(r"signet_gateway_(\w+)", (AROUND / file).read_text()))
            self.assertEqual(used - set(self.gateway.metrics()) - {"certificate_left_seconds"}, set())
            self.assertGreater(len(used), 5)


class Budget(unittest.TestCase):
    def test_only_an_authorized_gateway_exceeds_the_limits_of_its_address(self):
        node = self.enterContext(Node({"limits.verifications_loopback": 1, "limits.identities_loopback": 1}))
        gateway = Gateway(node, [node.url])
        self.addCleanup(gateway.shut_down)
        key = node.signet("gateway", "key").stdout.strip()
        gateway.command("member", "add-gateway", key, "--data", node.data)
        self.assertEqual(gateway.command("member", "gateways", "--data", node.data), [{"key": key}])
        (node.directory / "devices.csv").write_text("name\n" + "".join(f"d{n}\n" for n in range(100)))
        accounts = [Account(**each) for each in gateway.talk("gateway", "add", "--csv", "devices.csv", "--allow", "d0")]

        def publish_from_all():
            gateway.restart()
            devices = [Device(gateway.ports["mqtt"], each) for each in accounts]
            for each in devices:
                self.addCleanup(each.close)
                each.start_publish("to/d0", b"1")
            return devices

        self.assertEqual([each.receive()["code"] for each in publish_from_all()], [0] * 100)
        self.assertEqual(gateway.log_lines("add-gateway"), [])
        self.assertLessEqual(gateway.threads(), 64)
        gateway.command("member", "remove-gateway", key, "--data", node.data)
        publish_from_all()
        gateway.wait_for_log(f"signet member add-gateway {key}")

    def test_a_node_stops_while_an_authorized_gateway_is_connected(self):
        node = self.enterContext(Node())
        gateway = Gateway(node, [node.url])
        self.addCleanup(gateway.shut_down)
        gateway.command("member", "add-gateway", node.signet("gateway", "key").stdout.strip(), "--data", node.data)
        account = gateway.add_account("device", "--allow", "*")
        gateway.start()
        device = Device(gateway.ports["mqtt"], account)
        self.addCleanup(device.close)
        device.start_publish("to/device", b"1")
        self.assertEqual(device.receive()["code"], 0)
        self.assertEqual(node.end(signal.SIGTERM, 20), 0)  # a silent gateway is dropped only after 30 s


if __name__ == "__main__":
    unittest.main()
