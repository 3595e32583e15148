"""The bucket fails for some seconds. Messages continue, no file is acknowledged, and the status names the cause."""
import random
import time

from tools.chaos.chaos_cluster import Node

from ..bucket import FAULTS, OUTAGES
from ..environment import Environment
from ..model import Finding


def is_possible(env: Environment) -> bool:
    return env.keeps_files_in_bucket()


def nodes_with_a_problem(env: Environment) -> dict[Node, str]:
    return {node: cause for node in env.cluster.nodes if (cause := env.bucket_status(node).get("cause"))}


def check_upload_is_refused(env: Environment, rng: random.Random, fault: str) -> None:
    """The first upload finds the outage, and may time out. A node that knows of it refuses the next one."""
    env.send_direct("files", rng, author=env.alice, file=rng.randbytes(1000))
    node, cause = env.until("a node reports the outage", lambda: nodes_with_a_problem(env)).popitem()
    if cause != ("refused" if fault == "denied" else "unreachable"):
        raise Finding("wrong-cause", f"node {node.name} reports {cause} while the bucket is {fault}")
    done = env.alice.run_as_self("send", "--to", env.bob.permalink, "--file", __file__, node=node)
    if done.returncode == 0 or '"error":"overloaded"' not in done.stdout:
        raise Finding("not-refused-retryably", f"an upload exits with {done.returncode}: {done.stderr}")


def run(env: Environment, rng: random.Random) -> None:
    fault = rng.choice(FAULTS)
    env.counts[f"bucket {fault}"] += 1
    with env.bucket.failing(fault):
        began = env.now()
        if fault in OUTAGES:
            check_upload_is_refused(env, rng, fault)
        if rng.random() < 0.3:  # a node must also start without the bucket
            node = rng.choice(env.cluster.nodes)
            node.kill()
            node.start()
            env.settle()
        env.until("a message is acknowledged", lambda: env.send_direct("plain", rng, author=env.alice, privacy="off"))
        if fault not in OUTAGES:
            env.until("a file is acknowledged", lambda: env.send_direct("files", rng, file=rng.randbytes(100_000)))
        env.until("a request has failed", lambda: env.bucket.failed_requests)
        time.sleep(rng.uniform(0, 3))
        ended = env.now()
    for message in env.model.all():
        if fault in OUTAGES and message.file and began < message.began and message.acknowledged < ended:
            raise Finding("acknowledged-in-outage", f"{message} was acknowledged while the bucket was {fault}")


def afterwards(env: Environment, rng: random.Random) -> None:
    env.until("a file is acknowledged again", lambda: env.send_direct("files", rng, file=rng.randbytes(1000)))
    env.until("no node reports a problem with the bucket", lambda: not nodes_with_a_problem(env))
