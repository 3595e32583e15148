"""A node that lies: a relay on loopback between a client and an honest node. It knows the protocol, and lies at one step.

    with Relays(world) as relays:
        cell = relays.open(step="send", lie="ok", seed=1)   # a client attaches to cell.url
        cell.told                                           # how often the lie was told

Before the lie and after it everything passes as the node says it. Some seconds after a lie its connection ends, as if the
client went on to another node. `lies.py` holds the catalogue.
"""
import asyncio
import random
import struct
import threading
import time

from tests.system.client.signet_client import capnp, envelope, mqtt
from tests.system.client.signet_client.client import ACK, DESKS, IDENTITY, INBOX, OUTBOX, RECEIPTS, SEAL, SESSION
from tests.system.trust import lies

STEPS_OF_TOPICS = {OUTBOX: "send", SESSION: "request", ACK: "acknowledge", SEAL: "prove"}
ANSWERS_ON = {
    "send": RECEIPTS,
    "look_up": IDENTITY,
    "publish": IDENTITY,
    "prove": SEAL,
    "request": None,
    "acknowledge": None,
}


class Packet:
    def __init__(self, raw, start):
        self.raw, self.kind, self.flags, self.body = raw, raw[0] >> 4, raw[0] & 15, raw[start:]

    def publish(self):
        """topic, packet id, payload: the same from both sides."""
        size = struct.unpack(">H", self.body[:2])[0]
        at = 2 + size
        packet_id = 0
        if self.flags >> 1 & 3:
            packet_id = struct.unpack(">H", self.body[at : at + 2])[0]
            at += 2
        cursor = mqtt._Cursor(self.body[at:])
        cursor.properties()
        return self.body[2 : 2 + size].decode(), packet_id, cursor.take(cursor.left())

    def id(self):
        return struct.unpack(">H", self.body[:2])[0]


async def read_packet(reader):
    raw = await reader.readexactly(1)
    size = shift = 0
    while True:
        byte = await reader.readexactly(1)
        raw += byte
        size |= (byte[0] & 127) << shift
        shift += 7
        if byte[0] < 128:
            return Packet(raw + await reader.readexactly(size), len(raw))


class Request:
    """What the client has asked, and what the node has answered so far."""

    def __init__(self, step, packet, packet_id=0, payload=b"", answers_on=None):
        self.step, self.packet, self.id, self.payload, self.answers_on = step, packet, packet_id, payload, answers_on
        self.answer = []

    def is_over(self, packet):
        """Takes an answer in. True: it was the last one. None: it is none."""
        mine = {
            "challenge": (mqtt.AUTH, mqtt.CONNACK),
            "login": (mqtt.CONNACK,),
            "renew": (mqtt.AUTH,),
            "subscribe": (mqtt.SUBACK,),
        }
        if self.step in mine:
            ends = packet.kind in mine[self.step]
        else:
            ends = packet.kind == mqtt.PUBACK and packet.id() == self.id
            if not ends and not (packet.kind == mqtt.PUBLISH and packet.publish()[0] == self.answers_on):
                return None
        if ends or self.step not in mine:
            self.answer.append(packet)
            return ends
        return None


class Conversation:
    """One connection through the relay."""

    def __init__(self, cell, client, node):
        self.cell, self.client, self.node = cell, client, node  # (reader, writer) each
        self.request = None
        self.is_silent = False
        self.held = []  # said after the next packet
        self.shift = 0  # added to the positions of all later deliveries
        self.position = 0  # the last one that was delivered
        self.first_delivery = None

    def say(self, *packets):
        for raw in packets:
            if not self.client[1].is_closing():
                self.client[1].write(raw)

    async def run(self):
        ends = [asyncio.create_task(self._listen()), asyncio.create_task(self._pass_on())]
        await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
        for task in ends:
            task.cancel()
        await asyncio.gather(*ends, return_exceptions=True)
        for _, writer in (self.client, self.node):
            writer.close()

    async def _listen(self):
        while True:
            packet = await read_packet(self.client[0])
            if packet.kind == mqtt.PUBACK and packet.id() >= lies.OWN_IDS:
                continue
            request = self._understand(packet)
            if request and self.cell.is_due(request.step):
                self.request = request
                if not lies.before(self, request):
                    self.request = None
                    self.cell.was_told(self)
                    continue
                if self.cell.lie == "early":
                    self.cell.was_told(self)
            self.node[1].write(packet.raw)
            await self.node[1].drain()

    def _understand(self, packet):
        cell = self.cell
        if packet.kind == mqtt.CONNECT:
            hello, cell.client_id = lies.read_hello(packet)
            cell.who = hello[2:34]
            return Request("challenge", packet)
        if packet.kind == mqtt.AUTH:
            return Request(
                "renew" if packet.body[0] == 0x19 else "login" if not cell.is_attached else "renewed", packet
            )
        if packet.kind == mqtt.SUBSCRIBE:
            return Request("subscribe", packet, packet.id())
        if packet.kind != mqtt.PUBLISH:
            return None
        topic, packet_id, payload = packet.publish()
        if topic in DESKS:  # lies about reading keys: clients/javascript/tests/private.test.js
            return None
        if topic == IDENTITY:
            asked = capnp.decode(envelope.IDENTITY_REQUEST, payload)
            step = "publish" if asked["which"] == "publish" else "look_up"
        else:
            step = STEPS_OF_TOPICS[topic]
        if topic == SESSION:
            asked = capnp.decode(envelope.REQUEST, payload)
            if asked["which"] == "renew":
                cell.tokens.append(asked["renew"])
        return Request(step, packet, packet_id, payload, ANSWERS_ON[step])

    async def _pass_on(self):
        while True:
            packet = await read_packet(self.node[0])
            if self.is_silent:
                continue
            said = self._hear(packet)
            self.say(*said)
            if said:
                held, self.held = self.held, []
                self.say(*held)
            await self.client[1].drain()

    def _hear(self, packet):
        """What the client is told instead of this packet."""
        cell = self.cell
        if packet.kind == mqtt.CONNACK:
            cell.is_attached = True
            if (cell.step, cell.lie) == ("read", "early") and not cell.told:  # before it is subscribed to
                cell.was_told(self)
                return [packet.raw, lies.message(self, 1)]
        if packet.kind == mqtt.PUBLISH:
            topic, packet_id, payload = packet.publish()
            if topic == INBOX:
                return self._deliver(packet, packet_id, payload)
            if topic == IDENTITY:
                versions = capnp.decode(envelope.IDENTITY_ANSWER, payload)["versions"]
                if versions:
                    cell.chains[envelope.H("identity", capnp.decode(envelope.VERSION, versions[0])["body"])] = versions
        if cell.step == "renew" and packet.kind == mqtt.SUBACK and not cell.reminded:
            cell.reminded = True  # an honest node says so when a session comes to its end
            return [packet.raw, lies.notice(expiring=int(time.time() * 1000) + 60_000)]
        if self.request:
            over = self.request.is_over(packet)
            if over is not None:
                if not over:
                    return []
                request, self.request = self.request, None
                if cell.lie != "early":
                    cell.was_told(self)
                return lies.instead(self, request, [each.raw for each in request.answer])
        return [packet.raw]

    def _deliver(self, packet, packet_id, payload):
        delivery = capnp.decode(envelope.DELIVERY, payload)
        places = lies.places(delivery)
        if self.shift:
            for place in places:
                place["position"] += self.shift
            payload = capnp.encode(envelope.DELIVERY, delivery)
            packet = Packet(*lies.whole(mqtt.publish(5, INBOX, payload, 1, packet_id)))
        self.position = places[-1]["position"]
        self.first_delivery = self.first_delivery or packet.raw
        if not self.cell.is_due("read"):
            return [packet.raw]
        self.cell.was_told(self)
        return lies.instead_of_delivery(self, packet, packet_id, delivery)


class Cell:
    """A client of its own, with one lie to hear at one step."""

    def __init__(self, world, step, lie, seed, occasions):
        self.world, self.step, self.lie = world, step, lie
        self.random = random.Random(f"{seed}/{step}/{lie}")
        self.left_out = self.random.randrange(occasions)  # so many times the truth first
        self.shows_what_it_was_given = self.random.random() < 0.5  # as if it had published it
        self.told = 0
        self.tokens = []  # what the client has signed to be let in
        self.chains = {}
        self.who = self.client_id = None
        self.is_attached = self.reminded = False

    def is_due(self, step):
        if step != self.step or self.told:
            return False
        self.left_out -= 1
        return self.left_out < 0

    def was_told(self, conversation):
        self.told += 1
        patience = 3.5 if self.lie in ("withhold", "silence") else 1.2
        asyncio.get_running_loop().call_later(patience, conversation.client[1].close)

    def tokens_ahead(self):
        """Logins that the client has signed for a time to come."""
        issued = [struct.unpack(">Q", lies.unbase64(token)[50:58])[0] for token in self.tokens]
        return [ms for ms in issued if ms > time.time() * 1000 + 300_000]

    @property
    def url(self):
        return f"mqtt://127.0.0.1:{self.port}"

    async def serve(self):
        self.server = await asyncio.start_server(self._answer, "127.0.0.1", 0, backlog=64)
        self.port = self.server.sockets[0].getsockname()[1]

    async def _answer(self, reader, writer):
        try:
            node = await asyncio.open_connection(*self.world.node.address)
            self.is_attached = False
            await Conversation(self, (reader, writer), node).run()
        except OSError:
            writer.close()


class Relays:
    """All cells, in a thread of their own."""

    def __init__(self, world):
        self.world = world
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()

    def open(self, step, lie, seed, occasions=1):
        """occasions: how often the client comes to this step at least."""
        cell = Cell(self.world, step, lie, seed, occasions)
        asyncio.run_coroutine_threadsafe(cell.serve(), self.loop).result()
        return cell
