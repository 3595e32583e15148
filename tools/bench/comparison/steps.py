"""The section `steps`: workflows of durable steps that do nothing, on Signet and on Restate, and how their cost grows."""
from . import aims, python_bots, requests
from .asking import Load
from .figures import column, median, print_table, ratios
from .plan import Plan

prepare = requests.prepare


def growth(what: str, plan: Plan) -> list[float]:
    """The CPU time of the node and the bot for a workflow of 1,000, against that for one of 100."""
    loads = {f"{size:,} {what}": Load(6 * plan.seconds, 1, f"{what} {size}") for size in (100, 1_000)}
    rounds = plan.alternate(loads, lambda side: python_bots.measure("stepper", loads[side]))
    costs = {side: [(run["server_us"] + run["handler_us"]) / 1_000 for run in runs] for side, runs in rounds.items()}
    print_table(
        [
            {"One workflow": side, "CPU ms": median(costs[side]), "p50 ms": median(column(rounds[side], "p50_ms"))}
            for side in loads
        ]
    )
    small, large = (costs[side] for side in loads)
    return ratios(large, small)


def run(plan: Plan) -> aims.Results:
    return {
        aims.ONE_WORKFLOW: requests.compare("stepper", plan, Load(3 * plan.seconds, 1, "steps 200")),
        aims.MANY_WORKFLOWS: requests.compare("stepper", plan, Load(3 * plan.seconds, 50, "steps 20")),
        aims.STEP_GROWTH: growth("steps", plan),
        aims.FAN_OUT_GROWTH: growth("calls", plan),
    }
