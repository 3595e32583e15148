"""Sections 2.5, 16.1 and 16.3 of docs/protocol.md with PyNaCl. Shares no code with the clients.

As a program it checks that private/boxes.json is what it makes, and opens it; with --write it makes the file.
"""
import hashlib
import json
import pathlib
import struct
import sys

from nacl import bindings as sodium
from nacl.exceptions import CryptoError
from nacl.signing import SigningKey, VerifyKey

FILE = pathlib.Path(__file__).with_name("private") / "boxes.json"


def digest(label, content):
    return hashlib.blake2b(f"signet/v1/{label}\0".encode() + content, digest_size=32).digest()


def make_reader(seed, cluster, who, key, step=1, time=1700000000000, reads=1):
    device = SigningKey(seed)
    said = b"\1" + who + bytes(device.verify_key) + struct.pack(">QQI", step, time, reads) + key
    return said + device.sign(b"signet/v1/reader\0" + cluster + said).signature


def key_in(record, cluster):
    VerifyKey(record[33:65]).verify(b"signet/v1/reader\0" + cluster + record[:117], record[117:])
    return record[85:117]


def place_bytes(clusterId, author, recipient, signingKey, n, previous, timeMs, expiresMs):
    return clusterId + author + recipient + signingKey + struct.pack(">Q32sQQ", n, previous, timeMs, expiresMs)


def head_for(k, keys):
    """Sealed boxes by hand, with passing keys that follow from K, so that vectors stay the same."""
    out = bytes([1, len(keys)])
    for key in keys:
        public, secret = sodium.crypto_box_seed_keypair(digest("leaf", k + key))
        out += (
            key[:4] + public + sodium.crypto_box(k, hashlib.blake2b(public + key, digest_size=24).digest(), key, secret)
        )
    return out


def padded(body, *fields):
    plain = b"".join(bytes([len(each)]) + each for each in fields) + body + b"\x80"
    return plain + bytes(-len(plain) % (256 if len(plain) <= 256 else 1 << len(plain).bit_length() - 4))


def make_box(k, head, place, plain):
    bound = k + place_bytes(**place) + head
    return (
        head
        + digest("private-check", bound)
        + sodium.crypto_aead_chacha20poly1305_ietf_encrypt(plain, None, bytes(12), digest("private-key", bound))
    )


def open_box(box, place, secret, k=None):
    """(body, type, content type, thread, reply), or the name of what is wrong."""
    if box[:1] not in b"\1\2":
        return "unknown_format"
    size = 33 if box[:1] == b"\2" else 2 + 84 * int.from_bytes(box[1:2])
    if not 2 < size <= 2 + 84 * 32 or len(box) < size + 48:
        return "truncated"
    public = sodium.crypto_scalarmult_base(secret)
    slots = [box[at + 4 : at + 84] for at in range(2, size, 84) if box[at : at + 4] == public[:4]]
    if not (slots if box[0] == 1 else k and digest("private-name", k)[:16] == box[1:17]):
        return "not_for_this_device"
    problem = "bad_key"
    try:
        bound = (
            (sodium.crypto_box_seal_open(slots[0], public, secret) if box[0] == 1 else k)
            + place_bytes(**place)
            + box[:size]
        )
        if digest("private-check", bound) != box[size : size + 32]:
            return "moved"
        problem = "damaged"
        rest = sodium.crypto_aead_chacha20poly1305_ietf_decrypt(
            box[size + 32 :], None, bytes(12), digest("private-key", bound)
        ).rstrip(b"\0")
        problem, fields = "bad_contents", []
        for _ in range(4):
            fields.append(rest[1 : 1 + rest[0]])
            rest = rest[1 + rest[0] :]
        is_good = all(len(each) <= 128 and "\0" not in each.decode() for each in fields[:2]) and all(
            len(each) in (0, 32) for each in fields[2:]
        )
        return (rest[:-1], *fields) if is_good and rest[-1] == 0x80 else problem
    except (CryptoError, IndexError, UnicodeError):
        return problem


def make_vectors():
    k, secret, other, seed, author, recipient, signer, link = (
        bytes([byte]) * 32 for byte in b"\x11\x22\x33\x44\xa1\xb2\xd4\xe5"
    )
    place = dict(
        clusterId=b"\xc1" * 16,
        author=author,
        recipient=recipient,
        signingKey=signer,
        n=2,
        previous=link,
        timeMs=1700000000000,
        expiresMs=0,
    )
    key = sodium.crypto_scalarmult_base(secret)
    head = head_for(k, [key, sodium.crypto_scalarmult_base(other)])
    text = (b"hello", b"text", b"", b"", b"")
    good = []
    for its_head, contents in (
        (head, text),
        (head, (bytes(300), "größe".encode(), b"image/png", link, other)),
        (head, (b"",) * 5),
        (b"\2" + digest("private-name", k)[:16] + bytes(range(16)), text),
    ):
        body, kind, media, thread, reply = contents
        good.append(
            dict(
                head=its_head,
                box=make_box(k, its_head, place, padded(*contents)),
                contents=dict(type=kind.decode(), contentType=media.decode(), thread=thread, replyTo=reply, bytes=body),
            )
        )
        assert open_box(good[-1]["box"], place, secret, k) == contents
    box = good[0]["box"]
    bad = [
        dict(what=name, place={name: value + 1 if isinstance(value, int) else b"\7" + value[1:]}, reason="moved")
        for name, value in place.items()
    ]
    bad += [
        dict(what=what, box=box[:at] + bytes([box[at] ^ 64]) + box[at + 1 :], reason=reason)
        for what, at, reason in (
            ("kind", 0, "unknown_format"),
            ("count", 1, "truncated"),
            ("name of the key", 2, "not_for_this_device"),
            ("sealed key", 50, "bad_key"),
            ("slot of another", 100, "moved"),
            ("check", 170, "moved"),
            ("ciphertext", 210, "damaged"),
            ("tag", len(box) - 1, "damaged"),
        )
    ]
    bad += [
        dict(what=what, box=changed, reason=reason)
        for what, changed, reason in (
            ("empty", b"", "truncated"),
            ("no tag", box[:217], "truncated"),
            ("longer", box + b"\0", "damaged"),
            ("a reader left out", b"\1\1" + box[2:86] + box[170:], "moved"),
            ("another K for one", head_for(other, [key, key])[:86] + box[86:], "moved"),
        )
    ]
    bad += [
        dict(what=what, box=make_box(k, head, place, plain), reason="bad_contents")
        for what, plain in (
            ("no padding", b"\0\0\0\0a"),
            ("long field", b"\0\0\0\1\x80"),
            ("not UTF-8", b"\1\xff\0\0\0\x80"),
            ("short link", b"\0\0\1a\0\x80"),
        )
    ]
    for each in bad:
        assert open_box(each.get("box", box), place | each.get("place", {}), secret) == each["reason"], each["what"]
    paper = recipient + bytes(range(20))
    bits = int.from_bytes(paper + digest("recovery", paper + b"\0")[:3])
    digits = "".join("0123456789ABCDEFGHJKMNPQRSTVWXYZ"[bits >> shift & 31] for shift in range(435, -1, -5))
    return dict(
        k=k,
        reading_secret=secret,
        place=place,
        good=good,
        bad=bad,
        reader=dict(
            seed=seed,
            step=1,
            time=1700000000000,
            reads=1,
            key=key,
            record=make_reader(seed, place["clusterId"], recipient, key),
        ),
        paper=dict(
            text="-".join(digits[at : at + 4] for at in range(0, 88, 4)),
            sign_key=bytes(SigningKey(digest("recovery", paper + b"\1")).verify_key),
        ),
    )


if __name__ == "__main__":
    made = json.dumps(make_vectors(), indent=1, default=bytes.hex) + "\n"
    if sys.argv[1:] == ["--write"]:
        FILE.write_text(made)
    sys.exit(0 if FILE.read_text() == made else "private/boxes.json is not what boxes.py makes")
