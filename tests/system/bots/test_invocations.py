"""Invocations on a real node, where the test environments have no counterpart: the log, restores, pinned releases, and removal."""
import json
import sys
import unittest

from tests.system.support.cluster import wait_for
from tests.system.support.operating import Operating
from tests.system.support.scale import scaled

LOOP = """
@bot.on("text")
async def loop(c):
    c.state = {"notes": "n" * 2000}
    for n in range(int(c.text)):
        await c.call("cell", "x", "ping")
    c.reply("done " + c.text)
bot.actor_kind("cell").on("text")(lambda c: c.reply("pong"))
"""
KEYS = """
@bot.on("text")
def order(c):
    c.tell("till", 1, c.text)
@bot.actor_kind("till").on("text")
async def pay(c):
    await c.call("cell", "x", "check")
    c.reply(c.effect("pay", lambda key: key))
    c.remind("later", 100, c.user)
@bot.actor_kind("till").on("timer:later")
def later(c):
    c.send(c.text, c.effect("pay", lambda key: key))
bot.actor_kind("cell").on("text")(lambda c: None)
"""
PAYROLL = """
@bot.on("text")
async def pay_all(c):
    for person in PEOPLE:
        c.reply(await c.run("pay", lambda key: BODY))
"""
WAITS = """
@bot.on("text")
async def order(c):
    c.state = (c.state or 0) + 1
    c.table("seen").put(c.text, 1)
    c.remind("later", 3_600_000)
    await c.call("cell", "x", "check")
    c.reply(f"RELEASE {c.state}")
bot.actor_kind("cell").on("text")(lambda c: None)
"""
STOPS = """
@bot.on("text")
async def order(c):
    if c.text == "tell":
        c.tell("cell", "x", "personal")
    else:
        await c.call("cell", (-5, 2**63), "debit")
        c.config("fee")
    c.reply("done")
@bot.actor_kind("cell").on("text")
def keep(c):
    c.state = c.text
"""
FANS_OUT = """
@bot.on("text")
def fan_out(c):
    for number in range(101):
        c.tell("cell", number, "read")
        c.tell("keeper", "x", str(number))
@bot.actor_kind("keeper").on("text")
def keep(c):
    c.table("seen").put(c.text, 1)
    c.remind(c.text, 3_600_000)
bot.actor_kind("cell").on("text")(lambda c: 1 / 0)
"""
RESERVES = """
bot.on("text")(lambda c: c.tell("booking", "x", "go"))
@bot.actor_kind("booking").on("text")
async def book(c):
    c.reply("reserved")
    try:
        await c.sleep(3_600_000)
    finally:
        c.tell("cell", "x", "released")
@bot.actor_kind("cell").on("text")
def keep(c):
    c.state = c.text
"""
TRIP = """
@bot.on("text")
async def order(c):
    try:
        c.reply(await c.call("trip", c.text, "go"))
    except signet_bot.CallFailed:
        c.reply("refused")
@bot.actor_kind("trip").on("text")
async def trip(c):
    try:
        await c.sleep(1)
    except signet_bot.CallFailed:
        return c.reply("undone")
    c.config("fee")
"""
PAYS = """
@bot.on("text")
async def order(c):
    try:
        for name in "reserve", "pack":
            await c.run(name, lambda key: None)
        c.reply(await c.run("pay", lambda key: c.config("fee")))
    except signet_bot.CallFailed:
        c.reply("compensating")
        await c.run("undo", lambda key: c.config("never"), retry_ms=3_600_000)
"""


class Invocations(Operating):
    def setUp(self):
        self.found("a")

    def deploy(self, source, **manifest):
        program = self.here / "bot.py"
        program.write_text(f"import signet_bot\nbot = signet_bot.Bot('shop', **{manifest!r})\n{source}\nbot.run()\n")
        return self.order("bot", "deploy", program)[0]

    def replies(self, count, who="alice"):
        self.wait_for_messages(who, count, 600)
        return self.inbox(who)

    def letters(self):
        return self.node.dead_letters("shop")

    def suspend(self, source=WAITS.replace("RELEASE", "first")):
        """Alice has had one reply, and her second message waits for a call."""
        deployed = self.deploy(source)
        self.send("alice", "shop", "one")
        self.wait_for_messages("alice", 1)
        self.order("actor", "stop", "shop", "cell/x")
        self.send("alice", "shop", "two")
        alice = self.permalink_of("alice")
        wait_for("the call", lambda: "calls" in self.node.admin("/bots", "conversation", bot="shop", user=alice))
        return deployed

    def test_the_log_grows_linearly_with_the_calls_of_one_handler(self):
        self.deploy(LOOP)
        sizes = [self.node.status()["store"]["live_bytes"]]
        many = scaled(small=300, full=1000)
        for number, calls in enumerate((many // 10, many), 1):
            self.send("alice", "shop", calls)
            self.assertEqual(self.replies(number)[-1], f"done {calls}")
            sizes.append(self.node.status()["store"]["live_bytes"])
        small, large = sizes[1] - sizes[0], sizes[2] - sizes[1]
        print(f"{many // 10} calls add {small} bytes, and {many} calls add {large}", file=sys.stderr)
        self.assertLess(large, 13 * small)
        self.assertLess(large, many * 4000)  # so the state is not recorded again

    def test_idempotency_keys_survive_a_restore(self):
        self.deploy(KEYS)
        self.order("bot", "pause", "shop")
        self.send("alice", "shop", "order")
        self.order("backup", self.here / "old", "--keys-kept-elsewhere")
        self.order("bot", "resume", "shop")
        keys = self.replies(2)
        self.restore(self.here / "old")
        self.serving(self.node)
        self.send("bob", "alice", "this moves every later log index")
        self.order("bot", "resume", "shop")
        self.assertEqual(self.replies(3)[1:], keys)
        self.assertEqual(len(set(keys)), 2)

    def test_a_move_takes_only_the_loops_that_keep_their_order(self):
        def deploy(people, body):
            return self.deploy(PAYROLL.replace("PEOPLE", people).replace("BODY", body))["release"]

        first = deploy("c.text.split()", "{'zoe': 'paid zoe'}[person]")
        self.send("alice", "shop", "zoe ann")
        self.send("bob", "shop", "zoe zorro")
        self.assertEqual(self.replies(1) + self.replies(1, "bob"), ["paid zoe"] * 2)
        deploy("sorted(c.text.split())", "'paid ' + person")
        refused = self.try_order("bot", "move", "shop", "--all")
        self.assertEqual(refused.returncode, 1)
        self.assertRegex(refused.stderr, f'user/{self.permalink_of("alice")} was not moved: .*"pay".*"person"')
        self.assertEqual(self.replies(2, "bob")[1], "paid zorro")
        pinned = {each["release"]: each["pinned"] for each in self.order("bot", "releases", "shop")[0]}
        self.assertEqual(pinned[first], 1)
        deploy("c.text.split()", "'paid ' + person")
        self.assertEqual(self.order("bot", "move", "shop", "--all")[0]["moved"], 1)
        self.assertEqual(self.replies(2), ["paid zoe", "paid ann"])
        self.node.stop()  # while the process of the replay is still kept

    def test_a_retry_of_all_letters_leaves_those_that_it_refuses(self):
        source = "bot.on('text', attempts=1)(lambda c: c.reply(c.effect(NAME, lambda key: BODY)))"
        self.deploy(source.replace("NAME", "c.text").replace("BODY", "1 / 0"))
        for who, name in ("alice", "charge"), ("bob", "pay"):
            self.send(who, "shop", name)
        wait_for("the dead letters", lambda: len(self.letters()) == 2)
        self.deploy(source.replace("NAME", "'pay'").replace("BODY", "'paid'"))
        refused = self.try_order("bot", "retry", "shop", "--all")
        self.assertEqual(refused.returncode, 1)
        self.assertRegex(refused.stderr, '"charge" has started .* --force')
        self.assertEqual(self.replies(1, "bob"), ["paid"])
        (letter,) = self.letters()
        self.assertEqual(letter["attempts"], 1)
        self.order("bot", "retry", "shop", letter["letter"], "--force")
        self.assertEqual(self.replies(1), ["paid"])

    def test_a_pinned_release_is_shown_kept_and_then_forgotten(self):
        first = self.suspend()["release"]
        program = self.here / "no_kinds.py"
        program.write_text("import signet_bot\nbot = signet_bot.Bot('shop')\nbot.run()\n")
        self.assertIn('has no actor kind "cell"', self.try_order("bot", "deploy", program).stderr)
        self.assertEqual(self.try_order("bot", "rollback", "shop").stderr, "")
        for number in range(6):
            self.deploy(WAITS.replace("RELEASE", str(number)))
        shown = self.order("bot", "releases", "shop")[0]
        self.assertEqual([(each["release"] == first, each["pinned"]) for each in shown], [(True, 1)] + [(False, 0)] * 5)
        self.assertIn("no such invocation", self.try_order("bot", "move", "shop", "--user", "bob").stderr)
        self.node.kill()
        self.serving(self.node)
        self.order("actor", "resume", "shop", "cell/x")
        self.assertEqual(self.replies(2), ["first 1", "first 2"])
        self.deploy(WAITS)
        self.assertNotIn(first, [each["release"] for each in self.order("bot", "releases", "shop")[0]])
        self.node.stop()
        self.node.verify()

    def test_a_rollback_names_the_invocations_that_stay_and_can_move_them(self) -> None:
        good = self.deploy(WAITS.replace("RELEASE", "good"))["release"]
        bad = self.suspend(WAITS.replace("RELEASE", "bad"))["release"]
        said = self.try_order("bot", "rollback", "shop").stdout
        self.assertIn(f"stay on release {bad}: 1\n    user/{self.permalink_of('alice')}\n", said)
        self.assertIn(f"signet bot move shop --all --from {bad}\n", said)
        (back,) = self.order("bot", "rollback", "shop", "--release", bad)
        self.assertNotIn("staying", back)
        (moved,) = self.order("bot", "rollback", "shop", "--move")
        self.assertEqual((moved["release"], moved["moved"], "staying" in moved), (good, 1, False))
        self.order("actor", "resume", "shop", "cell/x")
        self.assertEqual(self.replies(2), ["bad 1", "good 2"])

    def test_a_list_is_complete_or_says_that_it_is_not(self) -> None:
        self.deploy(FANS_OUT, attempts_max=1)
        self.send("alice", "shop", "go")
        wait_for("the dead letters", lambda: self.node.bot_stats("shop")["dead_letters"] == 101)
        self.assertEqual(len(self.order("bot", "dead-letters", "shop")[0]), 101)
        self.assertEqual(self.try_order("bot", "dead-letters", "shop").stdout.count("cause: tell text from user/"), 101)
        self.assertIn("add: --after ", self.try_order("invocation", "list", "--json").stderr)
        wait_for("the rows", lambda: self.order("actor", "state", "shop", "keeper/x")[0]["turn"] == 101)
        state = ("actor", "state", "shop", "keeper/x", "--table", "seen", "--json")
        self.assertRegex(self.try_order(*state).stderr, "not all timers .*\n.* not all rows .* --after")
        self.assertNotIn("not all rows", self.try_order(*state, "--after", "90").stderr)

    def test_a_caller_names_the_letter_that_it_waits_for_which_can_be_cancelled_or_dropped(self) -> None:
        def start(who: str) -> int:
            self.send(who, "shop", who)
            (letter,) = wait_for("the dead letter", self.letters)
            (caller,) = self.order("invocation", "list", "--kind", "user")[0]["invocations"]
            self.assertEqual(caller["awaited_letters"], [{"bot": "shop", "letter": letter["letter"]}])
            self.assertIn(
                f"call trip/{who}, dead letter {letter['letter']}", self.try_order("invocation", "list").stdout
            )
            self.assertIn("its caller waits", self.try_order("bot", "dead-letters", "shop").stdout)
            return int(letter["letter"])

        self.deploy(TRIP, attempts_max=1)
        self.order("bot", "cancel", "shop", "--letter", start("alice"))
        self.assertEqual(self.replies(1), ["undone"])
        self.assertIn("its waiting caller is refused", self.try_order("bot", "drop", "shop", start("bob")).stdout)
        self.assertEqual(self.replies(1, "bob"), ["refused"])

    def test_a_handler_waits_for_the_letter_of_its_step_and_force_interrupts_its_compensation(self) -> None:
        def start(who: str) -> int:
            self.send(who, "shop", "order")
            return int(wait_for("the dead letter", self.letters)[0]["letter"])

        self.node.stop()
        self.node.start(SIGNET_TEST_STEP_RETRY_MS="1")
        self.serving(self.node)
        self.deploy(PAYS)
        letter, alice = start("alice"), f"user/{self.permalink_of('alice')}"
        shown = self.try_order("invocation", "show", "shop", alice).stdout
        self.assertIn(f"step pay, dead letter {letter}\n", shown)
        self.assertIn("result of step pack\n", shown)
        self.assertIn("cause: step pay\n  its handler waits", self.try_order("bot", "dead-letters", "shop").stdout)
        self.assertIn("its handler still waits", self.try_order("bot", "cancel", "shop", "--letter", letter).stderr)
        self.assertIn("the step fails", self.try_order("bot", "drop", "shop", letter).stdout)
        self.assertEqual(self.replies(1), ["compensating"])
        self.order("bot", "cancel", "shop", "--user", "alice", "--force")
        (interrupted,) = wait_for("the letter of the compensation", self.letters)
        self.assertIn("a compensation may be incomplete", interrupted["error"])
        self.assertFalse(interrupted["can_retry"])
        self.assertNotIn("waits for a step", self.try_order("bot", "state", "shop", "--user", "alice").stdout)
        self.order("bot", "drop", "shop", interrupted["letter"])
        letter = start("bob")
        self.order("bot", "config", "shop", "fee=paid")
        self.order("bot", "retry", "shop", letter)
        self.assertEqual(self.replies(1, "bob"), ["paid"])

    def test_a_removed_bot_takes_nothing_and_its_name_begins_empty(self):
        before = self.suspend()
        self.send("alice", "shop", "three")
        asked = self.try_order("bot", "remove", "shop")
        self.assertEqual(
            (asked.returncode, "suspended handlers: 1" in asked.stderr, "--yes" in asked.stderr), (73, True, True)
        )
        self.assertEqual(
            self.order("bot", "remove", "shop", "--yes")[0]["deleted"],
            {
                "messages": 1,
                "mail": 1,
                "invocations": 1,
                "timers": 1,
                "dead_letters": 0,
                "states": 1,
                "rows": 2,
                "settings": 0,
                "releases": 1,
            },
        )
        self.assertEqual(self.order("bot", "list"), [[]])
        self.assertIn("not_for_here", self.try_talk("send", "--as", "bob", "--to", "shop", "lost?").stderr)
        self.assertIn("no bot shop", self.try_order("bot", "remove", "shop", "--yes").stderr)
        self.assertEqual(self.deploy(WAITS.replace("RELEASE", "again"))["identity"], before["identity"])
        self.send("alice", "shop", "four")
        self.assertEqual(self.replies(2), ["first 1", "again 1"])
        self.node.stop()
        self.node.verify()

    def test_letters_show_their_calls_and_a_retry_leaves_those_that_it_cannot_resolve(self):
        self.deploy(STOPS, attempts_max=1)
        self.send("him", "shop", "tell")
        self.wait_for_messages("him", 1)
        self.order("actor", "stop", "shop", "cell/x")
        self.send("him", "shop", "tell")
        self.wait_for_messages("him", 2)
        self.order("member", "erase", "him")
        self.order("actor", "resume", "shop", "cell/x")
        erased = wait_for("the letter of the erased mail", self.letters)[0]
        self.send("alice", "shop", "order")
        wait_for("the letter of the order", lambda: len(self.letters()) == 2)
        self.assertIn(f"awaited cell/#-5,#{2**63}\n", self.try_order("bot", "dead-letters", "shop").stdout)
        self.assertEqual(self.order("actor", "state", "shop", f"cell/#-5,#{2**63}")[0]["state"], "debit")
        refused = self.try_order("bot", "retry", "shop", erased["letter"])
        self.assertEqual(
            (refused.returncode != 0, "cannot be retried: the content of this mail was erased" in refused.stderr),
            (True, True),
        )
        self.order("bot", "config", "shop", "fee=1")
        self.assertEqual(self.order("bot", "retry", "shop", "--all"), [{"letters": 1, "skipped": 1}])
        self.assertEqual((self.replies(1), self.letters()), (["done"], [erased]))

    def test_what_retention_has_deleted_is_reported_and_cannot_be_retried(self):
        self.deploy(STOPS, attempts_max=1)
        self.order("bot", "pause", "shop")
        for text in ("order", "waits behind the letter, and expires before its journal"):
            self.send("alice", "shop", text)
        self.order("bot", "resume", "shop")
        letter = wait_for("the letter of the order", self.letters)[0]
        self.order("retention", "set", "--unread", "1s", "--yes")
        after = wait_for("the loss of the journal", lambda: [each for each in self.letters() if not each["can_retry"]])[
            0
        ]
        self.assertEqual(after["error"], letter["error"])
        self.assertIn("the journal of this handler was deleted", after["retry_error"])
        self.assertIn("cannot be retried: the journal", self.try_order("bot", "retry", "shop", letter["letter"]).stderr)
        self.assertEqual(self.order("bot", "retry", "shop", "--all"), [{"letters": 0, "skipped": 1}])
        self.assertIn("then run: signet bot drop", self.try_order("bot", "dead-letters", "shop").stdout)
        self.order("bot", "drop", "shop", letter["letter"])
        wait_for("the report", lambda: "before the bot handled it" in self.node.bot_log_text("shop"))

    def test_values_that_would_change_are_refused_by_name(self):
        self.deploy(
            '@bot.on("text")\ndef keep(c):\n    c.state = eval(c.text)\n    c.reply("kept")',
            attempts_max=1,
            pause_on_dead_letter=False,
        )
        refused = {
            "2**64": "does not fit 64 bits",
            "{1: 2}": "key of type int",
            "float('nan')": "not a number",
            "{3}": "type set",
            "'\\ud800'": "surrogate",
        }
        for text in (*refused, "[2**64 - 1, -2**63, 0.1, {'b': 1, 'a': '\\0'}]"):
            self.send("alice", "shop", text)
        self.wait_for_messages("alice", 1)
        for letter, why in zip(self.letters(), refused.values(), strict=True):
            self.assertIn(why, letter["error"])
        self.assertEqual(
            json.dumps(self.order("bot", "state", "shop", "--user", "alice")[0]["state"][:3]),
            json.dumps([2**64 - 1, -(2**63), 0.1]),
        )

    def test_a_pending_erasure_is_listed_survives_a_restart_and_lets_its_invocation_compensate(self):
        def status() -> tuple[bool, bool, bool]:
            (member,) = (each for each in self.order("member", "list") if each["who"] == him)
            return member["banned"], member["erasing"], member["erased"]

        self.deploy(RESERVES)
        self.send("him", "shop", "book")
        self.wait_for_messages("him", 1)
        him = self.signet("id", "show", "him", "--permalink").stdout.strip()
        self.order("bot", "pause", "shop")
        (pending,) = self.node.admin("/retention", "erase", who=him)["pending_erasures"]
        self.assertEqual((pending["who"], pending["invocations"]), (him, 1))
        self.node.stop()
        self.serving(self.node)
        self.assertEqual(status(), (True, True, False))
        self.assertIn(him, self.try_order("retention", "erasures").stdout)
        self.order("bot", "resume", "shop")
        wait_for("the deletion", lambda: status() == (True, False, True))
        self.assertEqual((self.order("actor", "state", "shop", "cell/x")[0]["state"], self.letters()), ("released", []))
        self.node.stop()
        self.node.verify()

    def test_erasure_cancels_seals_and_leaves_objects_writable(self):
        self.deploy(
            '@bot.on("text")\ndef write(c):\n    c.seal(c.message["link"])\n    c.send_version(c.user, c.object("ab" * 32), c.text)\n'
            'bot.on("sealed")(lambda c: c.user)'
        )
        for who in "alice", "him":
            self.send(who, "shop", "by " + who)
            self.wait_for_messages(who, 1)
        self.order("member", "erase", "him")
        self.send("alice", "shop", "after the erasure")
        self.assertEqual((self.replies(2)[-1], self.letters()), ("after the erasure", []))
        self.node.stop()
        self.node.verify()


if __name__ == "__main__":
    unittest.main()
