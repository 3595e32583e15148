"""The rules of erasure, and of other inputs that change while a handler waits."""
from tests.system.bots.conformance.scenario import GATE, IMPERSONAL, LIST, SAY, UNTIL_CANCELLED, Scenario


class ErasureRules(Scenario):
    def test_erased_mail_becomes_a_dead_letter_and_impersonal_mail_is_delivered(self):
        self.hold(self.a)
        self.says(
            ["tell", self.a, [["note", "personal "]]],
            ["tell", self.a, [["has_user"], ["note"], ["say", "to nobody"]], IMPERSONAL],
            ["say", "sent"],
        )
        self.gets("sent")
        self.env.erase("alice")
        self.open_gate()
        self.has_notes(self.a, "nobody")
        self.letter("was erased", self.a)
        self.assertEqual(len(self.env.letters()), 1)

    def test_erasure_takes_rows_and_journals_and_frees_the_actors_that_waited(self):
        self.hold(self.c)
        self.says(
            ["tell", self.b, [["put", "k", "private"]]],
            ["call", self.a, [["call", self.b, [["send", "sent"], ["call", self.c, []]]], ["note", "x"]]],
        )
        self.gets("sent")
        self.env.erase("alice")
        self.open_gate()
        self.has_notes(self.a, "")
        self.says(["call", self.b, [LIST, SAY]], SAY, who="bob")
        self.gets("", who="bob")
        self.env.retry(self.letter("journal", self.a))
        self.letter("was erased", self.c)
        self.assertEqual(
            sorted(of for _, of, _ in self.env.letters()), sorted(f"box/{key}" for key in (self.a, self.b, self.c))
        )

    def test_erasure_ends_a_sleep_at_once(self):
        self.says(["tell", self.a, [["note", "held"], *UNTIL_CANCELLED, ["note", " woke"]]])
        self.gets("waiting")
        self.env.erase("alice")
        self.letter("journal", self.a)
        self.has_notes(self.a, "held")
        self.assertEqual(len(self.env.letters()), 1)

    def test_an_impersonal_invocation_survives_the_erasure_of_its_person(self):
        self.hold(self.b)
        transfer = [
            ["send", "sent"],
            ["call", self.b, [["note", "debit "]], IMPERSONAL],
            ["call", self.b, [["note", "credit"]], IMPERSONAL],
            ["note", "done"],
        ]
        self.says(["tell", self.a, transfer, IMPERSONAL])
        self.gets("sent")
        self.env.erase("alice")
        self.open_gate()
        self.has_notes(self.a, "done")
        self.has_notes(self.b, "debit credit")
        self.assertEqual(self.env.letters(), [])

    def test_a_handler_that_has_read_the_rows_of_an_erased_person_continues(self):
        self.says(["call", self.a, [["put", "k", "private"]]], ["say", "stored"])
        self.gets("stored")
        self.says(["call", self.a, [LIST, ["call", self.b, [GATE]], LIST, SAY]], SAY, who="bob")
        self.waits_at_gate()
        self.env.erase("alice")
        self.open_gate()
        self.gets("", who="bob")

    def test_a_handler_that_has_sent_the_rows_of_an_erased_person_fails_visibly(self):
        self.says(["call", self.a, [["put", "k", "private"]]], ["say", "stored"])
        self.gets("stored")
        self.says(["call", self.a, [LIST, ["tell_last", self.b], ["call", self.b, [GATE]]]], who="bob")
        self.waits_at_gate()
        self.env.erase("alice")
        self.open_gate()
        self.letter("rows that it read were erased", self.a)

    def test_a_handler_whose_full_page_has_lost_rows_to_an_erasure_fails_visibly(self):
        self.says(["call", self.a, [["put", 1, "private"], ["put", 2, "private"]]], ["say", "stored"])
        self.gets("stored")
        self.says(["call", self.a, [["after", 0, 1], ["call", self.b, [GATE]]]], who="bob")
        self.waits_at_gate()
        self.env.erase("alice")
        self.open_gate()
        self.letter("rows that it read were erased", self.a)

    def test_a_handler_that_has_sent_a_setting_resumes_only_with_the_same_value(self):
        self.env.configure(self.a, "five")
        self.says(
            ["call", self.a, [["setting", self.a], ["tell_last", self.b], ["call", self.b, [GATE]], ["note", "done"]]]
        )
        self.waits_at_gate()
        self.env.configure(self.a, "nine")
        self.open_gate()
        letter = self.letter("set it back", self.a)
        self.env.configure(self.a, "five")
        self.env.retry(letter)
        self.has_no_letters()
        self.has_notes(self.a, "done")
        self.has_notes(self.b, "five")
