"""Moves the files out of the bucket or into it, mostly both. A move may be reversed halfway, or meet a crash or an outage."""
import random
import time

from ..bucket import FAULTS
from ..environment import Environment


def is_possible(env: Environment) -> bool:
    return env.uses_bucket


def move(env: Environment, rng: random.Random, into_bucket: bool) -> None:
    env.command("cluster", "files", "--move-to", env.bucket.files_location if into_bucket else "local")
    if (draw := rng.random()) < 0.3:
        node = env.cluster.find_leader() or env.any_node()
        node.kill()
        node.start()
    elif draw < 0.6:
        with env.bucket.failing(rng.choice(FAULTS)):
            time.sleep(rng.uniform(0.5, 3))
    env.settle()


def run(env: Environment, rng: random.Random) -> None:
    if env.keeps_files_in_bucket():
        move(env, rng, into_bucket=False)
        if rng.random() < 0.7:
            env.until("the files have left the bucket", lambda: not env.bucket.current_objects())
            if rng.random() < 0.3:
                env.state["move_files"] = False
                return
    move(env, rng, into_bucket=True)
    env.state["move_files"] = True


def afterwards(env: Environment, rng: random.Random) -> None:
    env.until("the status shows the new location", lambda: env.keeps_files_in_bucket() == env.state["move_files"])
