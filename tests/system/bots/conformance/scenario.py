"""The steps and checks of which the cases of the conformance suite are made."""
import json
import secrets

SAY, SEND, NOTES, LIST, RELEASE = ["say"], ["send"], ["notes"], ["list"], ["release"]
GATE = ["http", "ship", "POST", "gate", ""]
PAY = ["http", "pay", "POST", "ok", "5"]
IMPERSONAL, TYPED, BRIEF = {"impersonal": True}, {"typed": True}, {"kind": "brief"}
COULD_NOT = "This could not be done."
FORCE = True
CATCH, OUTCOMES, DUE = {"catch": True}, ["outcomes"], ["due"]
HOUR_MS = 3_600_000
LATE, CANCELLED = "late: There was no answer in time.", "cancelled: The invocation was cancelled."
LONG_SLEEP = ["sleep", HOUR_MS]
#: Sends "waiting", sleeps until it is cancelled, and leaves CANCELLED in `last`.
UNTIL_CANCELLED = [["send", "waiting"], ["one", [LONG_SLEEP], CATCH]]


def refusal(sentence):
    return json.dumps({"sentence": sentence}, separators=(",", ":"))


class Scenario:
    def setUp(self):
        self.env = self.open_environment()
        self.addCleanup(self.env.close)
        self.meet_people()

    def reset(self, bot, seed=0):
        """Continues with this bot and new people. With a seed, a test environment reorders turns and crashes."""
        self.env.reset(bot, seed)
        self.meet_people()

    def meet_people(self):
        self.a, self.b, self.c = (name + secrets.token_hex(4) for name in "abc")
        self.env.actors = [f"box/{key}" for key in (self.a, self.b)]
        self.ids = {name: self.env.person(name) for name in ("alice", "bob")}
        self.alice = "user/" + self.ids["alice"]
        self.inboxes = {name: [] for name in self.ids}

    def until(self, what, holds):
        for _ in range(1200):
            if found := holds():
                return found
            self.env.wait(100)
        self.fail(f"waited in vain for {what}; inboxes {self.inboxes}; dead letters {self.env.letters()}")

    def says(self, *steps, who="alice"):
        self.env.send(who, json.dumps(steps), "text")

    def next_message(self, who="alice"):
        inbox = self.inboxes[who]
        self.until("a message", lambda: inbox or inbox.extend(self.env.take(who)) or inbox)
        return inbox.pop(0)

    def gets(self, *texts, who="alice"):
        for text in texts:
            self.assertEqual(self.next_message(who), text)

    def gets_in_any_order(self, *texts):
        self.assertCountEqual([self.next_message() for _ in texts], texts)

    def gets_apology(self):
        """Of the dead letter handler."""
        self.assertRegex(self.next_message(), "^sorry: ")

    def fails(self, error, *steps):
        """The steps end in a dead letter, which is dropped."""
        self.says(*steps)
        self.env.drop(self.letter(error))
        self.gets_apology()

    def gets_nothing_more(self, who="alice"):
        self.says(["say", "."], who=who)
        self.gets(".", who=who)

    def has_notes(self, key, text, who="bob"):
        self.says(["call", key, [NOTES, SAY]], SAY, who=who)
        self.gets(text, who=who)

    def letter(self, error, actor=None):
        """The number of the dead letter whose error has this text."""
        return self.until(
            f"a dead letter with {error!r}",
            lambda: next(
                (n for n, of, text in self.env.letters() if error in text and actor in (None, of.partition("/")[2])),
                None,
            ),
        )

    def is_refused(self, reason, order, *arguments):
        """The order is a move or a retry. Its check calls no service."""
        before = {each for each in self.env.service.seen if each[1] != "gate"}
        with self.assertRaisesRegex(AssertionError, reason):
            order(*arguments)
        self.assertEqual({each for each in self.env.service.seen if each[1] != "gate"}, before)

    def has_no_letters(self):
        self.until("no dead letters", lambda: not self.env.letters())

    def requests(self, path):
        return [each for each in self.env.service.seen if each[1] == path]

    def waits_at_gate(self):
        self.until("a request at the gate", lambda: self.requests("gate"))

    def hold(self, key):
        """The actor handles nothing until the gate opens."""
        self.says(["tell", key, [GATE]], who="bob")
        self.waits_at_gate()

    def open_gate(self):
        self.env.service.is_open = True
