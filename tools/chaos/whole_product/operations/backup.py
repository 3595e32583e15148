"""Takes a backup of a running node. One that exits with 0 must restore and verify."""
import random
import shutil

from ..model import Finding
from ..environment import Environment


def run(env: Environment, rng: random.Random) -> None:
    node, began = rng.choice(env.cluster.nodes), env.now()
    file, trial = env.cluster.directory / f"{began}.backup", env.cluster.directory / "trial"
    env.until(
        "a backup succeeds",
        lambda: file.unlink(missing_ok=True) or env.try_command("backup", file, node=node).returncode == 0,
    )
    shutil.rmtree(trial, ignore_errors=True)
    for words in ("restore", file, "--data", trial, "--name", node.name, "--new-keys"), ("verify", trial):
        done = node.signet(*words, check=False)
        if done.returncode != 0:
            raise Finding(
                "backup-incomplete", f"a backup exited with 0, and its {words[0]} fails: {done.stdout}{done.stderr}"
            )
    shutil.rmtree(trial)
    env.state.setdefault("backup", []).append((file, began, [each.name for each in env.cluster.nodes]))
