"""The example bots, as processes."""
import http.server
import json
import os
import pathlib
import signal
import threading
import time
import unittest

import signet_bot
from tests.system.bots.bot_process import LINK, BotProcess, Dialogue, journal_entry, request, step_request

BOTS = pathlib.Path(os.environ["SIGNET_BOTS"])


class Conversation(Dialogue):
    def says(self, text):
        sent = self.happens(text=text)["send"]
        assert len(sent) == 1, sent
        return sent[0].get("type", "text"), sent[0]["text"]

    def shows(self, type, link=LINK, **fields):
        return self.happens(message={"link": link, "position": 1, "index": 1, "time_ms": 1, "type": type,
                                     "content_type": "application/json", "text": json.dumps(fields)})


class Examples(unittest.TestCase):
    def start(self, name, **more):
        bot = BotProcess(BOTS / name, **more)
        self.addCleanup(bot.__exit__)
        return bot

    def test_both_counters_give_the_same_answers(self):
        refused = lambda why: ("Refusal", f'{{"sentence":"{why}"}}')
        script = [("1", ("text", "1 1")), ("-5", ("text", "2 -4")), ("five", refused("Please send a whole number.")),
                  ("", refused("Please send a whole number.")), ("1 ", refused("Please send a whole number.")),
                  ("0" * 30 + "4", ("text", "3 0")), ("9223372036854775807", ("text", "4 9223372036854775807")),
                  ("9" * 5000, refused("Please send a whole number.")), ("1", refused("The sum would be too large.")),
                  ("-9223372036854775808", ("text", "5 -1"))]
        for name in ("bot_counter", "bot_python"):
            with self.subTest(name):
                conversation = Conversation(self.start(name))
                self.assertEqual([conversation.says(text) for text, _ in script], [answer for _, answer in script])
                self.assertEqual(conversation.bot.end(), 0)

    def test_an_identity_is_verified_after_two_forms(self):
        user = Conversation(self.start("bot_identity_check"))
        first = user.happens(text="hello")
        self.assertEqual(json.loads(first["send"][0]["text"])["type"], "Person")
        self.assertEqual(first["timers"], [{"name": "unfinished", "due_ms": 1_700_000_000_000 + 24 * 3600 * 1000}])
        late = user.happens(timer={"name": "unfinished", "due_ms": 1})
        self.assertEqual([one.get("type") for one in late["send"]], [None, "Ask"])

        document = {"kind": "passport", "number": "C01X00T47", "validThroughYear": 2030}
        self.assertIn("who you are first", user.shows("Document", **document)["send"][0]["text"])
        ann = {"firstName": "Ann", "lastName": "Lee", "yearOfBirth": 1990}
        self.assertEqual(user.shows("Person", **{**ann, "yearOfBirth": 2010})["send"][0]["type"], "Refusal")
        asked = user.shows("Person", link="22" * 32, **ann)
        self.assertEqual(json.loads(asked["send"][0]["text"])["type"], "Document")
        self.assertIn("no longer valid", user.shows("Document", **{**document, "validThroughYear": 2022})["send"][0]["text"])

        verified = user.shows("Document", **document)
        self.assertEqual(verified["send"][0]["type"], "Verification")
        self.assertEqual(json.loads(verified["send"][0]["text"])["what"], "22" * 32)
        self.assertEqual(verified["timers"], [{"name": "unfinished"}])
        self.assertEqual(verified["seal"], [1])
        told = user.happens(sealed={"message": "33" * 32, "seal": {"message": "33" * 32}})
        self.assertEqual([(one["type"], one["text"]) for one in told["send"]], [("Seal", '{"message":"' + "33" * 32 + '"}')])
        self.assertEqual(user.says("hello"), ("text", "You are verified."))


class Service(http.server.BaseHTTPRequestHandler):
    """Knows one thing, and each question by its key."""
    seen = []

    def do_POST(self):
        question = self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.seen.append((question, self.headers["Idempotency-Key"]))
        if question.startswith("pause "):  # as the node does with a bot that has used too much time
            for each in (signal.SIGSTOP, signal.SIGCONT, 0):
                time.sleep(0.1)
                os.kill(int(question.split()[1]), each)
        status, answer = {"capital of France": (200, "Paris, bien sûr"), "crash": (500, "")}.get(question, (404, ""))
        self.send_response(status)
        self.end_headers()
        self.wfile.write(answer.encode())

    def log_message(self, *_):
        pass


class Lookup(unittest.TestCase):
    def setUp(self):
        service = http.server.HTTPServer(("127.0.0.1", 0), Service)
        Service.seen.clear()
        threading.Thread(target=service.serve_forever, daemon=True).start()
        self.stop = lambda: (service.shutdown(), service.server_close())
        self.addCleanup(lambda: self.stop and self.stop())
        self.bot = BotProcess(BOTS / "bot_http_lookup",
                              env={"BOT_HTTP_LOOKUP__SERVICE": f"127.0.0.1:{service.server_port}"})
        self.addCleanup(self.bot.__exit__)

    def look_up(self, question, **more):
        """Returns the result of the step, and that of the turn after it if there is one."""
        asked = request(1, question)
        asked["message"].update(more)
        self.bot.write(asked)
        self.bot.write(step_request(2, [journal_entry(asked, self.bot.read())], then=3))
        step = self.bot.read()
        return step, self.bot.read() if "continued_ms" in step else None

    def test_the_answer_of_the_service_reaches_the_user_and_the_log(self):
        step, turn = self.look_up("capital of France")
        self.assertEqual(step["mail"][0]["text"], "Paris, bien sûr")
        self.assertEqual([each["text"] for each in turn["send"]], ["Paris, bien sûr"])
        self.assertEqual(self.look_up("capital of Atlantis")[1]["send"][0]["text"], "Nothing is known of that.")
        self.assertEqual(len(Service.seen), 2)

    def test_a_repeated_question_carries_the_same_key_in_every_language(self):
        for link in (LINK, LINK, "22" * 32):
            self.look_up("capital of France", link=link)
        keys = [key for _, key in Service.seen]
        self.assertEqual(keys[0], keys[1])
        self.assertNotEqual(keys[0], keys[2])

        in_python = signet_bot.Bot("lookup")

        @in_python.on("text")
        async def look_up(c):
            await c.run("lookup", lambda key: key)

        asked = request(1, "capital of France")
        step = in_python.turn(step_request(2, [journal_entry(asked, in_python.turn(asked))]))
        self.assertIn(keys[0], step["mail"][0]["text"])

    def test_a_pause_breaks_no_question(self):
        self.assertNotIn("error", self.look_up(f"pause {self.bot.process.pid}")[0])

    def test_a_service_that_is_down_fails_the_step(self):
        self.assertEqual(self.look_up("crash")[0]["error"], "the lookup service has answered with status 500")
        self.stop()
        self.stop = None
        self.assertEqual(self.look_up("capital of France")[0]["error"], "the lookup service cannot be reached")


if __name__ == "__main__":
    unittest.main()
