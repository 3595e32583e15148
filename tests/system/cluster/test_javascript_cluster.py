"""The client library for JavaScript at a cluster of three: it goes on at another node when its own one is killed."""
import pathlib
import subprocess
import sys
import time
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "support"))
from cluster import Cluster  # noqa: E402
from processes import wait_for  # noqa: E402

# Alice sends as long as standard input is open; bob, who began at the last node, must read the same.
PROGRAM = """
import { Signet, memoryStore } from 'signet-client'
const urls = process.argv.slice(1)
const open = (url) => Signet.open({ url, store: memoryStore() })
const [alice, bob] = [await open(urls), await open(urls.reverse())]
const received = []
bob.on('message', ({ text }) => received.push(text))
const sent = []
let isOver = false
process.stdin.on('end', () => { isOver = true }).resume()
console.log('ready')
while (!isOver) {
  sent.push(String(sent.length))
  alice.send(bob.permalink, sent.at(-1))
  await new Promise((resolve) => setTimeout(resolve, 10))
}
await alice.send(bob.permalink, 'last')
while (received.at(-1) !== 'last') await new Promise((resolve) => setTimeout(resolve, 10))
console.log(received.join() === [...sent, 'last'].join() ? 'the same' : `sent ${sent}, received ${received}`)
await Promise.all([alice.close(), bob.close()])
"""


class JavaScript(unittest.TestCase):
    def test_it_goes_on_at_another_node(self):
        with Cluster("abc") as cluster:
            urls = [each.url for each in cluster.members]
            run = HERE.parents[2] / "clients/javascript/tests/run"
            with subprocess.Popen([run, "program", PROGRAM, *urls], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as program:
                self.assertEqual(program.stdout.readline(), "ready\n")
                for name in "ab":  # first the node of alice
                    time.sleep(1)
                    cluster[name].kill()
                    cluster.leader()
                    time.sleep(1)
                    cluster[name].start()
                    # The program keeps sending, so the nodes may never show the same index.
                    index = cluster.leader().replica()["applied_index"]
                    wait_for(f"{name} catches up", lambda: cluster[name].replica().get("applied_index", 0) >= index)
                program.stdin.close()
                self.assertEqual(program.stdout.read(), "the same\n")


if __name__ == "__main__":
    unittest.main()
