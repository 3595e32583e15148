"""Expiry, unsend, erasure and retention reach the history of a room and what it has forwarded."""
import base64
import json
import unittest

from tests.system.bots.cluster_bots import BOTS
from tests.system.support.cluster import wait_for
from tests.system.support.forensics import count_marks
from tests.system.support.operating import Operating
from tests.system.support.templates import ClusterTemplate, once


class Posts(Operating):
    def setUp(self):
        self.operate(self.room_template().copy())

    @once
    def room_template(self):
        self.found_new("a")
        self.order("bot", "deploy", BOTS / "bot_room")
        for who in "alice", "bob", "him":
            self.ask(who, "Join")
        self.wait_for_messages("alice", 1)
        self.say("alice", "stays")
        return ClusterTemplate(self.cluster)

    def ask(self, who, kind, *words, **fields):
        return self.send(who, "room", "--type", kind, *words, json.dumps({"room": "r", **fields}))

    def posts(self, who):
        read = self.talk("inbox", "--as", who, "--from", 1, "--limit", self.inbox_size(who), "--wait", 60)
        said = [each for each in read if each.get("type") == "Said"]
        return [json.loads(base64.urlsafe_b64decode(each["body_base64url"] + "=="))["text"] for each in said]

    def say(self, who, text, *words):
        sent = self.ask(who, "Say", *words, text=text)
        wait_for("the post", lambda: text in self.posts("alice"))
        return sent

    def history(self):
        return self.try_order("actor", "state", "room", "room/r", "--table", "history").stdout

    def history_has(self, *texts):
        history = self.history()  # this downloads and runs the bot's program
        return [text in history for text in texts]

    def must_be_gone(self, text):
        self.assertEqual(self.posts("bob"), ["stays"])
        self.assertEqual(self.history_has(text, "stays"), [False, True])
        wait_for("its keys are overwritten", lambda: count_marks(self.node.data, text.encode()) == 0)
        self.node.stop()
        self.node.verify()

    def test_expiry(self):
        # There is more than one copy in each entry that logs them.
        self.ask("him", "Say", "--ttl", "8s", "--count", 20, text="a short life")
        wait_for("the posts", lambda: "a short life" in self.history())
        wait_for("their expiry", lambda: self.posts("alice") == ["stays"] and "a short life" not in self.history())
        self.must_be_gone("a short life")

    def test_unsend_also_reaches_answers_with_the_history(self):
        sent = self.say("him", "my mistake")
        self.ask("bob", "History")
        wait_for("the history", lambda: self.posts("bob").count("my mistake") == 2)
        self.assertEqual(self.try_talk("erase", "--as", "alice", "--index", sent["index"]).returncode, 1)
        wait_for("the unsend", lambda: self.try_talk("erase", "--as", "him", "--index", sent["index"]).returncode == 0)
        wait_for("all copies", lambda: "my mistake" not in self.posts("bob"))
        self.assertEqual((self.posts("bob"), "my mistake" in self.history()), (["stays"] * 2, False))

    def test_erasure_of_the_author(self):
        self.say("him", "my diagnosis")
        self.order("member", "erase", "him")
        self.must_be_gone("my diagnosis")

    def test_deletion_reaches_a_post_that_was_forwarded_just_before_the_bot_was_removed(self):
        # The leader searches for copies twice a second, so most of these removals precede the search.
        for author in "first", "second", "third":
            if author != "first":
                self.order("bot", "deploy", BOTS / "bot_room")
            self.signet("id", "new", author)
            for who in "bob", author:
                self.ask(who, "Join")
            self.ask(author, "Say", text="forwarded")
            wait_for("the post", lambda: self.posts("bob") == ["stays", "forwarded"])
            self.order("bot", "remove", "room", "--yes")
            self.order("member", "erase", author)
            wait_for("the deletion of the copy", lambda: self.posts("bob") == ["stays"])

    def test_the_rule_for_read_messages_takes_the_history_and_leaves_unread_posts(self):
        sent = self.say("alice", "unsent later")
        self.order("retention", "set", "--read", "1s")
        wait_for("an empty history", lambda: not any(self.history_has("stays", "unsent later")))
        self.talk(
            "erase", "--as", "alice", "--index", sent["index"]
        )  # the original is gone by now, and its copy is not
        self.assertEqual(self.posts("bob"), ["stays"])


if __name__ == "__main__":
    unittest.main()
