"""The client interfaces of the section `interfaces`. Each sends private messages, and reads them as their recipient."""
import base64
import contextlib
import http.client
import json
import resource
import subprocess
from typing import Any, Callable, Iterator, NamedTuple

from tests.system.gateway.gateway_fixture import Account, Gateway
from tests.system.gateway.mqtt_device import Device, mqtt
from tests.system.support.cpp_driver import Driver

from . import SOURCE, cpu
from .asking import SCRIPTS
from .programs import in_build
from .servers import Signet

IN_FLIGHT = 20
BATCH_BYTES = 500_000


class Interface(NamedTuple):
    title: str
    exchange: Callable[[int, int], None]  # Takes the number of messages and the size of each.
    cpu_seconds: Callable[[], float] = lambda: 0  # Of the interface's own processes.


def parts(count: int, size: int) -> list[int]:
    return [min(size, count - first) for first in range(0, count, size)]


def expect(count: int, found: int) -> None:
    if found != count:
        raise RuntimeError(f"{found} of {count} messages have arrived")


def command_line(node: Signet) -> Interface:
    def exchange(count: int, size: int) -> None:
        body = "x" * size
        node.signet("send", "--node", node.url, "--as", "ann", "--to", "ben", "--lines", input=f"{body}\n" * count)
        expect(
            count,
            node.signet("inbox", "--node", node.url, "--as", "ben", "--json", "--limit", count).stdout.count(body),
        )

    for name in "ann", "ben":
        node.signet("id", "new", name)
        node.signet("id", "publish", name, "--node", node.url)
    return Interface("Command line", exchange, lambda: sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]))


def cpp_client(node: Signet, stack: contextlib.ExitStack) -> Interface:
    program = in_build("tests/system/cpp_client_driver")
    author, reader = drivers = [Driver(program, node.environment(), name, "required", [node.url]) for name in "cd"]
    for each in drivers:
        stack.callback(each.kill)
    received = 0

    def exchange(count: int, size: int) -> None:
        nonlocal received
        for part in parts(count, min(1_000, BATCH_BYTES // size)):
            author.ask("send", reader.id, *["x" * size] * part)
            expect(part, len(reader.ask("receive", part)))
            received += part
            reader.ask("acknowledge", received - 1)

    return Interface("C++ client", exchange, lambda: cpu.own_seconds(each.process.pid for each in drivers))


def javascript_client(node: Signet, stack: contextlib.ExitStack) -> Interface:
    command: list[Any] = ["node", SCRIPTS / "exchange.mjs", SOURCE / "clients/javascript", node.ws]
    client = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))

    def exchange(count: int, size: int) -> None:
        assert client.stdin and client.stdout
        print(json.dumps({"count": count, "size": size}), file=client.stdin, flush=True)
        expect(count, int(client.stdout.readline() or 0))

    return Interface("JavaScript client", exchange, lambda: cpu.own_seconds([client.pid]))


def add_pair(gateway: Gateway, name: str) -> tuple[Account, Account]:
    reader = gateway.add_account(f"{name}-reader")
    return gateway.add_account(f"{name}-author", "--allow", reader.name), reader


def gateway_mqtt(gateway: Gateway, author: Account, reader: Account) -> Interface:
    def exchange(count: int, size: int) -> None:
        with contextlib.ExitStack() as stack:
            publisher, subscriber = (
                stack.enter_context(contextlib.closing(Device(gateway.ports["mqtt"], each)))
                for each in (author, reader)
            )
            subscriber.subscribe("from/#")
            for part in parts(count, IN_FLIGHT):
                for _ in range(part):
                    publisher.start_publish(f"to/{reader.name}", b"x" * size)
                expect(part, sum(publisher.expect(mqtt.PUBACK)["code"] == 0 for _ in range(part)))
                expect(part, sum(len(each["payload"]) == size for each in subscriber.take(part)))

    return Interface("Gateway, MQTT", exchange, lambda: cpu.own_seconds([gateway.process.pid]))


def gateway_http(gateway: Gateway, author: Account, reader: Account) -> Interface:
    def exchange(count: int, size: int) -> None:
        def ask(account: Account, method: str, path: str, body: str | None = None) -> Any:
            login = base64.b64encode(f"{account.name}:{account.password}".encode()).decode()
            connection.request(method, path, body, {"Authorization": f"Basic {login}"})
            answer = connection.getresponse()
            text = answer.read()
            if answer.status >= 300:
                raise RuntimeError(f"{method} {path}: {answer.status} {text!r}")
            return json.loads(text or "null")

        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", gateway.ports["http"])) as connection:
            for _ in range(count):
                ask(author, "POST", f"/v1/messages/{reader.name}", "x" * size)
                [message] = ask(reader, "GET", "/v1/inbox?wait=10")["messages"]
                ask(reader, "DELETE", f"/v1/inbox/{message['id']}")

    return Interface("Gateway, HTTP, one at a time", exchange, lambda: cpu.own_seconds([gateway.process.pid]))


@contextlib.contextmanager
def running(node: Signet) -> Iterator[list[Interface]]:
    with contextlib.ExitStack() as stack:
        gateway = Gateway(node, [node.url])
        pairs = [add_pair(gateway, name) for name in ("mqtt", "http")]
        gateway.start()
        stack.callback(gateway.shut_down, 20)
        yield [
            command_line(node),
            cpp_client(node, stack),
            javascript_client(node, stack),
            gateway_mqtt(gateway, *pairs[0]),
            gateway_http(gateway, *pairs[1]),
        ]
