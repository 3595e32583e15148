"""The rules for mistakes of a handler: it can catch them, or they fail visibly and repeat nothing."""
from scenario import SAY, Scenario


class MistakeRules(Scenario):
    def test_a_handler_catches_an_invalid_schedule_and_continues(self):
        for error, verb, *schedule in (
            ("^invalid cron rule", "cron", "60 * * * *", "UTC"),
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
