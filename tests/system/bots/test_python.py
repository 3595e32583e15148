"""signet_bot keeps the same contract as the SDK for C++."""
import os
import subprocess
import sys
import unittest

import signet_bot
from tests.system.bots import SDK
from tests.system.bots.bot_process import LINK, BotProcess, request

bot = signet_bot.Bot("many_things")
calls = []


@bot.on("text")
def text(c):
    c.state = {"last": c.text}
    if c.text == "later":
        c.remind("later", 500, "you wanted this")
    elif c.text == "pay":
        c.reply(c.effect("pay", lambda key: calls.append(key) or b"paid"))
        raise signet_bot.Error("after paying")
    elif c.text == "down":
        try:
            c.effect("pay", lambda key: 1 / 0)
        except ZeroDivisionError:
            c.reply("it has failed, and I hide it")
    elif c.text == "secret":
        int(c.text)
    elif c.text == "dice":
        c.reply(str(c.random.random()))
    elif c.text == "refuse":
        c.effect("kept", lambda key: b"\xff")
        c.refuse("No.")


@bot.on("timer:later")
def later(c):
    c.reply(c.text)


@bot.on("Person")
def person(c):
    c.reply("Hello " + c.object()["name"])


def message(type, **more):
    return {"link": LINK, "position": 1, "index": 1, "time_ms": 1, "type": type, **more}


class Python(unittest.TestCase):
    def test_a_timer_brings_its_payload(self):
        self.assertEqual(bot.turn(request(1, "later"))["timers"], [{"name": "later", "after_ms": 500, "text": "you wanted this"}])
        fired = bot.turn(request(2, timer={"name": "later", "due_ms": 1, "text": "you wanted this"}))
        self.assertEqual(fired, {"id": 2, "send": [{"text": "you wanted this"}]})
        self.assertIn("no handler", bot.turn(request(2, timer={"name": "latter", "due_ms": 1}))["error"])

    def test_an_effect_happens_once_and_its_answer_is_known_later(self):
        failed = bot.turn(request(1, "pay"))
        self.assertEqual((failed["error"], failed["outside"]), ("after paying", [{"name": "pay", "base64": "cGFpZA"}]))
        self.assertNotIn("send", failed)
        self.assertNotIn("state", failed)
        bot.turn(request(1, "pay", outside=failed["outside"], attempt=2))
        self.assertEqual(len(calls), 1)

    def test_a_failed_effect_fails_the_turn_whatever_the_handler_does_about_it(self):
        self.assertEqual(bot.turn(request(1, "down"))["error"], "ZeroDivisionError")

    def test_an_error_names_its_place_and_quotes_nothing(self):
        failed = bot.turn(request(1, "secret"))
        self.assertEqual(failed["error"], "ValueError")
        self.assertIn("test_python.py", failed["trace"])
        self.assertNotIn("secret", str(failed))

    def test_a_refusal_is_all_that_counts_but_the_answers_from_outside(self):
        self.assertEqual(bot.turn(request(1, "refuse")), {
            "id": 1, "outside": [{"name": "kept", "base64": "_w"}],
            "send": [{"type": "Refusal", "content_type": "application/json", "text": '{"sentence":"No."}'}]})
        for wrong in (message("Person", text="{"), message("Person", base64="_w"), message("text", base64="_w")):
            self.assertEqual(bot.turn(request(1, message=wrong))["send"][0]["type"], "Refusal")

    def test_randomness_follows_from_the_seed(self):
        self.assertEqual(bot.turn(request(1, "dice")), bot.turn(request(1, "dice")))
        self.assertNotEqual(bot.turn(request(1, "dice")), bot.turn({**request(1, "dice"), "seed": "00" * 32}))

    def test_a_message_that_nobody_handles_is_refused_and_presence_is_passed_over(self):
        [refusal] = bot.turn(request(1, message=message("Picture")))["send"]
        self.assertEqual(refusal["text"], '{"sentence":"This bot takes no message of the type Picture."}')
        self.assertEqual(bot.turn(request(1, presence={"online": True})), {"id": 1})

    def test_what_a_handler_prints_joins_the_log(self):
        program = "import signet_bot\nbot = signet_bot.Bot('loud')\nbot.on('text')(lambda c: print(c.text))\nbot.run()"
        with BotProcess(sys.executable, "-c", program, env={**os.environ, "PYTHONPATH": str(SDK)}) as loud:
            self.assertEqual(loud.ask(1, "printed"), {"id": 1})
            self.assertEqual(loud.end(), 0)
            self.assertEqual(loud.log, "printed\n")

    def test_it_describes_itself(self):
        shown = subprocess.run([os.environ["SIGNET_BOTS"] + "/bot_python", "--describe"], capture_output=True, text=True)
        self.assertEqual(shown.stdout, '{"name": "counter", "version": "python"}\n')


if __name__ == "__main__":
    unittest.main()
