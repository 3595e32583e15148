"""The rules of what the Python SDK lacks: verifications (C++ and TypeScript), and migrations (C++)."""
import json

from tests.system.bots.conformance.scenario import SAY, Scenario


class VerificationRules(Scenario):
    def test_a_verification_names_the_message_and_the_method(self):
        self.says(["verify", "by eye"])
        verification = json.loads(self.next_message())
        self.assertEqual((len(verification["what"]), verification["how"]), (64, "by eye"))


class CppRules(VerificationRules):
    def test_state_and_rows_are_migrated_when_they_are_read(self):
        self.says(
            ["call", self.a, [["note", "four"], ["put", "k", "seventy"]]], ["tell", self.a, [["state_length"], SAY]]
        )
        letter = self.letter("no migrate<Old, New>()", self.a)
        self.env.deploy("2")
        self.env.retry(letter)
        self.gets("4")
        self.says(["call", self.a, [["row_length", "k"], SAY]], SAY)
        self.gets("7")
