"""Jobs that call a service several times before a timed call, and directly after its answer, timeout or cancellation.

Each one ends with two awaited steps and a signal, in an actor that nobody cancels.
"""
import json
import socket

import signet_bot

SERVICE = json.loads("""SETTINGS""")

bot = signet_bot.Bot("steps", network=True, parallel=4)


def call_service(request: list[object]) -> str:
    with socket.create_connection((SERVICE[0], SERVICE[1]), 5) as connection:
        connection.sendall(json.dumps(request).encode() + b"\n")
        if not (result := connection.makefile().readline()).endswith("\n"):
            raise signet_bot.Error("the response is lost")
    return result.strip()


@bot.on("text")
def start(c: signet_bot.Context) -> None:
    c.tell("starter", c.text.split()[0], c.text, personal=False)


@bot.actor_kind("starter").on("text")
async def start_and_cancel(c: signet_bot.Context) -> None:
    _, timeout_ms, cancel_after_ms = c.text.split()
    c.tell("job", c.key, timeout_ms, personal=False)
    await c.sleep(int(cancel_after_ms))
    c.cancel("job", c.key)


@bot.actor_kind("job").on("text")
async def run_job(c: signet_bot.Context) -> None:
    results: list[str] = []

    def step(name: str) -> None:
        inputs = [c.now_ms, c.random.random()]
        results.append(c.effect(name, lambda key: call_service([c.key, len(results), name, results, key, inputs])))

    for name in "decide", "reserve", "pay":
        step(name)
    try:
        await c.timeout(c.call("worker", c.key, "", personal=False), int(c.text))
        step("ship")
    except signet_bot.CallFailed as failure:
        step("refund" if failure.late else "withdraw")
    step("archive")
    c.tell("closer", c.key, json.dumps(results), personal=False)


@bot.actor_kind("closer").on("text")
async def close_job(c: signet_bot.Context) -> None:
    results = c.object()

    def request(name: str) -> signet_bot.Call:
        inputs = [c.now_ms, c.random.random()]
        return c.run(name, lambda key: call_service([c.key, len(results), name, results, key, inputs]))

    c.tell("approver", c.key, "", personal=False)
    result, decision = await c.all(request("invoice"), c.signal("Decide"))
    results.append(result)
    await request(decision)


@bot.actor_kind("approver").on("text")
def approve(c: signet_bot.Context) -> None:
    c.tell("closer", c.key, "", type="Other", personal=False)  # the signal has to overtake it
    c.tell("closer", c.key, "close", type="Decide", personal=False, after=c.random.choice((None, 200)))


bot.actor_kind("closer").on("Other")(lambda c: None)


@bot.actor_kind("worker").on("text")
async def work(c: signet_bot.Context) -> None:
    await c.sleep(200)


if __name__ == "__main__":
    bot.run()
