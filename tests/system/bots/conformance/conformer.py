"""The bot of the conformance suite. Each text is a script: a JSON list of steps. Steps with a result leave it in `last`.

    say [TEXT], send [TEXT], note [TEXT]    reply, write to the person, append to the state; without a text: `last`
    notes, list, release, has_user          read the state, the table, the release, whether there is a person
    tell, call, try KEY SCRIPT [OPTIONS]    to the actor box/KEY; try catches a failed call. Options: kind, typed, impersonal, about,
                                            within_ms (of a call), after_ms (of a tell)
    log TEXT, print TEXT                    write a line to the bot's log; print also does so in every replay
    catch STEP                              takes a step that does not wait, and leaves the text of its error in `last`
    in_effect STEP                          takes a step that does not wait inside an effect
    uuid, random, clock, entropy            the language's ordinary UUID, random number and time in ms, and 16 bytes of entropy
    unstable, echo                          a text that is different in every run; `last`
    unstable_http                           posts a body that is different in every run
    tell_last KEY                           has box/KEY append `last` to its state
    undo SCRIPT                             if an exception leaves the script, such scripts run in reverse order, and it is raised again
    reject TEXT                             refuses with "Not that." if `last` ends with this text
    only RELEASE STEP, repeat COUNT STEP    in a repeated step, a first argument "#" is the number of the repetition

The release "p" is a second bot, "partner". Actors of the kind "brief" have one attempt, wait a second for an outage, and skip dead letters.
An error that is a script is run by the dead letter handler. The bot and the kind "box" have the query "run", whose text is a script
without waits. A file or a message of another type may hold a script too. conformer_workflow.py lists further steps.
"""
import itertools
import json
import os
import pathlib
import random
import secrets
import time
import uuid

import signet_bot
from conformer_workflow import WorkflowSteps, describe

RELEASE = "conformer release 1"[-1]
RUNS = itertools.count()


class Script(WorkflowSteps):
    """One method for each verb. It is given the arguments of the step, or `last` if there are none, and may return a new `last`."""

    def __init__(self, c, release, text):
        self.c, self.version_name, self.steps, self.last, self.held = c, release, json.loads(text), "", None
        self.table, self.calls = c.table("notes"), []
        self.undos, self.signal = [], None

    def __iter__(self):
        while self.steps:
            step = self.steps.pop(0)
            if step[0] == "repeat":
                self.steps[:0] = [
                    [step[2][0], str(n), *step[2][2:]] if step[2][1:2] == ["#"] else step[2]
                    for n in range(1, step[1] + 1)
                ]
            elif step[0] == "only":
                self.steps[:0] = [step[2]] * (step[1] == self.version_name)
            else:
                yield step

    def take(self, verb, *arguments):
        result = getattr(self, "do_" + verb)(*arguments or [self.last])
        self.last = self.last if result is None else str(result)

    async def run(self):
        try:
            await self.run_steps()
            self.undos.clear()
        finally:
            self.steps = [step for undo in reversed(self.undos) for step in undo]
            await self.run_steps()

    async def run_steps(self):
        for verb, *arguments in self:
            if verb in ("all", "first", "one"):
                self.last = await self.wait(verb, *arguments)
                continue
            if wait := getattr(self, "await_" + verb, None):
                self.last = await wait(*arguments) or self.last
                continue
            if verb not in ("call", "try"):
                self.take(verb, *arguments)
                continue
            try:
                answer = await self.mail(self.c.call, *arguments)
                self.last = answer if isinstance(answer, str) else answer["text"]
            except signet_bot.CallFailed as why:
                if verb == "call":
                    raise
                self.last = describe(why)

    def mail(self, post, key, script, options=None):
        options, text = options or {}, json.dumps(script)
        what = ({"text": text}, "Notes") if options.get("typed") else (text,)
        when = (
            {"within_ms": options.get("within_ms", 600_000)}
            if post == self.c.call
            else {"after": options.get("after_ms")}
        )
        person = {"personal": not options.get("impersonal"), "about": options.get("about")}
        return post(options.get("kind", "box"), key, *what, **person, **when)

    # --- messages and mail

    def do_say(self, text):
        self.c.reply(text)

    def do_say_typed(self, text):
        self.c.reply_object("Notes", {"text": text})

    def do_say_file(self, text):
        self.c.reply_file("reply.txt", text)

    def do_send(self, text):
        self.c.send(self.c.user, text)

    def do_send_to(self, who, script=None):
        self.c.send(who, "hello" if script is None else json.dumps(script))

    def do_send_to_many(self, who):
        self.c.send_to_many([self.c.user, who], "to all")

    def do_seal(self, link):
        self.c.seal(link or self.c.message["link"])

    def do_seal_sent(self, _):
        self.c.seal_sent()

    def do_version(self, which, forks):
        self.c.send_version(
            self.c.user, {"object": which, "number": 0, "link": ""} if forks else self.c.object(which), "new"
        )

    def do_tell(self, *arguments):
        self.mail(self.c.tell, *arguments)

    def do_tell_last(self, key):
        self.do_tell(key, [["note", self.last]])

    def do_remind(self, name, after_ms, script):
        self.c.remind(name, after_ms, json.dumps(script))

    def do_cancel(self, name):
        self.c.cancel(name)

    def do_refuse(self, sentence):
        self.c.refuse(sentence)

    def do_reject(self, text):
        self.c.validate(not self.last.endswith(text), "Not that.")

    def do_undo(self, script):
        self.undos.append(script)

    def do_fail(self, error):
        raise signet_bot.Error(error)

    def do_catch(self, step):
        try:
            self.take(*step)
        except signet_bot.Error as why:
            return str(why)

    # --- state and rows

    def do_note(self, text):
        self.c.state = self.c.state or {"text": ""}
        self.c.state["text"] += text

    def do_notes(self, _):
        return self.c.state["text"] if self.c.state else ""

    def do_forget(self, _):
        self.c.state = None

    def do_hold_state(self, _):
        self.held = self.c.state

    def do_write_held_state(self, text):
        self.held["text"] = text

    def do_print(self, text):
        os.write(2, f"{text}\n".encode())

    def do_log(self, text):
        print(text)

    def do_put(self, key, text):
        self.table.put(key, text, about=self.c.user)

    def do_delete(self, key):
        self.table.erase(key)

    def do_find(self, key):
        return self.table.find(key) or "none"

    def do_list(self, _):
        return "".join(f"{key}={row} " for key, row in self.table.all())

    def do_range(self, start, before):
        return values(self.table.range(start, before))

    def do_after(self, key, limit):
        return values(self.table.after(key, limit))

    def do_under(self, parts):
        return values(self.table.under(parts))

    # --- inputs

    def do_release(self, _):
        return self.version_name

    def do_header(self, name):
        return self.c.header(name)

    def do_publish_parameter(self, name):
        self.c.publish("news/" + name, self.c.parameter(name), retain=True)

    def do_callback(self, type):
        return self.c.callback(type)

    def do_progress(self, text):
        self.c.progress(text)

    def do_setting(self, name):
        return self.c.config(name, "unset")

    def do_required_setting(self, name):
        return self.c.config(name)

    def do_has_user(self, _):
        return "somebody" if self.c.user else "nobody"

    def do_key(self, _):
        return signet_bot.encode_key(self.c.key)

    def do_now(self, _):
        return self.c.now_ms

    def do_draw(self, _):
        return self.c.random.getrandbits(64)

    def do_uuid(self, _):
        return str(uuid.uuid4())

    def do_random(self, _):
        return str(random.random())

    def do_clock(self, _):
        return str(time.time_ns() // 1_000_000)

    def do_entropy(self, _):
        return secrets.token_hex(16)

    def do_unstable(self, _):
        return f"{os.getpid()} {next(RUNS)}"

    def do_echo(self, text):
        return text

    def do_http(self, name, method, path, body, headers=None):
        answer = self.c.http(name, self.c.config("service") + path, method, headers, body)
        return f"{answer.status} {answer.body.decode()}"

    def do_unstable_http(self, _):
        return self.do_http("pay", "POST", "ok", str(next(RUNS)))

    def do_effect(self, name):
        return self.c.effect(name, lambda key: f"made by {self.version_name}{self.last}")

    def do_in_effect(self, step):
        return self.c.effect("outer", lambda key: self.take(*step) or self.last)

    def do_failing_effect(self, name):
        self.c.effect(name, lambda key: self.do_fail("away"))

    def do_fill(self, size):
        return "x" * size


def values(rows):
    return "".join(f"{row} " for _, row in rows)


def make(release):
    bot = signet_bot.Bot(
        "partner" if release == "p" else "conformer", version=release, attempts_max=2, retry_ms=signet_bot.HOUR_MS
    )

    def run(c):
        return Script(c, release, c.text).run()

    def run_typed(c):
        return Script(c, release, c.object()["text"]).run()

    async def read_file(c):
        content = pathlib.Path(c.file()).read_text()
        if content.startswith("[["):
            await Script(c, release, content).run()
        else:
            c.reply(f"{c.file_name()}: {content}")

    def take_other(c):
        return run(c) if c.body.startswith(b"[[") else c.reply("other: " + c.message["type"])

    def run_without_waits(c, text=None):
        script = Script(c, release, text or c.text)
        for step in script:
            script.take(*step)

    def apologise(c):
        run_without_waits(c, c.failure if c.failure.startswith("[[") else "[]")
        c.reply("sorry: " + c.failure[:3])

    box = bot.actor_kind("box", open_to=["conformer" if release == "p" else "partner"], open_to_clients=["text"])
    bot.on("text")(box.on("text")(box.on("timer:")(run)))
    box.on("Notes")(run_typed)
    bot.on_query("run")(box.on_query("run")(run_without_waits))
    if release == "p":
        return bot
    bot.actor_kind("brief", attempts=1, retry_ms=1_000, pause=False).on("text")(run)
    bot.actor_kind("door", open_to_clients=["text", "Unknown"], attempts=1, pause=True).on("text")(run)
    bot.on("Notes")(run_typed)
    bot.on("signet.file")(read_file)
    bot.on("message")(take_other)
    bot.on("timer:")(run)
    bot.on("sealed")(lambda c: c.reply("sealed"))
    bot.on("online")(lambda c: Script(c, release, "[]").do_note("+"))
    bot.on("offline")(lambda c: Script(c, release, "[]").do_note("-"))
    bot.on_dead_letter(apologise)
    return bot


if __name__ == "__main__":
    make(RELEASE).run()
