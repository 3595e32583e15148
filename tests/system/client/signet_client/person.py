"""A client that believes only what is proved, and comes back: what docs/protocol.md, 13.1, asks of every client."""
import time

from . import capnp, envelope, seals
from .client import IDENTITY, INBOX, RECEIPTS, SEAL, SESSION, Client, LoginRefused
from .envelope import Refused
from .mqtt import Closed, Timeout

# The last three: what a node sends cannot be read.
PROBLEMS = (Refused, Closed, Timeout, LoginRefused, capnp.Malformed, LookupError, ValueError)


class Reader:
    """Which messages are new: positions are a node's word, lanes are signed."""

    def __init__(self):
        self.lanes = {}  # signing key -> (n, link) of the last message that was taken

    def begin(self):
        """The inbox is read from its beginning."""
        self.position, self.shown = 0, {}

    def take(self, entry):
        """True: it is new. Refused: a node that tells the truth would not show it here."""
        if entry["position"] != self.position + 1:
            raise Refused(f"position {entry['position']} after {self.position}")
        self.position += 1
        key, (n, link) = entry["key"], self.shown.get(entry["key"], (0, b""))
        if entry["n"] != n + 1 or entry["previous"] != link:
            raise Refused(f"message {entry['n']} after {n}")
        self.shown[key] = (entry["n"], entry["link"])
        if entry["n"] <= self.lanes.get(key, (0,))[0]:
            return False
        self.lanes[key] = self.shown[key]
        return True


class Person:
    """An identity with one device. Each call goes on until it is done; `problems` says what happened meanwhile."""

    def __init__(self, address, identity, timeout=2.5):
        self.address, self.identity, self.timeout = address, identity, timeout
        self.client = self.node_key = self.cluster = None
        self.reader, self.inbox, self.problems = Reader(), [], []
        self.lanes = {}  # recipient -> Lane
        self.client_id = "p" + identity.permalink.hex()[:12]

    def close(self):
        if self.client:
            self.client.close()
        self.client = None

    def _attached(self):
        if self.client:
            return self.client
        client = Client(self.address, self.identity, client_id=self.client_id, node_key=self.node_key, auto_ack=False)
        try:
            client.login(timeout=self.timeout)
            if self.cluster not in (None, client.cluster):
                raise Refused("another cluster")
            client.subscribe([RECEIPTS, SESSION, IDENTITY, SEAL], timeout=self.timeout)
            client.ask(deliverFrom=1, timeout=self.timeout)
            self.reader.begin()
            client.subscribe([INBOX], timeout=self.timeout)
        except BaseException:
            client.close()
            raise
        self.client, self.node_key, self.cluster = client, client.node_key, client.cluster
        return client

    def until(self, what, attempts=8):
        for attempt in range(attempts):
            try:
                return what(self._attached())
            except PROBLEMS as problem:
                self.problems.append("delay" if isinstance(problem, (Closed, Timeout)) else str(problem))
                self.close()
                time.sleep(0.1 * attempt)
        raise Refused(f"not done after {attempts} attempts: {self.problems}")

    def send(self, recipient, text):
        """Returns when there is proof that the cluster has accepted it."""
        cluster = self.until(lambda client: client.cluster)
        lane = self.lanes.setdefault(recipient, envelope.Lane(cluster, self.identity.permalink, recipient))
        body = lane.next(text.encode())  # the same bytes until then, whatever is said of them

        def publish(client):
            batch = envelope.Batch(client.key, [body])
            receipt, _ = client.send(batch, timeout=self.timeout)
            outcome = receipt["outcomes"][0] if receipt["outcomes"] else {"code": receipt["problem"]}
            if outcome["code"] not in ("accepted", "duplicate"):
                raise Refused(f"receipt: {outcome['code']}")
            self._prove(client, batch.links[0], outcome["index"])

        self.until(publish)

    def _prove(self, client, link, index):
        seal, _ = client.ask_proof(index=index, message=link.hex(), timeout=self.timeout)
        if "error" in seal:
            raise Refused(f"no seal: {seal['error']}")
        if (
            seal["message"] != link.hex()
            or seal["log"]["index"] != index
            or seal["head"]["cluster"] != client.cluster.hex()
        ):
            raise Refused("the seal of something else")
        seals.check_seal(seal, {self.node_key})

    def read(self, count):
        """Waits for so many messages altogether."""

        def pull(client):
            while len(self.inbox) < count:
                for entry in client.messages(1, timeout=self.timeout):
                    if self.reader.take(entry):
                        self.inbox.append(entry["content"].decode())
                client.acknowledge(self.reader.position)

        self.until(pull)
        return self.inbox

    def look_up(self, permalink):
        return self.until(lambda client: client.look_up(permalink))

    def publish(self, version):
        """Done when another connection shows it, too: a node can keep to itself what it was given."""

        def ask(client):
            answer, _ = client.ask_identity(publish=version, timeout=self.timeout)
            if answer["code"] != "ok":
                raise Refused(answer["code"])

        def is_there(client):
            answer, _ = client.ask_identity(byPermalink=self.identity.permalink, timeout=self.timeout)
            envelope.check_chain(self.identity.permalink, answer["versions"])
            return version in answer["versions"]

        self.until(ask)
        self.close()
        while not self.until(is_there):
            self.until(ask)
            self.close()

    def renew(self):
        self.until(lambda client: client.reauthenticate(timeout=self.timeout))
