"""The proxies between the nodes delay, fragment, stall or reset connections, or leave them half-open."""
import random
import time

from ..environment import Environment

# Each variant has a counter in the proxies.
VARIANTS = {"late": "delayed", "sliced": "sliced", "stalled": "held", "half_open": "sunk", "reset": "resets"}


def is_possible(env: Environment) -> bool:
    return len(env.cluster.nodes) > 1 and env.cluster.links is not None


def draw_mode(rng: random.Random, variant: str) -> dict[str, int]:
    return {
        "late": {"delay_ms": rng.randint(5, 100), "jitter_ms": rng.randint(0, 100)},
        "sliced": {"slice": rng.choice((1, 7, 100))},
        "stalled": {"hold": 1},
        "half_open": {"sink": 1},
    }[variant]


def run(env: Environment, rng: random.Random, variant: str) -> None:
    links, nodes, counter = env.cluster.links, env.cluster.nodes, VARIANTS[variant]
    assert links
    before = links.count(counter)
    affects_all = variant in ("late", "sliced") or variant == "reset" and rng.random() < 0.5
    sources = nodes if affects_all else [rng.choice(nodes)]
    if variant == "reset":
        for _ in range(rng.randint(3, 15)):
            for source in sources:
                links.reset(source)
            time.sleep(rng.uniform(0.02, 0.4))
    else:
        mode = draw_mode(rng, variant)
        for source in sources:
            for target in nodes:
                if target is not source:
                    links.set(source, target, mode)
        env.hold_fault(rng, lambda: links.count(counter) - before)
        links.pass_all()
    if variant == "half_open":  # the streams have holes
        for node in nodes:
            links.reset(node)
    env.show_effect(f"pieces or connections that the proxies count as {counter}", links.count(counter) - before)
