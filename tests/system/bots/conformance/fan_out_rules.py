"""The rules of groups and tells that do not fit one turn."""
from tests.system.bots.conformance.scenario import CANCELLED, CATCH, LONG_SLEEP, NOTES, SAY, SEND, Scenario
from tests.system.bots.conformance.step_rules import KEY, run, step


class FanOutRules(Scenario):
    def keys(self, count):
        return [f"{self.b}{number}" for number in range(count)]

    def test_a_large_group_gives_all_results_in_order(self):
        self.says(["all", [["call", key, [["key"], SAY]] for key in self.keys(260)]], SAY)
        self.gets(",".join(self.keys(260)))

    def test_the_calls_and_steps_of_a_large_group_have_different_idempotency_keys(self):
        self.says(["all", [["call", self.a, [step("a", KEY), SAY]], run("a", KEY)] * 105], SAY)
        self.assertEqual(len(set(self.next_message().split(","))), 210)

    def test_all_calls_of_a_large_group_are_under_way_at_once_and_are_cancelled(self):
        script = [["send", "waiting"], ["one", [LONG_SLEEP], CATCH], ["send", "undone"]]
        self.says(["tell", self.a, [["all", [["call", key, script] for key in self.keys(260)], CATCH], SEND]])
        self.gets(*["waiting"] * 260)
        self.says(["cancel_work", self.a])
        self.gets_in_any_order(CANCELLED, *["undone"] * 260)
        self.has_no_letters()

    def test_tell_many_reaches_each_key_of_a_list_or_a_table_once(self):
        keys = self.keys(270)
        self.says(
            *(["put", key, ""] for key in keys),
            ["tell_many", "table", [["note", "a"]]],
            ["tell_many", [], []],
            ["tell_many", keys, [["note", "b"]]],
            ["all", [["call", key, [NOTES, SAY]] for key in keys]],
            SAY,
        )
        self.gets(",".join(["ab"] * 270))
