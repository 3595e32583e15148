"""The section `calls`: like `requests`, but each request also makes four parallel calls between actors."""
from . import aims, requests
from .asking import Load
from .plan import Plan

prepare = requests.prepare


def run(plan: Plan) -> aims.Results:
    requests.compare("caller", plan, Load(3 * plan.seconds))
    return {}
