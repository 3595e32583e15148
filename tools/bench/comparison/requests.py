"""The section `requests`: users ask a counter and wait for the reply, on Signet and on Restate."""
from . import against_restate, aims, python_bots, restate
from .against_restate import compare, warmed_up
from .asking import Load
from .plan import Plan

USERS = Load("50 users")

prepare = against_restate.prepare


def run(plan: Plan) -> aims.Results:
    with warmed_up(python_bots.over_websocket("counter"), restate.running("counter"), USERS, plan) as systems:
        return {aims.REQUESTS: compare(systems, [USERS], plan, "request")[USERS]}
