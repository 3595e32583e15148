"""Customers behind a backend, and the trace context that their requests carry."""
import json
import unittest

from tests.system.gateway.described_http import Client
from tests.system.gateway.gateway_fixture import GatewayTest
from tests.system.support.forensics import count_marks
from tests.system.support.processes import poll, wait_for
from tests.system.support.till import TILL

CART = "/v1/actors/till/cart/"


class Subjects(GatewayTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.order("bot", "deploy", TILL)

    @classmethod
    def order(cls, *words):
        return cls.gateway.command(*words, "--data", cls.node.data)

    def setUp(self):
        self.backend, self.other = (Client(self.gateway, self.add_account(allow="till")) for _ in "12")

    def note(self, client, key, subject, text, status=200):
        headers = {"Signet-Subject": subject, "Idempotency-Key": text}
        answer = client.request("POST", f"{CART}{key}?type=Note&wait", json.dumps(text).encode(), headers, status).json
        return json.loads(answer["reply"]["text"]) if status == 200 else answer

    def notes(self, key):
        return sorted(self.backend.request("GET", f"/v1/queries/till/cart/{key}/notes").json)

    def stores_with(self, text):
        """Deleted rows count as long as any key in the store's files opens them."""
        stores = {"node": self.node.data, "gateway": self.node.home / "gateway/store"}
        logs = {"logs": (self.node.words() + self.gateway.words()).count(text)}
        counts = {name: count_marks(each, text.encode()) for name, each in stores.items()} | logs
        return [name for name, count in counts.items() if count]

    def test_one_subject_is_erased_from_every_store_and_the_others_are_untouched(self):
        first = self.note(self.backend, "a", "maria-name", "maria-secret")
        self.assertEqual(first["name"], "maria-name")
        self.assertEqual(self.note(self.backend, "b", "maria-name", "maria-again")["user"], first["user"])
        kept = self.note(self.backend, "a", "karl", "karl-note")
        self.backend.request("POST", f"{CART}c?type=Note", b'"maria-unread"', {"Signet-Subject": "maria-name"})
        wait_for("the last note", lambda: self.notes("c"))
        self.assertEqual(self.stores_with("maria-secret"), ["node", "gateway"])

        self.other.request("DELETE", "/v1/subjects/maria-name", status=404)
        self.assertEqual(
            self.backend.request("DELETE", "/v1/subjects/maria-name", status=202).json["subject"], first["user"]
        )
        self.backend.request("DELETE", "/v1/subjects/maria-name", status=202)
        wait_for("the rows", lambda: self.notes("a") == ["karl-note"])
        poll(lambda: not self.stores_with("maria-"), 60)
        self.assertEqual(self.stores_with("maria-"), [])

        self.assertEqual(self.note(self.backend, "a", "karl", "karl-note"), kept)
        self.assertEqual(self.note(self.backend, "b", "karl", "karl-more")["user"], kept["user"])
        self.assertIn("erased", self.note(self.backend, "a", "maria-name", "late", 422)["detail"])
        self.assertNotEqual(self.note(self.other, "a", "maria-name", "another")["user"], first["user"])

    def test_an_operator_erases_a_subject_or_its_backend(self):
        ids = [self.note(self.other, "d", name, f"{name}-text")["user"] for name in ("one", "two")]
        self.order("member", "erase", ids[0])
        self.assertEqual(self.notes("d"), ["two-text"])
        self.gateway.restart()  # so that it asks now, and not within a minute
        wait_for("the gateway's copies", lambda: not self.stores_with("one-text"), 90)
        self.order("member", "erase", self.other.account.permalink)
        wait_for("its other subject", lambda: self.notes("d") == [])

    def test_the_open_request_of_an_erased_subject_is_refused(self):
        self.order("actor", "call", "till", "cart/g", "Add", "1")
        self.order("actor", "stop", "till", "cart/g")
        self.note(self.backend, "h", "leaving", "first")
        headers = {"Signet-Subject": "leaving", "Idempotency-Key": "open"}
        request = "POST", f"{CART}g?type=Note&wait=1", b'"second"', headers
        url = f"{CART}g/{self.backend.request(*request, 202).json['id']}?wait=1"
        self.backend.request("GET", url, status=202)
        self.backend.request("DELETE", "/v1/subjects/leaving", status=202)
        self.assertIn("erased", self.backend.request("GET", url, status=422).json["detail"])
        self.backend.request(*request, 422)

    def test_a_key_belongs_to_its_subject_and_a_bad_name_is_refused(self):
        self.note(self.backend, "e", "first", "same")
        self.assertEqual(self.note(self.backend, "e", "second", "same", 422)["code"], "already_exists")
        for name in "", "x" * 129:
            self.note(self.backend, "e", name, "bad", 400)

    def test_a_named_client_has_the_quota_of_a_backend(self):
        self.order("bot", "config", "till", "--allow-client", f"backend={self.backend.account.permalink}")
        quotas = {each["who"]: each.get("quotas") for each in self.node.admin("/roster", "list")}
        daily = [quotas[each.account.permalink]["messages_per_day"] for each in (self.backend, self.other)]
        self.assertEqual(daily, [50_000_000, 500_000])

    def test_a_step_gets_the_trace_context_of_its_request(self):
        def headers_in_step(sent):
            return json.loads(
                self.backend.request("POST", f"{CART}f?type=Trace&wait", b"{}", sent).json["reply"]["text"]
            )

        got = headers_in_step({"traceparent": f"00-{'1f' * 16}-{'2e' * 8}-01", "tracestate": "a=1,b=" + "x" * 600})
        self.assertRegex(got["traceparent"], f"^00-{'1f' * 16}-.{{16}}-01$")
        self.assertEqual(got["tracestate"], "a=1")
        self.assertEqual(headers_in_step({"tracestate": "a=1"}), {})


if __name__ == "__main__":
    unittest.main()
