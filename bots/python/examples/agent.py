"""An agent loop: a model asks for tools until it has an answer. It needs the setting `service`."""
import json
import urllib.request
from typing import Any

from signet_bot import Bot, Context

ROUNDS_MAX = 50

bot = Bot("agent", network=True)


def post(c: Context, path: str, value: object, key: str) -> Any:
    url = c.config("service") + path
    request = urllib.request.Request(url, json.dumps(value).encode(), {"Idempotency-Key": key})
    with urllib.request.urlopen(request, timeout=300) as response:
        return json.load(response)


@bot.on("text")
async def answer(c: Context) -> None:
    history = [c.text]
    for _ in range(ROUNDS_MAX):
        decision = await c.run("model", lambda key: post(c, "/model", history, key))
        if "answer" in decision:
            return c.reply(decision["answer"])
        c.reply(f"Using {decision['tool']}.")  # the user gets it before the next step starts
        history += [decision, await c.run("tool", lambda key: post(c, "/tool", decision, key))]
    c.reply("There is no answer.")


if __name__ == "__main__":
    bot.run()
