"""Requests to actors, queries, hooks and callbacks. docs/bots/actors-http.md has the examples with curl."""

import concurrent.futures
import time
import unittest
import urllib.parse

from tests.system.gateway.described_http import DESCRIPTION, Client
from tests.system.gateway.gateway_fixture import GatewayTest

from tests.system.support.desk import PROGRAM
from tests.system.support.processes import wait_for

JOB = "/v1/actors/desk/job/"


class Actors(GatewayTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.order("bot", "deploy", PROGRAM)
        cls.gateway.add_account("links", "--allow", "desk", "--callbacks")
        cls.order("bot", "config", "desk", "callback_url=/callbacks/links/desk/")

    @classmethod
    def order(cls, *words):
        return cls.gateway.command(*words, "--data", cls.node.data)

    def setUp(self):
        self.client, self.stranger = Client(self.gateway, self.add_account(allow="desk")), Client(self.gateway)

    def ask(self, key, text, headers=None):
        return self.client.request("POST", f"{JOB}{key}?wait", text.encode(), headers).json["reply"]["text"]

    def start(self, key: str, text: str, headers: dict[str, str] | None = None) -> str:
        """Returns the path of a request that stays open."""
        response = self.client.request("POST", f"{JOB}{key}?wait=1", text.encode(), headers, 202)
        return f"{JOB}{key}/{response.json['id']}"

    def state(self, key):
        return self.client.request("GET", f"/v1/queries/desk/job/{key}/state").json

    def test_every_described_operation_works(self):
        (hook,) = self.gateway.command(
            "gateway", "hook", self.client.account.name, "all", "--to", "desk/job/any", "--get"
        )
        callback = self.ask("all", "callback 3600000")
        self.assertEqual(self.state("all"), 1)
        for method in "GET", "POST":
            self.client.request(method, callback)
            self.assertIn(self.client.request(method, hook["path"], b"hi", status=None).status, (200, 202))
        waiting = self.start("described", "waiting")
        self.client.request("POST", waiting + "/cancel", status=202)
        self.client.request("GET", waiting, status=None)
        self.client.request("DELETE", "/v1/subjects/nobody", status=None)
        described = [
            each for item in DESCRIPTION["paths"].values() for key, each in item.items() if key != "parameters"
        ]
        self.assertEqual(
            self.client.operations, {each["operationId"] for each in described if "Actors" in each["tags"]}
        )

    def test_a_repeated_request_runs_once_and_the_handler_sees_the_account(self):
        key, once = urllib.parse.quote("a/b ü?", safe=""), {"Idempotency-Key": "1"}
        self.assertEqual(self.ask(key, "hi", once), f"hi 1 for {self.client.account.permalink}")
        self.gateway.restart()
        self.assertRegex(self.ask(key, "hi", once), "^hi 1 ")
        self.assertEqual(self.client.request("POST", f"{JOB}other", b"hi", once, 422).json["code"], "already_exists")
        self.assertEqual(self.state(key), 1)

    def test_a_refusal_and_a_failure_have_their_own_statuses_and_stop_nothing(self):
        refusal = self.client.request("POST", f"{JOB}bad?wait", b"refuse", status=422).json
        self.assertEqual((refusal["code"], refusal["detail"]), ("refused", "Not today."))
        failure = self.client.request("POST", f"{JOB}bad?wait&type=Broken", b"{", status=500).json
        self.assertEqual(failure["code"], "handler_failed")
        self.assertIn("ZeroDivisionError", str(self.order("trace", failure["id"])))
        self.client.request("POST", f"{JOB}stuck?wait=1", b"failing", status=202)
        self.assertRegex(self.ask("bad", "hi"), "^hi 1 ")
        self.client.request("GET", "/v1/queries/desk/job/bad/state?text=No.", status=422)
        self.assertNotIn(b"Zero", self.client.request("GET", "/v1/queries/desk/job/bad/broken", status=500).body)

    def test_an_outcome_is_fetched_after_a_restart_and_after_it_has_left_the_inbox(self) -> None:
        once = {"Idempotency-Key": "fetched"}
        path = self.start("fetched", "waiting", once)
        self.client.request("GET", path, status=202)
        other = Client(self.gateway, self.add_account(allow="desk"))
        other.request("GET", path, status=404)
        other.request("POST", path + "/cancel", status=404)
        self.client.request("GET", path.replace("fetched", "other"), status=404)
        self.client.request("GET", path[:-1], status=400)
        self.gateway.restart()
        other.request("POST", f"{JOB}fetched?type=Go&wait", b"0")
        self.client.acknowledge(*self.client.wait_for_inbox(1))
        self.gateway.restart()
        self.assertRegex(self.client.request("GET", path).json["reply"]["text"], "^waiting 1 ")
        self.assertRegex(self.ask("fetched", "waiting", once), "^waiting 1 ")

    def test_a_cancellation_ends_only_its_own_request_also_before_it_starts(self) -> None:
        suspended, skipped, kept = (self.start("cancelled", text) for text in ("sleeping", "skipped", "kept"))
        for path in skipped, suspended:
            self.client.request("POST", path + "/cancel", status=202)
        for path in skipped, suspended:
            self.assertIn("cancelled", self.client.request("GET", path + "?wait", status=422).json["detail"])
        self.assertRegex(self.client.request("GET", kept + "?wait").json["reply"]["text"], "^kept 2 ")
        self.client.request("POST", kept + "/cancel", status=202)
        self.client.request("GET", kept)
        wait_for("the acknowledgements", lambda: not self.client.inbox())

    def test_a_request_is_open_while_its_handler_is_a_dead_letter(self) -> None:
        paths = {}
        for key in "retried", "dropped":
            response = self.client.request("POST", f"/v1/actors/desk/fragile/{key}?wait=1", b"", status=202)
            paths[key] = f"/v1/actors/desk/fragile/{key}/{response.json['id']}"

        def find_letters() -> dict[str, int]:
            listed = self.order("invocation", "list", "--kind", "fragile", "--state", "dead")[0]["invocations"]
            return {each["actor"]: each["letter"] for each in listed} if len(listed) == len(paths) else {}

        letters = wait_for("the dead letters", find_letters)
        self.client.request("GET", paths["retried"], status=202)
        self.order("bot", "config", "desk", "answer=repaired")
        self.order("bot", "retry", "desk", letters["fragile/retried"])
        self.order("bot", "drop", "desk", letters["fragile/dropped"])
        self.assertEqual(self.client.request("GET", paths["retried"] + "?wait").json["reply"]["text"], "repaired")
        self.client.request("GET", paths["dropped"] + "?wait", status=500)

    def test_only_what_a_kind_lists_is_reachable(self):
        for method, path in (
            ("POST", "/v1/actors/desk/closed/1"),
            ("POST", f"/v1/actors/desk/user/{self.bob}"),
            ("POST", f"{JOB}1?type=Decide"),
            ("GET", "/v1/queries/desk/job/1/closed"),
        ):
            self.assertIn("open_to_clients", self.client.request(method, path, status=404).json["detail"])
        self.stranger.request("POST", f"{JOB}1", b"", status=401)
        Client(self.gateway, self.add_account()).request("POST", f"{JOB}1", b"", status=403)
        for key in "a%0Ab", "k" * 129, "%FF":
            self.client.request("POST", JOB + key, b"", status=400)
        self.client.request("POST", f"{JOB}1?type=Go&wait", b"\xff" * 65_536)
        self.client.request("POST", f"{JOB}1", b"x" * 65_537, status=413)

    def test_a_hook_keeps_its_url_until_it_is_removed(self):
        hook = ("gateway", "hook", self.client.account.name, "events")
        path = self.gateway.command(*hook, "--to", "desk/job/first")[0]["path"]
        self.gateway.command(*hook, "--to", "desk/job/hooked")
        self.stranger.request("POST", path[:-1], b"hi", status=404)
        self.stranger.request("GET", path, status=405)
        self.assertIn(self.stranger.request("POST", path, b"hi", status=None).status, (200, 202))
        wait_for("the handler", lambda: self.state("hooked") == 1)
        self.gateway.command(*hook, "--remove")
        self.stranger.request("POST", path, b"hi", status=404)
        self.assertNotIn(path.rpartition("/")[2], self.gateway.words())

    def test_a_callback_works_once_also_after_a_restart_and_not_by_get(self):
        path = self.ask("once", "callback 3600000")
        self.node.kill()
        self.node.start()
        page = self.stranger.request("GET", path + "?answer=%3Cscript%3E").body
        self.assertIn(b"&lt;script&gt;", page)
        self.stranger.request("POST", path, b"{not json", status=400)
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            answers = pool.map(
                lambda number: self.stranger.request("POST", f"{path}?n={number}", status=None), range(8)
            )
            statuses = [each.status for each in answers]
        self.assertEqual(sorted(statuses), [200] + [410] * 7)
        wait_for("the signal", lambda: self.state("once") == {"n": str(statuses.index(200))})
        self.stranger.request("GET", path, status=410)

    def test_a_callback_does_not_answer_the_next_invocation(self):
        first, once = self.ask("two", "callback 3600000 Go"), {"Idempotency-Key": "2"}
        self.client.request("POST", f"{JOB}two", b"callback 3600000", once)
        self.stranger.request("POST", first, b'"first"')
        self.client.request("POST", f"{JOB}two?type=Go", b"0")
        self.stranger.request("POST", self.ask("two", "callback 3600000", once), b'"second"')
        wait_for(
            "a dead letter", lambda: "a callback was used" in str(self.order("invocation", "list", "--search", "two"))
        )
        self.assertEqual(self.state("two"), "second")

    def test_nor_an_earlier_one_that_is_retried(self):
        self.client.request("POST", f"{JOB}retried?wait&type=Repairable", b"0", status=500)
        other = self.ask("retried", "callback 3600000 Go")
        self.client.request("POST", f"{JOB}retried?wait&type=Go", b"0")
        self.order("bot", "config", "desk", "repaired=yes")
        (letter,) = self.order("invocation", "list", "--search", "retried")[0]["invocations"]
        self.order("bot", "retry", "desk", letter["letter"], "--force")
        own = wait_for("its callback", lambda: self.state("retried"))
        self.stranger.request("POST", other, b'"other"', status=410)
        self.stranger.request("POST", own, b'"own"')
        wait_for("the signal", lambda: self.state("retried") == "own")
        self.order("replay", "--bot", "desk", "--actor", "job/retried")

    def answer_during(self, name, pause, resume):
        """Answers a callback during a pause that outlasts both its URL and its wait."""
        for seconds in 3, 12, 48:  # On a slow machine, the URL can expire before it is used.
            key = f"{name}{seconds}"
            path = self.ask(key, f"deadline {seconds * 1000}")
            self.order(*pause.format(key).split())
            with concurrent.futures.ThreadPoolExecutor() as pool:
                answer = pool.submit(self.stranger.request, "POST", path, b'"in time"', status=None)
                time.sleep(seconds)
                self.order(*resume.format(key).split())
            if answer.result().status != 410:
                break
        self.assertIn(answer.result().status, (200, 202))
        wait_for("the signal", lambda: self.state(key) == "in time")

    def test_a_callback_wins_over_an_overdue_timeout_of_a_stopped_actor(self):
        self.answer_during("stopped", "actor stop desk job/{}", "actor resume desk job/{}")

    def test_a_callback_wins_over_an_overdue_timeout_of_a_paused_bot(self):
        self.answer_during("paused", "bot pause desk", "bot resume desk")

    def test_a_wait_times_out_if_its_callback_is_not_used(self):
        self.ask("unused", "deadline 100")
        listed = ("invocation", "list", "--state", "failed", "--search", "unused")
        wait_for("its end", lambda: self.order(*listed)[0]["invocations"])

    def test_the_last_failure_of_a_step_is_in_the_log_of_the_node(self):
        self.client.request("POST", f"{JOB}twice?wait", b"twice", status=422)
        wait_for("the warning", lambda: "bot_step_given_up" in self.node.words())

    def test_a_delayed_request_has_its_arrival_time_and_its_refusal_is_logged(self):
        self.order("bot", "pause", "desk")
        link = self.client.request("POST", f"{JOB}late?wait=0", b"fresh", status=202).json["id"]
        self.order("bot", "resume", "desk")
        self.assertIn("It has waited.", self.client.wait_for_inbox(1)[0]["text"])
        wait_for("the warning", lambda: f"signet trace {link}" in self.node.words())

    def test_a_callback_ends_with_its_time_and_with_its_invocation(self):
        self.stranger.request("POST", self.ask("expired", "callback 0"), status=410)
        old = self.ask("killed", "callback 3600000")
        self.order("invocation", "kill", "desk", "job/killed")
        new = self.ask("killed", "callback 3600000")
        self.stranger.request("POST", old, status=410)
        self.stranger.request("POST", new[:-32] + "0" * 32, status=410)
        self.stranger.request("POST", new.replace("links", self.client.account.name), status=404)
        self.stranger.request("POST", new, b"\xef\xbb\xbf[7]")
        wait_for("the signal", lambda: self.state("killed") == [7])


if __name__ == "__main__":
    unittest.main()
