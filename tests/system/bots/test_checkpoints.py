"""What a service sees of a turn with many effects, when a process or a node is killed in the middle of it."""
import collections
import socketserver
import threading
import unittest

from tests.system.bots.cluster_bots import kill_processes

from tests.system.support.cluster import wait_for
from tests.system.support.operating import Operating

AGENTS, STEPS, HELD_STEP = 6, 8, 5
AGENT = """
import socket, signet_bot
bot = signet_bot.Bot("agent", network=True, parallel=8, turn_timeout_ms=300_000)

def ask(line):
    with socket.create_connection(("127.0.0.1", {port})) as connection:
        connection.sendall(line.encode() + b"\\n")
        return connection.makefile().readline().strip()

@bot.on("text")
def start(c):
    for key in range({agents}):
        c.tell("agent", key, "")

@bot.actor_kind("agent").on("text")
def work(c):
    inputs = f"{{c.now_ms}}/{{c.random.random()}}"
    for step in range({steps}):
        c.effect(str(step), lambda key: ask(f"{{c.key}} {{step}} {{key}} {{inputs}}"))
    c.reply(inputs)

bot.run()
"""


class Checkpoints(Operating):
    def start_agents(self, nodes):
        """Returns when every agent is in HELD_STEP."""
        self.requests, self.release = requests, release = [], threading.Event()

        class Service(socketserver.StreamRequestHandler):
            def handle(self):
                agent, step, key, inputs = self.rfile.readline().decode().split()
                requests.append((int(step), agent, key, inputs))
                if int(step) == HELD_STEP:
                    release.wait()
                self.wfile.write(b"done\n")

        server = self.enterContext(socketserver.ThreadingTCPServer(("127.0.0.1", 0), Service))
        server.socket.listen(64)
        server.handle_error = lambda *_: None  # a killed process reads no answer
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        self.addCleanup(release.set)
        self.found(nodes)
        program = self.here / "agent.py"
        program.write_text(AGENT.format(port=server.server_address[1], agents=AGENTS, steps=STEPS))
        self.order("bot", "deploy", program, "--allow-network")
        self.send("alice", "agent", "start")
        wait_for("the held steps", lambda: len({each for each in list(requests) if each[0] == HELD_STEP}) == AGENTS, 90)
        self.before_fault = len(requests)

    def finish(self):
        self.release.set()
        self.wait_for_messages("alice", AGENTS, 120)
        self.assertEqual(min(self.requests[self.before_fault :])[0], HELD_STEP)
        self.assertEqual(len(set(self.requests)), AGENTS * STEPS, "a repeated step has the same key and inputs")
        self.assertCountEqual(self.inbox("alice"), {inputs for *_, inputs in self.requests})

    def test_a_killed_process_repeats_only_the_steps_in_progress(self):
        self.start_agents("a")
        kill_processes(self.node)
        self.finish()
        repeated = [step for (step, *_), count in collections.Counter(self.requests).items() for _ in range(count - 1)]
        self.assertEqual(repeated, [HELD_STEP] * AGENTS)

    def test_a_new_leader_continues_after_the_finished_steps(self):
        self.start_agents("abc")
        leader = self.cluster.leader()
        leader.kill()
        self.node = self.cluster.leader()
        self.finish()

    def test_a_restored_backup_continues_after_the_finished_steps(self):
        self.start_agents("a")
        self.order("backup", self.here / "backup", "--keys-kept-elsewhere")
        self.node.kill()
        self.assertEqual(self.restore(self.here / "backup").returncode, 0)
        self.serving(self.node)
        self.finish()
        self.node.stop()
        self.node.verify()


if __name__ == "__main__":
    unittest.main()
