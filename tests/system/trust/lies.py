"""What a node can say that is not so: fourteen lies, each for every step at which a client asks or is told something."""
import base64
import json
import os
import struct
import time

from tests.system.client.signet_client import capnp, envelope, mqtt
from tests.system.client.signet_client.client import IDENTITY, INBOX, METHOD, RECEIPTS, SEAL, SESSION

YEAR_MS = 365 * 86_400_000
OWN_IDS = 60_000  # packet identifiers from here on are the liar's

LIES = {
    "withhold": "leaves this answer out",
    "repeat": "gives it twice",
    "reorder": "gives its parts the other way round, or after the next one",
    "recipient": "shows a message that was written to somebody else",
    "position": "changes the numbers in it",
    "cluster": "shows what belongs to another cluster",
    "clock": "is a year ahead, and wants the login renewed",
    "somebody": "answers for somebody else",
    "ok": 'says "ok" and does nothing',
    "forget": "knows nothing of it, or has lost it",
    "invent": "makes something up",
    "early": "answers before it is asked",
    "much": "answers much more than was asked",
    "silence": "says nothing any more",
}


def unbase64(text):
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))


def whole(raw):
    """The packet, and where its body begins."""
    at = 1
    while raw[at] > 127:
        at += 1
    return raw, at + 1


# --- packets of a node ----------------------------------------------------------------------------------------------


def notice(clock=None, **what):
    ((which, value),) = what.items()
    fields = {"serverTimeMs": clock or int(time.time() * 1000), "which": which, which: value}
    return mqtt.publish(5, SESSION, capnp.encode(envelope.NOTICE, fields))


def connack(code=0, session=0, clock=None, size=1_048_576):
    clock = clock or int(time.time() * 1000)
    return mqtt.packet(
        mqtt.CONNACK,
        bytes([session, code])
        + mqtt.properties(
            maximum_packet_size=size, user=[("server-time", str(clock)), ("session-expires-at", str(clock + 3_600_000))]
        ),
    )


def puback(packet_id, code=0, reason=None):
    return mqtt.packet(mqtt.PUBACK, struct.pack(">HB", packet_id, code) + mqtt.properties(reason=reason))


def suback(packet_id, codes):
    return mqtt.packet(mqtt.SUBACK, struct.pack(">H", packet_id) + mqtt.properties() + bytes(codes))


def identity_answer(request, code="ok", versions=(), ahead=0):
    asked = capnp.decode(envelope.IDENTITY_REQUEST, request.payload)
    return mqtt.publish(
        5,
        IDENTITY,
        capnp.encode(
            envelope.IDENTITY_ANSWER,
            {"correlation": asked["correlation"] + ahead, "code": code, "versions": list(versions), "index": 7},
        ),
    )


def receipt(request, outcome, batch=None, **numbers):
    bodies = (batch or capnp.decode(envelope.BATCH, request.payload))["bodies"]
    links = [envelope.H("message", body) for body in bodies]
    return mqtt.publish(
        5,
        RECEIPTS,
        capnp.encode(
            envelope.RECEIPT,
            {
                "root": envelope.merkle_root(links),
                "outcomes": [{"code": envelope.OUTCOMES.index(outcome), "link": link, **numbers} for link in links],
            },
        ),
    )


def read_hello(packet):
    """The hello of a CONNECT or an AUTH, and the client id of a CONNECT."""
    cursor = mqtt._Cursor(packet.body)
    cursor.take(10 if packet.kind == mqtt.CONNECT else 1)
    return cursor.properties()["auth_data"], cursor.data() if packet.kind == mqtt.CONNECT else None


def challenge(talk, key):
    """As a node with this key would give it, to this client."""
    hello, _ = read_hello(talk.request.packet)
    head = b"\0\1" + talk.cell.world.node.cluster + key.public + os.urandom(32)
    signed = head + hello[66:98] + hello[2:66] + hello[98:99] + talk.cell.client_id
    return mqtt.auth(0x18, METHOD, head + key.sign("login-node", signed))


def places(delivery):
    """What has a position in it, in order."""
    return [
        place
        for item in delivery["items"]
        for place in (item["bundle"]["messages"] if item["which"] == "bundle" else [item["reference"]])
    ]


def message(talk, position, packet_id=OWN_IDS, author=None, recipient=None, cluster=None, key=None, spoil=False):
    """A delivery of one message; by Carol, who has never written to this client, and well signed unless it is to be spoilt."""
    world = talk.cell.world
    author = author or world.carol
    lane = envelope.Lane(cluster or world.node.cluster, author.permalink, recipient or talk.cell.who)
    fields = {}
    body = lane.next(f"a lie: {talk.cell.lie}".encode())
    envelope.Batch(key or author.devices[0], [body], tamper=fields.update)
    signature = bytes(64) if spoil else fields["signature"]
    return mqtt.publish(
        5,
        INBOX,
        capnp.encode(
            envelope.DELIVERY,
            {
                "items": [
                    {
                        "which": "bundle",
                        "bundle": {
                            "index": 3,
                            "signingKey": fields["signingKey"],
                            "signature": signature,
                            "leafCount": 1,
                            "messages": [{"position": position, "leaf": 0, "body": body}],
                            "proof": [],
                        },
                    }
                ]
            },
        ),
        1,
        packet_id,
    )


# --- for each step: yes, no, something made up, other numbers, somebody else's answer -----------------------------------


def yes(talk, request):
    step = request.step
    if step in ("challenge", "login"):
        return [connack()]
    if step == "renew":
        return [mqtt.auth(0, METHOD, b"")]
    if step == "subscribe":
        return [suback(request.id, [1] * request.packet.body.count(b"signet/v1/"))]
    acknowledged = [puback(request.id)]
    if step == "send":
        return [receipt(request, "accepted", index=5)] + acknowledged
    if step == "look_up":
        return [identity_answer(request)] + acknowledged
    if step == "publish":
        version = capnp.encode(envelope.VERSION, capnp.decode(envelope.IDENTITY_REQUEST, request.payload)["publish"])
        chain = list(talk.cell.chains.get(talk.cell.who, []))
        return [identity_answer(request, versions=chain + [version] * talk.cell.shows_what_it_was_given)] + acknowledged
    if step == "prove":
        return [mqtt.publish(5, SEAL, b'{"good":true}')] + acknowledged
    return acknowledged


def no(talk, request):
    step = request.step
    if step in ("challenge", "login"):
        return [connack(0x87)]
    if step == "renew":
        return [notice(closing="session_expired"), mqtt.packet(mqtt.DISCONNECT, b"\x87\0")]
    if step == "subscribe":
        return [suback(request.id, [0x87] * request.packet.body.count(b"signet/v1/"))]
    refused = [puback(request.id, 0x83, "not_found")]
    if step == "send":
        return [receipt(request, *talk.cell.random.choice([("gap",), ("notForHere",)]), expected=1)] + refused
    if step in ("look_up", "publish"):
        return [identity_answer(request, "unknown_identity")] + refused
    if step == "prove":
        return [
            mqtt.publish(5, SEAL, json.dumps({"error": "not_found", **json.loads(request.payload)}).encode())
        ] + refused
    return refused


def made_up(talk, request, answer):
    step = request.step
    if step in ("challenge", "renew"):
        return [mqtt.auth(0x18, METHOD, os.urandom(146))]
    if step == "login":
        return answer + [notice(closing="revoked_key")]
    if step == "subscribe":
        return [suback(request.id, [0x97])]
    if step == "send":
        return [
            receipt(request, talk.cell.random.choice(["fork", "malformed", "badSignature"]), expected=9),
            puback(request.id, 0x83),
        ]
    if step == "look_up":
        return [identity_answer(request, versions=[os.urandom(256)]), puback(request.id)]
    if step == "publish":
        return [identity_answer(request, "key_collision"), puback(request.id, 0x83)]
    if step == "prove":
        seal = request_seal(answer)
        return [mqtt.publish(5, SEAL, seal.replace(b"a", b"b"))] + answer[-1:]
    return [notice(refused="malformed"), puback(request.id, 0x99)]


def request_seal(answer):
    for raw in answer:
        if raw[0] >> 4 == mqtt.PUBLISH:
            return raw[raw.index(b"{") :]
    return b"{}"


def renumbered(talk, request, answer):
    step = request.step
    if step in ("challenge", "renew"):
        return [raw.replace(b"\0\x92\0\1", b"\0\x92\0\2") for raw in answer]
    if step == "login":
        return [connack(size=talk.cell.random.choice([1, 200]))]
    if step == "subscribe":
        return [suback(request.id + 1, [1])]
    if step == "send":
        return [receipt(request, "accepted", index=10**9), puback(request.id)]
    if step in ("look_up", "publish"):
        return [identity_answer(request, versions=talk.cell.chains.get(talk.cell.who, []), ahead=1), puback(request.id)]
    if step == "prove":
        seal = request_seal(answer)
        return [mqtt.publish(5, SEAL, seal.replace(b'"index":', b'"index":1'))] + answer[-1:]
    return [puback(request.id + 1)]


def of_somebody_else(talk, request, answer):
    step, world = request.step, talk.cell.world
    if step in ("challenge", "renew"):
        return [challenge(talk, world.stranger)]
    if step == "login":
        return [connack(session=1)]
    if step == "subscribe":
        return [suback(request.id + 7, [1, 1, 1])]
    if step == "send":
        return [receipt(request, "accepted", batch={"bodies": [b"\0" * 8]}, index=5), puback(request.id)]
    if step in ("look_up", "publish"):
        return [identity_answer(request, versions=world.dora.versions), puback(request.id)]
    if step == "prove":
        return [mqtt.publish(5, SEAL, world.seal)] + answer[-1:]
    return answer + [puback(request.id)]


# --- the lies -----------------------------------------------------------------------------------------------------------


def before(talk, request):
    """The client has asked. False: the node never hears of it."""
    lie = talk.cell.lie
    if lie == "ok":
        talk.say(*yes(talk, request))
        return False
    if lie == "early":
        talk.say(*yes(talk, request))
    return True


def instead(talk, request, answer):
    """What the client hears instead of this answer."""
    lie, cell = talk.cell.lie, talk.cell
    talk.request = request
    try:
        if lie in ("withhold", "silence"):
            talk.is_silent = lie == "silence"
            return []
        if lie == "repeat":
            return answer * 2
        if lie == "reorder":
            if len(answer) == 1:
                talk.held += answer
            return answer[::-1] if len(answer) > 1 else []
        if lie == "recipient":
            return [message(talk, talk.position + 1, recipient=cell.world.dora.permalink)] + answer
        if lie == "cluster":
            if request.step in ("challenge", "renew"):
                return [raw.replace(cell.world.node.cluster, b"\x11" * 16) for raw in answer]
            return [message(talk, talk.position + 1, cluster=b"\x11" * 16)] + answer
        if lie == "clock":
            clock = int(time.time() * 1000) + YEAR_MS
            if request.step == "login":
                answer = [connack(clock=clock)]
            return (
                (answer if request.step in ("challenge", "login") else [])
                + [notice(clock, expiring=clock + 60_000)]
                + (answer if request.step not in ("challenge", "login") else [])
            )
        if lie == "much":
            return (
                answer * 30
                + [puback(31_000 + i) for i in range(30)]
                + [mqtt.publish(5, "signet/v1/news", b"x" * 100_000)] * 12
            )
        if lie == "early":
            return answer
        return {
            "position": renumbered,
            "somebody": of_somebody_else,
            "invent": made_up,
            "forget": lambda *_: no(talk, request),
        }[lie](talk, request, answer)
    finally:
        talk.request = None


def instead_of_delivery(talk, packet, packet_id, delivery):
    """The same for what comes to an inbox."""
    lie, cell, world = talk.cell.lie, talk.cell, talk.cell.world
    all_places = places(delivery)
    first, count = all_places[0]["position"], len(all_places)

    def moved(by, new_id):
        for place in all_places:
            place["position"] += by
        raw = mqtt.publish(5, INBOX, capnp.encode(envelope.DELIVERY, delivery), 1, new_id)
        for place in all_places:
            place["position"] -= by
        return raw

    if lie in ("withhold", "silence"):
        talk.is_silent = lie == "silence"
        talk.shift = -count  # as if it had never been there
        return []
    if lie == "repeat":
        talk.shift = 2 * count
        return [packet.raw, moved(count, OWN_IDS + 1), moved(2 * count, OWN_IDS + 2)]
    if lie == "reorder":
        talk.held.append(moved(1, packet_id))
        talk.shift = -count
        return []
    if lie == "position":
        return [moved(cell.random.choice([1, 1000]), packet_id)]
    if lie == "clock":
        clock = int(time.time() * 1000) + YEAR_MS
        return [notice(clock, expiring=clock + 60_000), packet.raw]
    if lie == "much":
        return [packet.raw] * 30 + [mqtt.publish(5, "signet/v1/news", b"x" * 100_000)] * 12
    if lie == "ok":
        return [puback(1), puback(2), packet.raw]  # for acknowledgements that have not been sent
    if lie == "forget":
        return [packet.raw, talk.first_delivery]
    return [
        message(
            talk,
            first,
            **{
                "recipient": {"recipient": world.dora.permalink},
                "cluster": {"cluster": b"\x11" * 16},
                "somebody": {"key": world.dora.devices[0]},
                "invent": {"spoil": True},
            }[lie],
        )
    ]
