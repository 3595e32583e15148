"""The section `http`: calls with an idempotency key, through Signet's gateway and through Restate's ingress."""
from . import against_restate, aims, python_bots, restate
from .against_restate import compare, warmed_up
from .asking import Load
from .plan import Plan

ONE, MANY = Load("1 client", users=1), Load("50 clients")

prepare = against_restate.prepare


def run(plan: Plan) -> aims.Results:
    with warmed_up(python_bots.over_http(), restate.running("counter", with_keys=True), MANY, plan) as systems:
        compare(systems, [ONE, MANY], plan, "request")
    return {}
