"""Files in the clear, as docs/protocol.md, section 18, says."""
import json

from .client import FILE
from .envelope import Batch, H, Refused


def cut(whole, size):
    return [whole[at : at + size] for at in range(0, max(len(whole), 1), size)]


class File:
    def __init__(self, owner, content, announced_size=None):
        self.owner, self.content, self.size = owner, content, announced_size or len(content)
        self.blocks = [b""]
        for chunks in cut(cut(content, 16384), 512):
            page = b"".join(H("block", each) for each in chunks)
            self.blocks[0] += H("block", page)
            self.blocks += [page, *chunks]
        self.root = H("block", self.blocks[0])
        self.id = H("file", owner + self.root + self.size.to_bytes(8, "big")).hex()

    def begin(self, client):
        return client.ask_desk(FILE, begin=self.root.hex(), size=self.size)

    def put(self, client, first, count=1):
        return client.ask_desk(FILE, b"".join(self.blocks[first : first + count]), put=self.id, first=first)

    def upload(self, client, count=15):
        answer = self.begin(client)
        while not answer.get("stored"):
            if answer.get("error") not in (None, "not_leader", "unknown_outcome"):
                raise Refused(answer["error"])
            answer = (
                self.put(client, answer["have"], count)
                if answer.get("have", len(self.blocks)) < len(self.blocks)
                else self.begin(client)
            )
        return self

    def card(self):
        return json.dumps({"name": "scan", "size": self.size, "owner": self.owner.hex(), "root": self.root.hex()})

    def send(self, client, to):
        """As the first message of a lane. Gives its outcome."""
        body = client.lane(to).next(self.card().encode(), kind="signet.file", cargo={"file": bytes.fromhex(self.id)})
        return client.send(Batch(client.key, [body]))[0]["outcomes"][0]["code"]

    def fetch(self, client):
        """Gives "whole", or why not."""
        for first in range(0, len(self.blocks), 15):
            answer = client.ask_desk(FILE, get=self.id, first=first, count=15)
            if answer.get("bytes", b"") != b"".join(self.blocks[first : first + 15]):
                return answer.get("error", "other bytes")
        return "whole"
