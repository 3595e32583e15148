"""The section `http`: calls with an idempotency key, through Signet's gateway and through Restate's ingress."""
from . import against_restate, aims, python_bots, restate
from .against_restate import compare, warmed_up
from .asking import Load
from .plan import Plan

ONE, MANY = Load("1 client", users=1), Load("50 clients")

prepare = against_restate.prepare


def run(plan: Plan) -> aims.Results:
    others = {"separate gateway": python_bots.over_http(), "three nodes": python_bots.over_http_at_nodes("abc")}
    ours, peer = python_bots.over_http_at_nodes("a"), restate.running("counter", with_keys=True)
    with warmed_up(ours, peer, MANY, plan, others) as systems:
        compare(systems, [ONE, MANY], plan, "request")
    return {}
