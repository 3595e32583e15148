"""What the workload and the operations of the order saga in bots/python/saga.py share: its releases, its stock and its orders."""
import dataclasses
import itertools
import pathlib
import random
import time

from .environment import Environment
from .people import Person

PROGRAM = pathlib.Path(__file__).resolve().parents[3] / "bots/python/saga.py"
PAYMENT_WINDOW_MS = 1500
SUPPLIES = {"ink": 3, "pen": 100, "pad": 100}  # ink sells out


@dataclasses.dataclass
class Order:
    id: str
    customer: Person
    items: list[str]
    is_acknowledged: bool = False
    is_paid: bool = False
    is_cancelled: bool = False


@dataclasses.dataclass
class Sale:
    """The items of one round, with their supplies, and the orders for them."""

    supplies: dict[str, int]
    orders: list[Order] = dataclasses.field(default_factory=list)


class Shop:
    def __init__(self, env: Environment) -> None:
        self.env = env
        self.ids = itertools.count(1)
        self.sales: list[Sale] = []
        self.deploy()
        self.open_sale()

    def deploy(self) -> None:
        program = self.env.cluster.directory / "shop.py"
        program.write_text(f"{PROGRAM.read_text()}# Release {time.time_ns()}\n")
        self.env.bots["shop"] = self.env.command("bot", "deploy", program)["identity"]
        self.env.command("bot", "config", "shop", f"payment_window_ms={PAYMENT_WINDOW_MS}")

    def send(self, customer: Person, text: str) -> bool:
        return customer.send(self.env.bots["shop"], text) is not None

    def query(self, actor: str, name: str) -> str:
        def reply() -> str | None:
            return self.env.ask_admin("/bots", "query", bot="shop", actor=actor, name=name).get("text")

        return self.env.until(f"{actor} answers the query {name}", reply)

    def open_sale(self) -> None:
        def supply_new_items() -> dict[str, int] | None:
            """A supply with an unknown outcome is not repeated, because it might then count twice."""
            suffix = next(self.ids)
            supplies = {f"{item}{suffix}": count for item, count in SUPPLIES.items()}
            is_supplied = all(self.send(self.env.jane, f"supply {item} {count}") for item, count in supplies.items())
            return supplies if is_supplied else None

        supplies = self.env.until("the shop is supplied", supply_new_items)
        self.env.until(
            "the supplies are in stock",
            lambda: all(self.query(f"stock/{item}", "left") == str(count) for item, count in supplies.items()),
        )
        self.sales.append(Sale(supplies))

    def place_order(self, customer: Person, rng: random.Random) -> bool:
        """The order is then paid, cancelled by the customer or the operator, or left to expire."""
        sale = self.sales[-1]
        order = Order(f"o{next(self.ids)}", customer, rng.sample(sorted(sale.supplies), rng.randint(1, 3)))
        sale.orders.append(order)
        order.is_acknowledged = self.send(customer, f"order {order.id} {','.join(order.items)}")
        (sequel,) = rng.choices(("pay", "cancel", "operator", "expire"), (5, 2, 1, 2))
        order.is_paid, order.is_cancelled = sequel == "pay", sequel in ("cancel", "operator")
        if sequel == "operator":
            self.env.try_command("bot", "cancel", "shop", "--actor", f"order/{order.id}")
        elif sequel != "expire":
            self.send(customer, f"{sequel} {order.id}")
        return order.is_acknowledged
