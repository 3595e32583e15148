"""juggler.cpp in Python."""
import signet_bot

bot = signet_bot.Bot("pyjuggler", attempts_max=2, retry_ms=2 * signet_bot.HOUR_MS)
bot.on_dead_letter(lambda c: c.reply("sorry"))


@bot.on("text")
@bot.actor_kind("box", open_to=["juggler"]).on("text")
async def obey(c):
    verb, word, rest = [*c.text.split(" ", 2), "", ""][:3]
    whom, notes = ("juggler/box", word[4:]) if word.startswith("cpp:") else ("box", word), c.table("notes")
    if verb in ("call", "hurry"):
        c.reply(await c.call(*whom, rest, within_ms=1_000 if verb == "hurry" else 24 * signet_bot.HOUR_MS))
    elif verb == "tell":
        c.tell(*whom, rest)
    elif verb == "add":
        c.state = (c.state or 0) + int(word)
        c.reply(str(c.state))
    elif verb == "put":
        notes.put(word, rest, about=c.user)
    elif verb == "erase":
        notes.erase(word)
    elif verb == "list":
        c.reply("".join(f"{key}={note} " for key, note in notes.after(rest, int(word))) + ".")
    elif verb == "append":
        latest = c.object(word)
        c.send_version(c.user, latest, latest["text"] + rest)
    elif verb == "refuse":
        c.refuse(word)
    elif verb == "fail" and not c.config("mended", ""):
        raise signet_bot.Error(word + c.config("token", ""))
    elif verb == "http":
        answer = c.http("service", word, "POST" if rest else "GET", {"Authorization": c.config("token", "none")}, rest)
        c.reply(f"{answer.status} {answer.body.decode()}")


@bot.on("signet.file")
def reverse(c):
    with open(c.file(), "rb") as file:
        c.reply_file("reversed " + c.file_name(), file.read()[::-1])


if __name__ == "__main__":
    bot.run()
