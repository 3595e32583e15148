"""The live cluster takes over its own prefixes to end a killed backup, and so stores every file again under a new name."""
import random

from ..environment import Environment


def is_possible(env: Environment) -> bool:
    return env.uses_bucket


def take_over(env: Environment) -> None:
    for location in sorted({env.bucket.files_location, env.bucket.backup_location}):
        env.command("bucket", "take-over", location, "--yes")


def run(env: Environment, rng: random.Random) -> None:
    for location in (env.bucket.files_location, env.bucket.backup_location):
        env.bucket.leave_marker(location)
    take_over(env)
    if rng.random() < 0.3:
        node = rng.choice(env.cluster.nodes)
        node.kill()
        node.start()
