"""The bot of the conformance suite. Each text is a script: a JSON list of steps. Steps with a result leave it in `last`.

    say [TEXT], send [TEXT], note [TEXT]    reply, write to the person, append to the state; without a text: `last`
    notes, list, release, has_user          read the state, the table, the release, whether there is a person
    tell, call, try KEY SCRIPT [OPTIONS]    to the actor box/KEY; try catches a failed call
    tell_last KEY                           has box/KEY append `last` to its state
    only RELEASE STEP, repeat COUNT STEP
"""
import json

import signet_bot

RELEASE = "conformer release 1"[-1]


def take_step(c, step, release, last):
    verb, text, *more = step + [last] * (len(step) == 1)
    notes = c.table("notes")
    if verb in ("say", "send"):
        c.reply(text) if verb == "say" else c.send(c.user, text)
    elif verb == "send_to":
        c.send(text, "hello")
    elif verb == "send_to_many":
        c.send_to_many([c.user, text], "to all")
    elif verb == "note":
        c.state = (c.state or "") + text
    elif verb == "forget":
        c.state = None
    elif verb == "tell":
        c.tell("box", text, json.dumps(more[0]), personal=not (more[1:] and more[1].get("impersonal")))
    elif verb == "tell_last":
        c.tell("box", text, json.dumps([["note", last]]))
    elif verb == "tell_kind":
        c.tell(text, "key", "[]")
    elif verb == "put":
        notes.put(text, more[0], about=c.user)
    elif verb == "delete":
        notes.erase(text)
    elif verb == "remind":
        c.remind(text, more[0], json.dumps(more[1]))
    elif verb == "cancel":
        c.cancel(text)
    elif verb == "refuse":
        c.refuse(text)
    elif verb == "fail":
        raise signet_bot.Error(text)
    elif verb == "seal":
        c.seal(c.message["link"])
    elif verb == "version":
        c.send_version(c.user, {"object": text, "number": 0, "link": ""} if more[0] else c.object(text), "new")
    elif verb == "http":
        answer = c.http(text, c.config("service") + more[1], more[0], body=more[2])
        return f"{answer.status} {answer.body.decode()}"
    else:
        return {"notes": lambda: c.state or "", "release": lambda: release, "setting": lambda: c.config(text, "unset"), "fill": lambda: "x" * text,
                "has_user": lambda: "somebody" if c.user else "nobody", "effect": lambda: c.effect(text, lambda key: "made by " + release),
                "list": lambda: "".join(f"{key}={row} " for key, row in notes.all())}[verb]()
    return last


def make(release):
    bot = signet_bot.Bot("conformer", version=release, attempts_max=2, retry_ms=signet_bot.HOUR_MS)

    async def run(c):
        steps, last = json.loads(c.text), ""
        while steps:
            step = steps.pop(0)
            if step[0] in ("only", "repeat"):
                steps[:0] = [step[2]] * (step[1] if step[0] == "repeat" else step[1] == release)
            elif step[0] in ("call", "try"):
                how = step[3] if step[3:] else {}
                try:
                    last = await c.call("box", step[1], json.dumps(step[2]), within_ms=how.get("within_ms", 600_000), personal=not how.get("impersonal"))
                except signet_bot.CallFailed as why:
                    if step[0] == "call":
                        raise
                    last = f"{'late' if why.late else 'failed'}: {why}"
            else:
                last = take_step(c, step, release, last)

    for kind in bot, bot.actor_kind("box"):
        kind.on("text")(kind.on("timer:")(run))
    bot.on("sealed")(lambda c: c.reply("sealed"))
    bot.on("online")(lambda c: take_step(c, ["note", "+"], release, ""))
    bot.on("offline")(lambda c: take_step(c, ["note", "-"], release, ""))
    bot.on_dead_letter(lambda c: c.reply("sorry: " + c.failure[:3]))
    return bot


if __name__ == "__main__":
    make(RELEASE).run()
