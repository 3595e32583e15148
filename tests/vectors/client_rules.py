"""Section 13.1 of docs/protocol.md: what a client must check although it is well-formed and well signed."""


class Reader:
    """An inbox, read from its beginning."""

    def __init__(self, who, cluster, sign_keys):
        self.who, self.cluster, self.sign_keys = who, cluster, sign_keys
        self.position, self.lanes = 0, {}

    def find_lie(self, position, key, link, body):
        """The name of the check that finds out that this message cannot stand here; None: it can. body: of MessageBody."""
        n, previous = int(body["n"]), bytes(body.get("previous", b""))
        last = self.lanes.get(key, (0, b""))
        checks = {
            "position": position == self.position + 1,
            "recipient": bytes(body["recipient"]) == self.who,
            "cluster": bytes(body["clusterId"]) == self.cluster,
            "author": key in self.sign_keys.get(bytes(body["author"]), ()),
            "once": n > last[0],
            "order": (n - 1, previous) == last,
        }
        for name, holds in checks.items():
            if not holds:
                return name
        self.position, self.lanes[key] = position, (n, link)
        return None


def is_receipt_for(receipt, root, links):
    return receipt["root"] == root.hex() and [line["link"] for line in receipt["outcomes"]] == [
        link.hex() for link in links
    ]


def goes_on_from(known, shown):
    """Does a chain hold what a client has seen of it, or published?"""
    return shown[: len(known)] == known


def is_seal_of(seal, asked, cluster):
    return (seal["message"], seal["log"]["index"], seal["head"]["cluster"]) == (
        asked["message"],
        asked["index"],
        cluster,
    )
