"""What the workload and the operation of the gateway share: its process and its accounts."""
import concurrent.futures
import random
import re
import signal
import subprocess

from tests.system.support.forensics import count_marks
from tests.system.support.processes import Server, free_ports, poll
from tests.system.support.wills import leave_will
from tools.chaos import sandbox
from tools.chaos.chaos_cluster import binary

from .environment import Environment
from .gateway_clients import (
    IN_FLIGHT_MAX,
    Account,
    Client,
    HttpClient,
    HttpReceiver,
    HttpSender,
    MqttReceiver,
    MqttSender,
    Sender,
    WebhookReceiver,
    open_directly,
)
from .model import Finding, Message
from .people import REQUEST_TIMEOUT_S, Person, json_lines
from .topic_clients import TOPIC, TopicPublisher, TopicSubscriber

FLEET_SIZE = 30


class GatewayReader(Person):
    """An account that only receives. The checks treat it like any other reader."""

    def __init__(self, gateway: "Gateway", account: Account) -> None:
        super().__init__(gateway.env, account.name)
        self.gateway, self.permalink = gateway, account.permalink

    def attach(self) -> bool:
        self.gateway.follow_cluster()
        return True

    def read(self) -> None:
        self.gateway.check_running()


class Gateway(Server):
    """It begins with the release of the nodes."""

    def __init__(self, env: Environment) -> None:
        super().__init__(env.cluster.directory / "gateway.log")
        self.env, self.program = env, binary()
        self.home = env.cluster.directory / "home-gateway"
        self.mqtt_port, self.http_port, webhook_port = free_ports(3)
        self.urls, self.node_keys = self.present_urls(), env.node_keys()
        self.senders: list[Sender] = [
            MqttSender(env, self.add_account("qos1"), qos=1),
            MqttSender(env, self.add_account("qos2"), qos=2),
            HttpSender(env, self.add_account("poster")),
        ]
        self.clients: list[Client] = list(self.senders)
        self.readers: list[Person] = []
        self.will_account = self.add_account("wills")
        self.web = HttpClient(env, self.add_account("web", None, "--callbacks"))
        self.idle_accounts: list[Account] = []
        for name, receiver in ("subscriber", MqttReceiver), ("poller", HttpReceiver):
            account = self.add_account(name, privacy="preferred")
            self.readers.append(env.add(GatewayReader(self, account)))
            self.clients.append(receiver(env, account, self.readers[-1]))
        account = self.add_account("hooked", "preferred", "--webhook", f"http://127.0.0.1:{webhook_port}/")
        self.readers.append(env.add(GatewayReader(self, account)))
        self.clients.append(WebhookReceiver(env, account, self.readers[-1], webhook_port))
        self.fleet = [HttpSender(env, each) for each in self.add_fleet()]
        self.clients += self.fleet
        self.dashboard: TopicSubscriber | None = None
        env.cleanup.callback(self.close)
        self.start()
        for client in self.clients:
            client.thread.start()
        if not env.newer:
            self.add_topic_clients()

    def add_topic_clients(self) -> None:
        publisher = TopicPublisher(self.env, self.add_account("meter", "off", "--publish", TOPIC))
        dashboard = TopicSubscriber(self.env, self.add_account("dashboard", "off", "--subscribe", TOPIC), publisher)
        for client in publisher, dashboard:
            client.thread.start()
            self.clients.append(client)
        self.dashboard = dashboard

    def present_urls(self) -> str:
        return ",".join(node.url for node in self.env.cluster.nodes)

    def command(self, *words: object) -> list[str]:
        return [self.program, "gateway", *map(str, words), "--node", self.urls, "--home", str(self.home), "--json"]

    def execute(self, command: list[str]) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            command,
            env=self.env.cluster.environment(),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=120,
        )

    def add_account(self, name: str, privacy: str | None = None, *options: str) -> Account:
        privacy = privacy or self.env.rng.choice(("off", "preferred"))
        return self.add_accounts(name, "--privacy", privacy, *options)[0]

    def add_fleet(self) -> list[Account]:
        self.env.command("member", "add-gateway", self.run_offline("key"))
        file = self.env.cluster.directory / "fleet.csv"
        file.write_text("name\n" + "".join(f"fleet{number}\n" for number in range(FLEET_SIZE)))
        return self.add_accounts("--csv", file)

    def run_offline(self, *words: object) -> str:
        done = self.execute([self.program, "gateway", *map(str, words), "--home", str(self.home)])
        if done.returncode != 0:
            raise Finding(f"gateway-{words[0]}-fails", done.stderr)
        return done.stdout.strip()

    def add_accounts(self, *words: object) -> list[Account]:
        done = self.execute(self.command("add", *words, "--allow", "*"))
        if done.returncode != 0:
            raise Finding("gateway-add-fails", f"{words[0]}: {done.stderr}")
        return [
            Account(each["name"], each["permalink"], each["password"], self.mqtt_port, self.http_port)
            for each in json_lines(done.stdout)
        ]

    # --- its process

    def start(self, failpoint: str | None = None) -> None:
        self.spawn(
            self.command("run", "--mqtt", self.mqtt_port, "--http", self.http_port),
            env=self.env.cluster.environment() | ({"SIGNET_FAILPOINTS": failpoint} if failpoint else {}),
            preexec_fn=sandbox.die_with_parent,
        )

    def check_running(self) -> None:
        if not self.running():
            raise Finding("gateway-exits", f"the gateway has ended with {self.process.returncode}")

    def end_with(self, number: signal.Signals, expected_code: int) -> None:
        self.process.send_signal(number)
        if (code := self.process.wait(60)) != expected_code:
            raise Finding("gateway-exits", f"after {number.name}, the gateway has ended with {code}")

    def upgrade(self, program: str, kills: bool) -> None:
        self.end_with(*((signal.SIGKILL, -signal.SIGKILL) if kills else (signal.SIGTERM, 0)))
        self.program = program
        self.start()
        self.add_topic_clients()

    def follow_cluster(self) -> None:
        """Does what an operator does after a node got other keys, or was replaced."""
        if self.node_keys != self.env.node_keys():
            self.node_keys = self.env.node_keys()
            for pins in self.home / "clusters.json", self.home / "gateway/clusters.json":
                pins.unlink(missing_ok=True)
        if self.urls != self.present_urls():
            self.urls = self.present_urls()
            self.end_with(signal.SIGTERM, 0)
            self.start()

    def check_no_account_has_failed(self) -> None:
        with open_directly(f"http://127.0.0.1:{self.http_port}/metrics", timeout=20) as response:
            (restarts,) = re.findall(r"^signet_gateway_account_restarts_total (\S+)", response.read().decode(), re.M)
        if float(restarts) > 0:
            raise Finding("account-restarts", f"the gateway has restarted accounts {restarts} times")

    def close(self) -> None:
        for client in self.clients:
            client.is_stopped.set()
        self.shut_down()
        for client in self.clients:
            client.thread.join()

    # --- accounts that are newer than the backup

    def add_idle_account(self) -> None:
        self.idle_accounts.append(self.add_account(f"idle{len(self.idle_accounts)}", privacy="required"))
        for _ in range(self.env.rng.choice((0, 2))):
            self.rotate_keys(self.idle_accounts[-1])

    def rotate_keys(self, account: Account) -> None:
        home = str(self.home / "gateway")
        done = self.execute(
            [self.program, "id", "rotate", account.name, "--node", self.env.any_node().url, "--home", home]
        )
        if done.returncode != 0 or "not announced" in done.stderr:
            raise Finding("rotation-fails", f"{account.name}: {done.stderr}")

    def check_recipient_can_rotate(self) -> None:
        """No message to an account may be refused while its keys are rotated."""
        for _ in range(2):
            self.add_idle_account()
        recipient, author = self.idle_accounts[-2], HttpClient(self.env, self.idle_accounts[-1])
        path = f"/v1/messages/{recipient.permalink}"
        self.env.eventually(lambda: self.env.until("a first message", lambda: author.request("POST", path, "command")))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            rotation = pool.submit(self.rotate_keys, recipient)
            try:
                while not rotation.done():
                    author.request("POST", path, "command")
            finally:
                rotation.result()  # a failed rotation would be the cause of a refusal

    def check_idle_account_is_restored(self) -> None:
        """The newest idle account must be able to receive a private message, although no client has used it."""
        path = f"/v1/messages/{self.idle_accounts[-1].permalink}"
        self.end_with(signal.SIGTERM, 0)  # the gateway checks its accounts at its start, and then every minute
        self.start()
        self.add_idle_account()
        author = HttpClient(self.env, self.idle_accounts[-1])
        self.env.eventually(
            lambda: self.env.until("an idle account is written to", lambda: author.request("POST", path, "command")), 90
        )

    # --- its load

    def submit(self, rng: random.Random) -> None:
        """Gives one more message to each sender, and to one of the fleet, unless its backlog is full."""
        if self.dashboard:
            self.dashboard.submit(3)
        for sender in *self.senders, rng.choice(self.fleet):
            if len(sender.backlog) < (IN_FLIGHT_MAX if isinstance(sender, MqttSender) else 3):
                sender.submit(rng.choice(self.readers) if rng.random() < 0.5 else self.env.any_reader(rng))

    def leave_stored_will(self, rng: random.Random) -> Message:
        """Returns once the gateway has stored a will that is due within a few seconds."""
        account, reader = self.will_account, rng.choice(self.readers)
        message = self.env.model.begin("gateway", account.name, [reader.name])
        self.env.until("the gateway listens", lambda: HttpClient(self.env, account).request("GET", "/openapi.json"))
        leave_will(self.mqtt_port, account, "device", f"to/{reader.permalink}", message.token, rng.randint(2, 6))
        store = self.home / "gateway/store"
        self.env.until("the will is stored", lambda: message.delivered or count_marks(store, message.token.encode()))
        self.end_with(signal.SIGTERM, 0)  # completes the commit
        self.start()
        return message

    def is_drained(self) -> bool:
        has_backlog = any(sender.backlog for sender in (*self.senders, *self.fleet))
        return not has_backlog and (not self.dashboard or self.dashboard.is_drained())

    def drains(self) -> bool:
        return bool(poll(self.is_drained, REQUEST_TIMEOUT_S))
