"""The steps of the conformer that use the workflow API. conformer.py describes scripts.

    all, first, one MEMBERS [OPTIONS]       waits for all members, for the first, or for the only one without a group. A member is
                                            ["call", KEY, SCRIPT, OPTIONS?], ["sleep", MS], ["signal", TYPE] or
                                            ["run", NAME, WORK, POLICY?]. Options: timeout_ms, catch.
                                            The result is "RESULT,RESULT", "INDEX:RESULT" or "RESULT"; that of a sleep is empty.
    outcomes                                for each call of the latest of these steps, its result or its failure, joined by commas
    signal_from, signal_reply TEXT          for the latest signal among the members: "USER SENDER"; answers it
    tell_many KEYS SCRIPT                   KEYS is a list, or "table" for the keys of the table
    cancel_work KEY [OPTIONS]               cancels what was sent to box/KEY. Options: kind
    every NAME MS SCRIPT, cron NAME RULE ZONE SCRIPT
    due, link                               the due time of the timer in ms, the link of the message in hexadecimal
    http_all, http_first REQUESTS           each is [NAME, METHOD, PATH, BODY]. The result is "STATUS BODY,STATUS BODY" or "INDEX:STATUS BODY".
    query KEY SCRIPT [OPTIONS]              asks box/KEY for the query "run", which runs a script without waits. Options: name, catch

WORK is a step that does not wait, or one of these: ["step_key"] gives the idempotency key, ["decline", TEXT] fails finally, ["crash"] ends the
process, ["block"] never returns, ["block_loop"] also blocks the event loop, and ["until_stopped", TEXT] prints "TEXT runs" and later "TEXT stopped".
["key_if", SETTING, VERB] gives the key once that setting exists, and until then does [VERB, KEY].

A failure that is caught leaves "late: SENTENCE", "cancelled: SENTENCE" or "failed: SENTENCE".
"""
import asyncio
import json
import os
import threading

import signet_bot


def describe(failure):
    return f"{'late' if failure.late else 'cancelled' if failure.cancelled else 'failed'}: {failure}"


def outcome(call):
    if call.succeeded():
        return call.result()
    try:
        call.result()
    except signet_bot.CallFailed as why:
        return describe(why)
    raise signet_bot.Error("a call that has not succeeded has a result")


async def block_loop():
    threading.Event().wait()


async def until_stopped(text):
    try:
        print(text + " runs")
        await asyncio.Event().wait()
    finally:
        print(text + " stopped")


class WorkflowSteps:
    """A part of conformer.Script."""

    async def wait(self, how, members, options=None):
        c, options = self.c, options or {}
        waits = [self.member(*each) for each in members]
        self.calls = [wait for wait, member in zip(waits, members) if member[0] != "sleep"]
        wait = waits[0] if how == "one" else c.all(waits) if how == "all" else c.first(waits)
        try:
            result = await (c.timeout(wait, options["timeout_ms"]) if "timeout_ms" in options else wait)
        except signet_bot.CallFailed as why:
            if not options.get("catch"):
                raise
            return describe(why)
        if how == "all":
            return ",".join(each or "" for each in result)
        return f"{result[0]}:{result[1] or ''}" if how == "first" else result or ""

    def member(self, verb, *rest):
        if verb == "run":
            return self.c.run(rest[0], lambda key: self.work(key, *rest[1]), **dict(*rest[2:]))
        if verb == "signal":
            self.signal = self.c.signal(*rest)
            return self.signal
        return self.mail(self.c.call, *rest) if verb == "call" else self.c.sleep(*rest)

    def work(self, key, verb, *rest):
        if verb == "key_if":
            return key if self.c.config(rest[0], "") else self.work(key, rest[1], key)
        if verb == "decline":
            raise signet_bot.CallFailed(*rest)
        own = {
            "step_key": lambda: key,
            "crash": lambda: os._exit(3),
            "block": threading.Event().wait,
            "block_loop": block_loop,
            "until_stopped": until_stopped,
        }
        return own[verb](*rest) if verb in own else getattr(self, "do_" + verb)(*rest or [self.last])

    async def await_tell_many(self, keys, script):
        await self.c.tell_many("box", self.table if keys == "table" else keys, json.dumps(script))

    def await_ask(self):
        return self.c.ask("Text?")

    async def await_ask_within(self, duration_ms):
        try:
            return await self.c.timeout(self.c.ask("Text?"), duration_ms)
        except signet_bot.CallFailed as why:
            return describe(why)

    async def await_ask_typed(self):
        answer = await self.c.ask("Length?", "Length", [{"name": "bytes", "kind": "number"}])
        self.c.validate(answer["bytes"] > 0, "More than none.")
        return str(answer["bytes"])

    def do_outcomes(self, _):
        return ",".join(map(outcome, self.calls))

    def do_signal_from(self, _):
        return f"{self.signal.user or ''} {self.signal.sender}"

    def do_signal_reply(self, text):
        self.signal.reply(text)

    def do_cancel_work(self, key, options=None):
        self.c.cancel((options or {}).get("kind", "box"), key)

    def do_every(self, name, interval_ms, script):
        self.c.every(name, interval_ms, json.dumps(script))

    def do_cron(self, name, rule, zone, script):
        self.c.cron(name, rule, zone, json.dumps(script))

    def do_due(self, _):
        return self.c.timer["due_ms"]

    def do_link(self, _):
        return self.c.message["link"]

    def do_http_all(self, requests):
        return ",".join(f"{each.status} {each.body.decode()}" for each in self.c.http_all(self.requests(requests)))

    def do_http_first(self, requests):
        index, answer = self.c.http_first(self.requests(requests))
        return f"{index}:{answer.status} {answer.body.decode()}"

    def requests(self, requests):
        service = self.c.config("service")
        return [
            (name, {"url": service + path, "method": method, "body": body}) for name, method, path, body in requests
        ]

    def do_query(self, key, script, options=None):
        options = options or {}
        try:
            return self.c.query("box", key, options.get("name", "run"), json.dumps(script))
        except signet_bot.CallFailed as why:
            if not options.get("catch"):
                raise
            return describe(why)
