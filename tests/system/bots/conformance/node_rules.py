"""The workflow rules that need the processes and the network of a real node."""
from scenario import CANCELLED, GATE, SAY, SEND, UNTIL_CANCELLED, Scenario


class NodeRules(Scenario):
    def test_ten_parallel_requests_are_open_at_the_same_time(self):
        self.says(["http_all", [[f"r{number}", "POST", "meet", str(number)] for number in range(10)]], SAY)
        self.gets(",".join(f"200 POST{number}" for number in range(10)))

    def test_the_requests_of_ten_parallel_calls_are_open_at_the_same_time(self):
        meets = [["http", "r", "POST", "meet", ""], SAY]
        self.says(["all", [["call", f"{self.a}{number}", meets] for number in range(10)]], SAY)
        self.gets(",".join(["200 POST"] * 10))

    def test_groups_sleeps_delayed_tells_and_schedules_survive_a_crash(self):
        members = [["call", self.b, [["note", "once"], ["say", "one"]]], ["call", self.c, [GATE, ["say", "two"]]]]
        self.says(
            ["tell", self.a + "s", [*UNTIL_CANCELLED, SEND]],
            ["tell", self.a, [["all", members], SEND]],
            [
                "tell",
                self.a,
                [["send", "delayed"], ["every", "t", 1_000, [["send_to", self.ids["alice"]], ["cancel", "t"]]]],
                {"after_ms": 500},
            ],
        )
        self.gets("waiting")
        self.waits_at_gate()
        self.env.crash()
        self.open_gate()
        self.says(["cancel_work", self.a + "s"])
        self.gets_in_any_order(CANCELLED, "one,two", "delayed", "hello")
        self.has_notes(self.b, "once")
