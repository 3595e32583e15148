"""The rules of effects and HTTP requests."""
from tests.system.bots.conformance.scenario import BRIEF, GATE, PAY, SAY, Scenario


class EffectRules(Scenario):
    def test_an_effect_is_made_once_although_the_turn_fails_after_it(self):
        self.says(["effect", "e"], ["only", "1", ["fail", "bug"]], SAY)
        self.gets("sorry: bug")
        self.env.deploy("2")
        self.env.retry(self.letter("bug"))
        self.gets("made by 1")

    def test_an_outage_uses_no_attempts_and_repeats_one_key(self):
        self.says(PAY, GATE, SAY)
        self.until("more requests than attempts", lambda: len(self.requests("gate")) > 3)
        self.open_gate()
        self.gets("200 POST")
        self.says(PAY, SAY)
        self.gets("200 POST5")
        self.assertEqual([len({key for _, _, key in self.requests(path)}) for path in ("gate", "ok")], [1, 2])
        self.assertEqual(len(self.requests("ok")), 2)

    def test_other_statuses_are_answers_and_redirects_are_followed(self):
        for method, path, body, answer in (
            ("GET", "404", "", "404 GET"),
            ("POST", "500", "a", "500 POSTa"),
            ("POST", "307", "ä", "200 POSTä"),
            ("POST", "303", "a", "200 GET"),
            ("POST", "302", "a", "200 GET"),
            ("POST", "300", "a", "300 POSTa"),
            ("PUT", "301", "a", "200 PUTa"),
            ("POST", "308", "a", "200 POSTa"),
            ("HEAD", "303", "", "200 "),
            ("OPTIONS", "ok", "", "200 OPTIONS"),
        ):
            self.says(["http", "pay", method, path, body], SAY)
            self.gets(answer)

    def test_a_request_whose_answer_cannot_be_used_is_not_repeated(self):
        for method, path, error, requests in ("POST", "large", "more than 65536 bytes", 1), (
            "POST",
            "loop",
            "redirects more than 5",
            6,
        ):
            self.says(["http", "pay", method, path, ""])
            self.gets_apology()
            self.env.retry(self.letter(error))
            self.gets_apology()
            self.env.drop(self.letter(error))
            self.assertEqual(len(self.requests(path)), requests)

    def test_a_request_that_is_not_allowed_is_refused_by_name(self):
        self.fails("a GET request has a body", ["http", "pay", "GET", "ok", "body"])
        self.fails("unknown method", ["http", "pay", "TRACE", "ok", ""])
        self.fails("not one line", ["http", "pay", "GET", "ok", "", {"X-Note": "a\r\nb"}])
        self.fails("which the node sets itself", ["http", "pay", "GET", "ok", "", {"Host": "other"}])
        self.assertEqual(self.env.service.seen, [])

    def test_an_outage_that_lasts_longer_than_its_rule_makes_a_dead_letter(self):
        statuses = ["429", "502", "503", "504"]
        for status in statuses:
            self.says(["tell", self.a + status, [["http", "pay", "GET", status, ""]], BRIEF])
        self.says(["tell", self.a, [["failing_effect", "e"]], BRIEF])
        self.letter("away", self.a)
        for status in statuses:
            self.letter(status, self.a + status)
            self.assertGreater(len(self.requests(status)), 1)
