"""The section `steps`: workflows of durable steps that do nothing, on Signet and on Restate, and how their cost grows."""
from . import against_restate, aims, python_bots, restate
from .against_restate import SIGNET, compare, warmed_up
from .asking import Load, System
from .figures import Ratio, column, median, print_table
from .plan import Plan

ONE = Load("One workflow of 200 steps", users=1, text="steps 200", operations=200)
MANY = Load("50 workflows of 20 steps", users=50, text="steps 20", operations=20)

prepare = against_restate.prepare


def growth(signet: System, what: str, plan: Plan) -> Ratio:
    """The CPU time of the node and the bot for a workflow of 1,000, against that for one of 100."""
    small, large = loads = [Load(f"{size:,} {what}", users=1, text=f"{what} {size}") for size in (100, 1_000)]
    rounds = plan.alternate(loads, lambda load: signet.ask(load, plan.seconds))
    costs = {load: [(run["server_us"] + run["handler_us"]) / 1_000 for run in runs] for load, runs in rounds.items()}
    print_table(
        [
            {"One workflow": load.title, "CPU ms": median(costs[load]), "p50 ms": median(column(runs, "p50_ms"))}
            for load, runs in rounds.items()
        ]
    )
    return Ratio(costs[large], costs[small])


def run(plan: Plan) -> aims.Results:
    with warmed_up(python_bots.over_websocket("stepper"), restate.running("stepper"), MANY, plan) as systems:
        rates = compare(systems, [ONE, MANY], plan, "step")
        return {
            aims.ONE_WORKFLOW: rates[ONE],
            aims.MANY_WORKFLOWS: rates[MANY],
            aims.STEP_GROWTH: growth(systems[SIGNET], "steps", plan),
            aims.FAN_OUT_GROWTH: growth(systems[SIGNET], "calls", plan),
        }
