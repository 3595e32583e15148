"""The rules for mistakes of a handler: it can catch them, or they fail visibly and repeat nothing."""
from tests.system.bots.conformance.scenario import NOTES, PAY, SAY, Scenario


class MistakeRules(Scenario):
    def test_a_handler_catches_an_invalid_schedule_and_continues(self):
        for error, verb, *schedule in (
            ("^invalid cron rule", "cron", "60 * * * *", "UTC"),
            ("the step in", "cron", "*/0 * * * *", "UTC"),
            ("never matches", "cron", "0 0 30 2 *", "UTC"),
            ("printable ASCII", "cron", "@daily\n", "UTC"),
            ('^unknown time zone "Europe/Berln"', "cron", "@daily", "Europe/Berln"),
            ("^unknown time zone", "cron", "@daily", "Europe/BERLIN"),
            ("^unknown time zone", "cron", "@daily", "Europe"),
            ("^invalid time zone", "cron", "@daily", "Europe/../UTC"),
            ("interval from 1 second", "every", 999),
        ):
            self.says(["catch", [verb, "t", *schedule, []]], SAY)
            self.assertRegex(self.next_message(), error)
        self.says(["cron", "t", "@yearly", "Asia/Calcutta", []], ["say", "set"])
        self.gets("set")
        self.says(["cancel", "t"])
        self.gets_nothing_more()

    def test_an_effect_that_changes_the_context_fails_and_is_not_an_outage(self):
        for step in (
            ["note", "b"],
            ["write_held_state", "b"],
            ["forget"],
            ["put", "key", "b"],
            ["delete", "key"],
            ["say", "hello"],
            ["tell", self.a, []],
            ["remind", "t", 1, []],
            ["refuse", "Declined."],
            ["draw"],
            ["effect", "inner"],
            PAY,
        ):
            before = ["note", "a"], ["hold_state"], ["put", "key", "a"]
            self.fails("an effect cannot use the context", *before, ["catch", ["in_effect", step]], PAY)
        self.assertEqual(self.requests("ok"), [])

    def test_an_effect_reads_the_state_and_the_settings(self):
        for before, step, result in ([], NOTES, ""), ([["note", "a"]], NOTES, "a"), ([], ["setting", "x"], "unset"):
            self.says(["call", self.a, [*before, ["in_effect", step], SAY]], SAY)
            self.gets(result)
