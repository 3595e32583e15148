"""The order saga. Stock is conserved, and each order ends once: confirmed with all its items, or failed with none."""
import random

from ..environment import Environment
from ..model import Finding
from ..shopping import Order, Sale, Shop

# The dead letters that only report a late answer or an erasure.
REPORTS = ("after the caller's deadline", "was erased", "the journal of this handler was deleted")


def prepare(env: Environment) -> None:
    env.state["shop"] = Shop(env)


def step(env: Environment, rng: random.Random) -> bool:
    shop: Shop = env.state["shop"]
    return shop.place_order(rng.choice((env.jane, env.jane, env.guest)), rng)


def check_replies(env: Environment, order: Order, status: str) -> None:
    ends = [text for text in env.jane.texts if text.startswith((f"Order {order.id} is c", f"Order {order.id} failed"))]
    is_missing = not ends and status != "unknown" and env.operation != "retention"
    if len(ends) > 1 or is_missing or not all(status in each for each in ends):
        raise Finding("saga-replies", f"order {order.id} is {status}, and its customer was told {ends}")
    if not order.is_cancelled and any("cancelled" in each for each in ends):
        raise Finding("saga-cancelled", f"order {order.id} was cancelled although nobody asked for that")


def check_order(env: Environment, order: Order, status: str) -> None:
    may_be_deleted = env.operation in ("restore", "retention") or order.customer.name not in env.people
    may_be_unknown = not order.is_acknowledged or order.is_cancelled or may_be_deleted
    if status not in ("confirmed", "failed") and not (status == "unknown" and may_be_unknown):
        raise Finding("saga-unfinished", f"order {order.id} is {status}")
    if status == "confirmed" and not order.is_paid:
        raise Finding("saga-unpaid", f"order {order.id} is confirmed and was not paid")
    if order.customer is env.jane and env.operation != "restore":
        check_replies(env, order, status)


def check_sale(env: Environment, shop: Shop, sale: Sale, statuses: dict[str, str]) -> None:
    """An erasure lets the orders of its person compensate. One that a restore repeats ends them where they are."""
    is_abrupt = env.operation != "erase_person"
    erased = [order for order in sale.orders if is_abrupt and order.customer.name not in env.people]
    others = [order for order in sale.orders if order not in erased]
    for order in others:
        if statuses.get(order.id) not in ("confirmed", "failed"):
            statuses[order.id] = shop.query(f"order/{order.id}", "status")
        check_order(env, order, statuses[order.id])
    for item, supplied in sale.supplies.items():
        left = int(shop.query(f"stock/{item}", "left"))
        sold = sum(item in order.items and statuses[order.id] == "confirmed" for order in others)
        is_rolled_back = env.operation == "restore" and left == sold == 0
        if not (is_rolled_back or 0 <= supplied - left - sold <= sum(item in order.items for order in erased)):
            raise Finding("saga-stock", f"of {supplied} units of {item}, {left} are left and {sold} are sold")


def check_letters(env: Environment) -> None:
    for letter in env.dead_letters("shop"):
        if not any(report in letter["error"] for report in REPORTS):
            raise Finding("saga-letter", f"the shop has a dead letter: {letter}")
        env.try_command("bot", "drop", "shop", letter["letter"])


def check(env: Environment) -> None:
    shop: Shop = env.state["shop"]
    statuses: dict[str, str] = {}

    def check_shop() -> None:
        check_letters(env)
        for sale in shop.sales if env.operation == "restore" else shop.sales[-1:]:
            check_sale(env, shop, sale, statuses)

    env.eventually(check_shop, 60)
    for order in shop.sales[-1].orders:
        env.counts[f"orders {statuses.get(order.id, 'erased')}"] += 1
    shop.open_sale()
