"""Machines of a cluster that is set up as docs/operate/production.md says. Each has its own directory, ports and cluster.conf."""
import json
import shutil
import subprocess
import types

from tests.system.bucket.bucket_case import BucketCase
from tests.system.support.cluster import Member
from tests.system.support.commands import Workspace, binary
from tests.system.support.node import make_certificate
from tests.system.support.processes import free_ports
from tests.system.support.scale import scaled

SHORT_PERIODS = {"SIGNET_TEST_RECORDS_APART_MS": "1000", "SIGNET_TEST_TAKEOVER_RETRY_MS": "2000"}


class Machine(Member):
    def __init__(self, directory, name):
        directory.mkdir()
        super().__init__(types.SimpleNamespace(directory=directory, conf=directory / "cluster.conf"), name)
        self.mqtts, self.metrics, self.gateway_mqtts, self.gateway_https, self.gateway_link = free_ports(5)
        self.variables = {}

    def environment(self):
        ports = {"LISTEN_MQTT": self.mqtt, "LISTEN_MQTTS": self.mqtts, "ADMIN_LISTEN": self.metrics}
        ports |= {"GATEWAY_MQTTS": self.gateway_mqtts, "GATEWAY_HTTPS": self.gateway_https}
        listeners = {f"SIGNET_{key}": f"127.0.0.1:{port}" for key, port in ports.items()}
        settings = {"SIGNET_LISTEN_WSS": "", "SIGNET_STORAGE_FREE_PERCENT_MIN": "0"}
        settings["SIGNET_GATEWAY_LINK_PORT"] = str(self.gateway_link)
        settings |= scaled(small=SHORT_PERIODS, full={})
        return Workspace.environment(self) | listeners | settings | self.variables

    def install_certificate(self):
        made = make_certificate(self.directory)
        shutil.move(made["certificate"], self.directory / "tls.crt")
        shutil.move(made["key"], self.directory / "tls.key")

    def lose_disk(self):
        self.shut_down()
        shutil.rmtree(self.directory)
        self.directory.mkdir()


class MachinesCase(BucketCase):
    def setUp(self):
        self.open_bucket()
        self.machines = [self.new_machine(name) for name in "abc"]
        self.node = self.machines[0]
        self.client = self.new_machine("client")
        self.signet = self.client.signet

    def new_machine(self, name, directory=None):
        machine = Machine(self.here / (directory or name), name)
        self.addCleanup(machine.shut_down)
        return machine

    def begin(self, machine, *words):
        """Starts a command that waits for other machines."""
        command = [binary(), *map(str, words), "--config", "cluster.conf", "--json"]
        process = subprocess.Popen(
            command,
            env=machine.environment(),
            cwd=machine.directory,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def finish(self, *processes, code=0):
        for process in processes:
            _, errors = process.communicate(timeout=120)
            self.assertEqual(process.returncode, code, errors)
        return errors

    def write_config(self, *words):
        hosts = [f"{each.name}={each.link_address}" for each in self.machines]
        self.node.signet("cluster", "init", *hosts, "--config", "cluster.conf", "--data", self.node.directory, *words)
        self.node.conf.write_text(self.node.conf.read_text().replace(f"{self.node.directory}/", ""))

    def invite(self, count, *words):
        process = self.begin(self.node, "cluster", "invite", "--name", "a", *words)
        return process, [json.loads(process.stdout.readline())["token"] for _ in range(count)]

    def start_all(self, *machines):
        for each in machines or self.machines:
            each.install_certificate()
        self.serving(*machines or self.machines)

    def set_up_cluster(self, *words):
        self.write_config(*words)
        inviter, tokens = self.invite(len(self.machines) - 1)
        self.finish(
            *[self.begin(each, "node", "join", token) for each, token in zip(self.machines[1:], tokens)], inviter
        )
        self.start_all()
