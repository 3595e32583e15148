"""The operator's steps for adding and removing nodes."""
import shutil

from tools.chaos.chaos_cluster import NAMES, Node

from .environment import TRANSFER_S, Environment


def has_names_left(env: Environment) -> bool:
    return env.cluster.made + 2 <= len(NAMES)


def start_new_node(env: Environment) -> Node:
    """It is not a member yet."""
    env.recovery_limit_s = TRANSFER_S
    secret = env.cluster.nodes[0].data / "keys/cluster.seed"
    node = env.cluster.add_node(founder=False)
    (node.data / "keys").mkdir(mode=0o700, parents=True)
    node.data.chmod(0o700)
    shutil.copy(secret, node.data / "keys")
    env.cluster.join(node)
    return node


def add_node(env: Environment) -> Node:
    node = start_new_node(env)
    env.command("cluster", "add", node.name, node=env.cluster.nodes[0])
    return node


def replace_dead_node(env: Environment, name: str) -> None:
    env.command("cluster", "remove", name)
    add_node(env)
