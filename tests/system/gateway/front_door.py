"""A cluster whose nodes run the gateway, and whose links can be cut."""

import contextlib
import os
import re
import signal
import socket
import threading
import types

from tests.system.gateway.described_http import Client
from tests.system.gateway.gateway_fixture import Account, Gateway
from tests.system.support.cluster import Cluster, Member
from tests.system.support.processes import free_ports, poll
from tests.system.support.talking import lines


class CuttableLink:
    """Relays connections to a port. While it is cut, it discards everything, and closes nothing."""

    def __init__(self, target):
        (self.port,) = free_ports(1)
        self.target, self.is_cut, self.sockets = target, False, []
        self.listener = socket.create_server(("127.0.0.1", self.port))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            near, _ = self.listener.accept()
            self.sockets.append(near)
            with contextlib.suppress(OSError):
                far = socket.create_connection(("127.0.0.1", self.target))
                self.sockets.append(far)
                for pair in (near, far), (far, near):
                    pair[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=self.copy, args=pair, daemon=True).start()
                continue
            near.close()

    def copy(self, source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if not self.is_cut:
                    sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
        source.close()  # Paho cannot wait for a descriptor above 1,023.

    def heal(self):
        for each in self.sockets if self.is_cut else []:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)
        self.is_cut = False


class FrontDoor(Cluster):
    """`listeners` are keys of [gateway]. `people` runs commands for identities that are not accounts."""

    def __init__(self, names, settings=None, listeners=("mqtt", "http"), can_cut=False, **options):
        super().__init__(names, settings, **options)
        self.listeners, self.ports, self.links, self.can_cut = listeners, {}, {}, can_cut
        for each in self.members if can_cut else []:
            each.conf = self.directory / f"{each.name}.conf"

    @property
    def people(self):
        return Gateway(self, [each.url for each in self.running()], ())

    def ports_of(self, node):
        if node.name not in self.ports:
            names = (*self.listeners, "link_port")
            self.ports[node.name] = dict(zip(names, free_ports(len(names))))
        return self.ports[node.name]

    def dialled_address(self, own, peer):
        if own is peer or not self.can_cut:
            return peer.link_address
        if (own, peer) not in self.links:
            self.links[own, peer] = CuttableLink(peer.link)
        return f"127.0.0.1:{self.links[own, peer].port}"

    def configuration(self, own):
        text = super().configuration(own)
        for each in self.members:
            ports = self.ports_of(each)
            text += f"[nodes.{each.name}.gateway]\nlink_port = {ports['link_port']}\n"
            text += "".join(f'{name} = "127.0.0.1:{ports[name]}"\n' for name in self.listeners)
        return text

    def cut_off(self, node):
        for pair, link in self.links.items():
            link.is_cut = node in pair

    def heal(self):
        for link in self.links.values():
            link.heal()

    def gateway_command(self, node, *words):
        return lines(self.signet("gateway", *words, "--data", node.data, "--json", timeout=900))

    def add_account(self, node, name, *options):
        return Account(**self.gateway_command(node, "add", name, *options)[-1])

    def http(self, node, account=None, tls=False):
        certificate = self.settings.get("listen", {}).get("certificate")
        return Client(types.SimpleNamespace(ports=self.ports_of(node), certificate=certificate), account, tls)

    def gateway_process(self, node):
        return int(re.findall(r"gateway_started process=(\d+)", node.words())[-1])

    def signal_gateway(self, node, number):
        os.kill(self.gateway_process(node), number)

    def role_of(self, node):
        found = re.findall(r"gateway_active|forwarding|lease_lost|gateway_started|gateway_ended", node.words())
        return found[-1] if found and node.running() else None

    def holder(self) -> Member:
        """Waits until one gateway is active, and all others forward to it."""

        def settled():
            roles = {each: self.role_of(each) for each in self.running()}
            active = [each for each, role in roles.items() if role == "gateway_active"]
            return len(active) == 1 and list(roles.values()).count("forwarding") == len(roles) - 1 and active[0]

        if found := poll(settled, 60):
            return found
        raise RuntimeError(f"no gateway is active for all nodes\n{self.log_tails()}")

    def standbys(self):
        holder = self.holder()
        return [each for each in self.running() if each is not holder]

    def __exit__(self, *details):
        for each in self.running():
            with contextlib.suppress(IndexError, ProcessLookupError):
                self.signal_gateway(each, signal.SIGCONT)  # it ends with its node
        super().__exit__(*details)
