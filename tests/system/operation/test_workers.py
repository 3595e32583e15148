"""Workers that have nothing to do sleep. The test counts context switches, and measures no time."""
import json
import pathlib
import unittest

from tests.system.support.node import Node
from tests.system.support.processes import wait_for

WORKERS = 64
WORKER_NAME = "signet.worker"


def sleeps_by_worker(process: int) -> dict[str, int]:
    """How often each worker that is asleep now has gone to sleep."""
    out = {}
    for thread in pathlib.Path(f"/proc/{process}/task").iterdir():
        try:
            status = dict(
                line.split(":\t", 1) for line in (thread / "status").read_text().splitlines() if ":\t" in line
            )
        except (FileNotFoundError, ProcessLookupError):
            continue
        if status["Name"] == WORKER_NAME and status["State"].startswith("S"):
            out[thread.name] = int(status["voluntary_ctxt_switches"])
    return out


class Workers(unittest.TestCase):
    def test_most_workers_never_wake_for_one_message_at_a_time(self) -> None:
        with Node({"node.threads": WORKERS}) as node:
            process = node.process.pid
            wait_for("the workers to sleep", lambda: len(sleeps_by_worker(process)) >= WORKERS)
            before = sleeps_by_worker(process)
            load = ["--batch", 1, "--window", 1, "--messages", 100]
            report = json.loads(node.signet("bench", "--node", node.url, "--json", *load).stdout.splitlines()[-1])
            after = sleeps_by_worker(process)
        self.assertEqual(report["received"], 100)
        # Each actor occupies at most one worker, and this load involves far fewer than 32 actors.
        undisturbed = [thread for thread, count in before.items() if after.get(thread) == count]
        self.assertGreaterEqual(len(undisturbed), WORKERS // 2)


if __name__ == "__main__":
    unittest.main()
