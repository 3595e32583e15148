"""The section `calls`: like `requests`, but each request also makes four parallel calls between actors."""
from . import against_restate, aims, python_bots, restate
from .against_restate import compare, warmed_up
from .asking import Load
from .plan import Plan

USERS = Load("50 users, 4 calls for each request", operations=4)

prepare = against_restate.prepare


def run(plan: Plan) -> aims.Results:
    with warmed_up(python_bots.over_websocket("caller"), restate.running("caller"), USERS, plan) as systems:
        compare(systems, [USERS], plan, "call")
    return {}
