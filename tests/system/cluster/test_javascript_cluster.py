"""The client library for JavaScript at a cluster of three: it goes on at another node when its own one is killed."""
import pathlib
import subprocess
import tempfile
import time
import unittest.mock

from tests.system.support.cluster import Cluster
from tests.system.support.node import make_certificate
from tests.system.support.processes import free_ports, wait_for

HERE = pathlib.Path(__file__).resolve().parent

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

# The first leader is told to wait for an hour, so only its successor can send the second push.
PUSH = """
import { Signet, memoryStore } from 'signet-client'
import { pushService } from './tests/push-service.js'
import { until } from './tests/support.js'
const [directory, port, ...url] = process.argv.slice(1)
const service = await pushService(directory, Number(port))
const [alice, bob] = await Promise.all([1, 2].map(() => Signet.open({ url, store: memoryStore() })))
const { pushes } = await service.subscribe(bob, [429, { 'retry-after': '3600' }])
await alice.send(bob.permalink, 'before')
await until(() => pushes.length > 0)
console.log('ready')
await until(() => pushes.length > 1)
await alice.send(bob.permalink, 'after')
await until(() => pushes.at(-1).position === 2)
console.log('woken')
process.exit()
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

    def test_a_new_leader_sends_the_push_that_its_predecessor_owed(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(unittest.mock.patch.dict("os.environ", SSL_CERT_FILE=make_certificate(directory)["certificate"]))
        (port,) = free_ports(1)
        push = {"hosts": [f"127.0.0.1:{port}"], "addresses": ["127.0.0.1"], "contact": "mailto:operator@example.org", "delay_ms": 100}
        with Cluster("abc", {"push": push}) as cluster:
            command = [HERE.parents[2] / "clients/javascript/tests/run", "program", PUSH, directory, str(port)]
            with subprocess.Popen([*command, *(each.url for each in cluster.followers())], text=True, stdout=subprocess.PIPE) as program:
                self.assertEqual(program.stdout.readline(), "ready\n")
                cluster.leader().kill()
                self.assertEqual(program.stdout.read(), "woken\n")


if __name__ == "__main__":
    unittest.main()
