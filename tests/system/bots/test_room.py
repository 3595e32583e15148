"""bots/room on three nodes: one message to many, read by each of our clients, with the signature of who said it."""
import base64
import json
import unittest

from tests.system.bots.cluster_bots import BOTS
from tests.system.support.cluster import Cluster
from tests.system.support.node import javascript
from tests.system.support.talking import Talking
from tests.system.support.visitors import envelope

APP = """
const store = memoryStore()
for (const text of ['one', 'two']) {
  const me = await Signet.open({ url: given[0], store })
  const heard = new Promise((resolve) => me.on('message', (message) => { if (message.toMany) resolve(JSON.parse(message.text)) }))
  for (const type of ['Join', 'Say']) await me.send(given[1], JSON.stringify({ room: 'r', text }), { type })
  const { signed } = await heard
  const said = await me.openSigned(signed)
  const forged = Buffer.from(Buffer.from(signed, 'base64url').toString('latin1').replace(`"${text}"`, '"six"'), 'latin1').toString('base64url')
  console.log(said.from === me.permalink, said.to === given[1], JSON.parse(said.text).text, await me.openSigned(forged).catch(({ code }) => code))
  await me.close()
}
"""


class Room(Talking):
    def wish(self, client, kind, **fields):
        lane = self.lanes.setdefault(client, client.lane(bytes.fromhex(self.bot)))
        client.send(envelope.Batch(client.key, [lane.next(json.dumps({"room": "r", **fields}).encode(), kind=kind)]))
        return client.messages(1)[0]

    def test_members_get_what_is_stored_once(self):
        cluster = self.enterContext(Cluster("abc"))
        self.signet, self.node, self.lanes = cluster.signet, cluster["a"], {}
        self.bot = self.order("bot", "deploy", BOTS / "bot_room")[-1]["identity"]
        members = [self.attach(each) for each in cluster.members]
        for each in members:
            self.wish(each, "Join")
        self.meet()
        self.send("alice", "room", '{"room":"r"}', "--type", "Join")
        self.talk("inbox", "--as", "alice", "--follow", "--limit", 1)
        self.assertEqual(
            javascript(APP, self.node.url, self.bot).splitlines(),
            [f"true true {text} bad_signature" for text in ("one", "two")],
        )
        heard = [each.messages(2) for each in members]
        self.assertEqual(len({each["link"] for messages in heard for each in messages}), 2)
        signed = base64.urlsafe_b64decode(json.loads(heard[0][1]["content"])["signed"] + "==")
        self.assertIn(
            b"two",
            envelope.read_delivery(signed, bytes.fromhex(self.bot), members[0].cluster, members[0].key_is_authors)[0][
                "content"
            ],
        )

        self.wish(members[0], "Join", room="other")
        self.wish(members[0], "Say", room="other", text="a gap in the lane for the rest")
        self.wish(members[1], "Leave")
        self.wish(members[0], "Say", text="three")
        self.assertEqual(self.wish(members[1], "Leave")["content"], b"Left: r")
        read = self.talk("inbox", "--as", "alice")
        self.assertEqual([(each["n"], each["verified"]) for each in read], [(1, True), (2, True), (4, True)])
        self.talk("seal", read[0]["index"], "--as", "alice", "--wait", 30)
        self.assertNotEqual(
            self.signet("seal", read[0]["index"], "--as", "bob", "--node", self.node.url, check=False).returncode, 0
        )
        self.talk("erase", "--inbox", "--as", "alice")
        self.assertEqual(self.inbox("alice"), ["gone"] * 4)
        self.assertEqual(json.loads(members[2].messages(1)[0]["content"])["text"], "three")
        for who, turns in (("room/r", 11), (members[0].identity.permalink.hex(), 4)):
            replayed = self.order("replay", "--bot", "room", "--user", who)
            self.assertIn(len(replayed), (turns - 1, turns))  # the answer to alice is on its way out
        for each in cluster.members:
            each.stop()
            each.verify()


if __name__ == "__main__":
    unittest.main()
