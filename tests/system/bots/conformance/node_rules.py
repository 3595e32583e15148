"""The rules that need the processes and the network of a real node."""
import json

from tests.system.bots.conformance.scenario import (
    BRIEF,
    CANCELLED,
    GATE,
    NOTES,
    PAY,
    SAY,
    SEND,
    UNTIL_CANCELLED,
    Scenario,
)


class NodeRules(Scenario):
    def log_with(self, text):
        def read():
            log = self.env.node.signet("bot", "tail", "conformer", "--data", self.env.node.data).stdout
            return text in log and log

        return self.until(f"{text!r} in the log", read)

    def test_a_handler_that_reads_rows_runs_once_and_replays(self):
        reads = [["find", 1], ["find", 2], ["after", 1, 5]]
        self.says(["tell", self.a, [["put", 1, "one"], ["put", 2, "x" * 30_000], ["put", 3, "three"]]])
        self.says(["tell", self.a, [["print", "before reads"], *reads, ["find", 3], ["print", "after reads"], SEND]])
        self.gets("three")
        self.assertEqual(self.log_with("after reads").count("before reads"), 1)
        self.says(["call", self.a, [["find", 1], ["tell_last", self.c], ["call", self.b, []], ["find", 3], SAY]], SAY)
        self.gets("three")
        self.has_notes(self.c, "one")
        self.env.replay()

    def test_each_effect_has_its_own_checkpoint_and_the_handler_continues_in_place(self):
        first = self.env.node.status()["replica"]["applied_index"]
        self.says(["effect", "a"], ["print", self.a], ["effect", "b"], ["print", self.b], SAY)
        self.gets("made by 1made by 1")
        self.assertEqual(self.log_with(self.b).count(self.a), 1)
        turns = [turn for each in self.env.node.log(first + 1) for turn in (each.get("entry") or {}).get("turns", ())]
        with_results = [each for each in turns if each["user"] == self.ids["alice"] and each["outside_calls"]]
        self.assertEqual([(each["outcome"], each["outside_calls"]) for each in with_results], [("begun", 1)] * 2)
        self.env.replay()

    def test_the_dead_letters_of_an_actor_are_retried_in_the_order_of_their_mail(self):
        self.says(*(["tell", self.a, [["only", "1", ["fail", "bug"]], ["note", digit]], BRIEF] for digit in "12345"))
        self.until("the dead letters", lambda: len(self.env.letters()) == 5)
        self.env.deploy("2")
        for words in ["pause"], ["retry", "--all"], ["resume"]:
            self.env.order("bot", words[0], "conformer", *words[1:])
        self.has_no_letters()
        self.says(["call", self.a, [NOTES, SAY], BRIEF], SAY, who="bob")
        self.gets("12345", who="bob")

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

    def test_a_handler_that_has_read_a_file_resumes_after_a_crash(self):
        """The crash deletes the node's plaintext copy of the file, so the replay has to ask for it again."""
        self.env.send_file("alice", json.dumps([PAY, ["call", self.a, [GATE]], ["http", "r", "POST", "ok", "7"], SAY]))
        self.waits_at_gate()
        self.env.crash()
        self.open_gate()
        self.gets("200 POST7")
        self.assertEqual(len(self.requests("ok")), 2)
