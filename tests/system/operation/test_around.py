"""The files of tools/around with the programs that they are for: Prometheus, HAProxy, nginx, logrotate."""
import gzip
import json
import re
import socket
import subprocess
import unittest
import urllib.parse
import urllib.request

from tests.system.support.cluster import Cluster, free_ports, wait_for
from tests.system.support.node import SOURCE, Node, javascript, make_certificate

AROUND = SOURCE / "tools/around"


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Around(unittest.TestCase):
    def serve(self, port, *command):
        self.addCleanup(self.enterContext(subprocess.Popen(command)).terminate)
        wait_for(command[0], lambda: listens(port))

    def adapted(self, name, directory, changes):
        text = (AROUND / name).read_text()
        for old, new in changes.items():
            text, count = re.subn(old, str(new), text)
            self.assertTrue(count, old)
        (directory / name).write_text(text)
        (directory / name).chmod(0o644)
        return directory / name

    def test_prometheus_answers_every_panel_and_misses_the_first_backup(self):
        def ask(query):
            try:
                with urllib.request.urlopen(
                    f"http://127.0.0.1:{port}/api/v1/query?" + urllib.parse.urlencode({"query": query})
                ) as answer:
                    return json.load(answer)["data"]["result"]
            except urllib.error.HTTPError as refusal:
                self.assertEqual(refusal.code, 503, query)  # it starts
                return []

        def alerts():
            return {each["metric"]["alertname"] for each in ask("ALERTS")}

        subprocess.run(["promtool", "check", "config", AROUND / "prometheus.yml"], check=True)
        cluster = Cluster("abc")
        cluster.settings = {"listen": make_certificate(cluster.directory), "node": {"echo_bot": True}}
        self.enterContext(cluster)
        port, *ports = free_ports(4)
        cluster.conf.write_text(
            cluster.conf.read_text()
            + "".join(f'[nodes.{n}.admin]\nlisten = "127.0.0.1:{p}"\n' for n, p in zip("abc", ports))
        )
        for each in cluster.members:
            each.stop()
            each.start()
        cluster.wait_until_all_follow()
        config = self.adapted(
            "prometheus.yml",
            cluster.directory,
            {"15s": "1s", "alerts.yml": AROUND / "alerts.yml", r'\["127.*\]': [f"127.0.0.1:{each}" for each in ports]},
        )
        self.serve(
            port,
            "prometheus",
            f"--config.file={config}",
            f"--storage.tsdb.path={cluster.directory}/metrics",
            "--log.level=error",
            f"--web.listen-address=127.0.0.1:{port}",
        )
        wait_for("the alert", lambda: ask('ALERTS{alertname="SignetNoBackup",alertstate="firing"}'), 60)
        cluster.signet("backup", "backup", "--data", cluster["a"].data, "--keys-kept-elsewhere")
        wait_for("quiet", lambda: alerts() <= {"SignetSlowDisk"})
        panels = json.loads((AROUND / "dashboard.json").read_text())["panels"]
        queries = [
            target["expr"].replace("$job", "signet").replace("$__rate_interval", "1m")
            for each in panels
            for target in each["targets"]
        ]
        for query in queries + re.findall(r"signet_\w+", (AROUND / "alerts.yml").read_text()):
            wait_for(query, lambda: ask(query))
        cluster["a"].kill()
        cluster["b"].kill()
        wait_for("alarm", lambda: alerts() >= {"SignetDown", "SignetNotReady", "SignetNoLeader", "SignetLinkDown"})

    def test_behind_haproxy_and_nginx_a_node_sees_its_clients(self):
        front, web, admin = free_ports(3)
        node = Node({"listen.proxies": "127.0.0.1", "admin.listen": f"127.0.0.1:{admin}"})
        here = node.directory
        node.settings |= {"listen." + key: value for key, value in make_certificate(here).items()}
        self.enterContext(node)
        changes = {
            "bind :8883": f"bind 127.0.0.1:{front}",
            r"10\.0\.0\.\d:8883": f"127.0.0.1:{node.ports['mqtts']}",
            "port 9100": f"port {admin}",
        }
        self.serve(front, "/usr/sbin/haproxy", "-q", "-n", "100", "-f", self.adapted("haproxy.cfg", here, changes))
        node.signet("id", "new", "alice")
        node.signet("id", "publish", "alice", "--node", f"mqtts://127.0.0.1:{front}", "--ca", here / "cert.pem")
        subprocess.run(
            [
                "mosquitto_pub",
                "-A",
                "127.0.0.7",
                "-h",
                "127.0.0.1",
                "-p",
                str(front),
                "--cafile",
                here / "cert.pem",
                "-i",
                "x",
                "-t",
                "x",
                "-n",
            ]
        )
        wait_for("its address", lambda: [each["source"] for each in node.events("login_failed")] == ["127.0.0.7"])

        location = self.adapted("nginx.conf", here, {"8083": node.ports["ws"]})
        scratch = "".join(
            f"{each}_temp_path {here}/tmp;" for each in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        )
        (here / "main.conf").write_text(
            f"daemon off; pid {here}/pid; events {{}} "
            f"http {{ access_log off; {scratch} server {{ listen 127.0.0.1:{web}; include {location}; }} }}"
        )
        self.serve(web, "/usr/sbin/nginx", "-e", "stderr", "-c", here / "main.conf")
        self.assertEqual(
            javascript(
                """
            const me = await Signet.open({ url: given[0], store: memoryStore(), privacy: 'off' })
            await me.send(me.permalink, new Blob(['a file']))
            me.on('message', async ({ file }) => { console.log(await (await fetch(await file.url())).text()); process.exit() })""",
                f"ws://127.0.0.1:{web}/mqtt",
            ),
            "a file",
        )
        node.signet("member", "admission", "closed", "--data", node.data)
        self.assertEqual(
            javascript(
                """
            const wsOptions = { localAddress: '127.0.0.8', headers: { 'X-Forwarded-For': '192.0.2.99' } }
            await Signet.open({ url: given[0], store: memoryStore(), mqttOptions: { wsOptions } }).catch(({ code }) => console.log(code))""",
                f"ws://127.0.0.1:{web}/mqtt",
            ),
            "not_invited",
        )
        wait_for("its address", lambda: "from=127.0.0.8 " in node.words())

    def test_a_rotated_log_goes_on(self):
        node = self.enterContext(Node())
        wait_for("a line", lambda: "role=leader" in node.words())
        config = self.adapted("logrotate.conf", node.directory, {"/var/log/signet": node.directory})
        subprocess.run(["/usr/sbin/logrotate", "--force", "--state", node.directory / "state", config], check=True)
        node.stop()
        self.assertIn(b"role=leader", gzip.decompress((node.directory / "node.log.1.gz").read_bytes()))
        self.assertRegex(node.words(), r"^\S+ info +stopping")


if __name__ == "__main__":
    unittest.main()
