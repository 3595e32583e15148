"""The order saga, the bot `shop`, which is the same in every language."""
from tests.system.bots.conformance.scenario import HOUR_MS, Scenario, refusal


class SagaRules(Scenario):
    def open_shop(self, window_ms, **supplies):
        """Orders and items are named after self.a, because a node keeps them from one case to the next."""
        self.reset("shop")
        self.env.configure("payment_window_ms", str(window_ms))
        self.order = self.a
        for item, count in supplies.items():
            self.commands(f"supply {item}{self.a} {count}")

    def commands(self, *texts, who="alice"):
        for text in texts:
            self.env.send(who, text, "text")

    def orders(self, *items):
        self.commands(f"order {self.order} " + ",".join(item + self.a for item in items))

    def hears(self, *endings):
        self.gets(*(f"Order {self.order} {ending}" for ending in endings))

    def has_left(self, **counts):
        for item, count in counts.items():
            self.until(f"{count} of {item}", lambda: self.env.query("left", f"stock/{item}{self.a}", "") == str(count))

    def has_status(self, status):
        self.commands("status " + self.order)
        self.gets(status)

    def test_the_shop_confirms_an_order_that_is_paid(self):
        self.open_shop(100, tea=2, cup=1)
        self.has_status("unknown")
        self.commands("pay " + self.order)
        self.orders("tea", "cup")
        self.hears("is reserved.", "is confirmed.")
        self.has_status("confirmed")
        self.commands(f"left tea{self.a}", f"left cup{self.a}")
        self.gets("1", "0")
        self.orders("tea")
        self.gets(refusal(f"Order {self.order} exists."))

    def test_the_shop_releases_an_order_that_is_not_paid_in_time(self):
        self.open_shop(100, tea=1, cup=1)
        self.orders("tea", "cup")
        self.hears("is reserved.", "failed: It was not paid in time.")
        self.has_status("failed")
        self.has_left(tea=1, cup=1)

    def test_the_shop_releases_the_other_items_if_one_is_sold_out(self):
        self.open_shop(HOUR_MS, tea=1, pot=1)
        self.orders("tea", "cup", "pot")
        self.hears(f"failed: cup{self.a} is sold out.")
        self.has_left(tea=1, cup=0, pot=1)
        self.assertEqual(self.env.letters(), [])

    def test_the_shop_lets_only_the_customer_cancel_an_order(self):
        self.open_shop(HOUR_MS, tea=1)
        self.orders("tea")
        self.hears("is reserved.")
        self.commands("cancel " + self.order, "status " + self.order, who="bob")
        self.gets("awaiting payment", who="bob")
        self.has_left(tea=0)
        self.has_status("awaiting payment")
        self.commands("cancel " + self.order)
        self.hears("failed: The invocation was cancelled.")
        self.has_left(tea=1)
        self.env.replay("order/" + self.order)

    def test_the_shop_compensates_when_the_operator_cancels_an_order(self):
        self.open_shop(HOUR_MS, tea=1)
        self.orders("tea")
        self.hears("is reserved.")
        self.env.cancel("order/" + self.order)
        self.hears("failed: The invocation was cancelled.")
        self.has_left(tea=1)

    def test_the_shop_refuses_what_it_does_not_understand(self):
        self.open_shop(HOUR_MS)
        for text in ("hello", "", "order 1", "supply tea many", "supply tea -1"):
            self.commands(text)
            self.assertRegex(self.next_message(), '^{"sentence":')
        self.assertEqual(self.env.letters(), [])
