"""Jobs that call a service several times before a timed call, and directly after its answer, timeout or cancellation.

Each one ends with a signal and a run of awaited steps, in an actor that nobody cancels. Another actor then reports the
values that this handler has at its end.
"""
import json
import random
import socket
import time
import uuid

import signet_bot

SERVICE, VERSION, USES_ORDINARY_VALUES = json.loads("""SETTINGS""")

bot = signet_bot.Bot("steps", version=VERSION, network=True, parallel=4)


def call_service(request: list[object]) -> str:
    with socket.create_connection((SERVICE[0], SERVICE[1]), 5) as connection:
        connection.sendall(json.dumps(request).encode() + b"\n")
        if not (result := connection.makefile().readline()).endswith("\n"):
            raise signet_bot.Error("the response is lost")
    return result.strip()


def draw_inputs(c: signet_bot.Context) -> list[object]:
    ordinary = [str(uuid.uuid4()), time.time(), random.random()] if USES_ORDINARY_VALUES else []
    return [c.now_ms, c.random.random(), *ordinary]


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
        inputs = draw_inputs(c)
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
    all_inputs = []

    def request(name: str) -> signet_bot.Call:
        inputs = draw_inputs(c)
        all_inputs.append(inputs)
        return c.run(name, lambda key: call_service([c.key, len(results), name, results, key, inputs]))

    c.tell("approver", c.key, "", personal=False)
    result, decision = await c.all(request("invoice"), c.signal("Decide"))
    results.append(result)
    for name in decision, "pack", "label", "book", "notify":
        results.append(await request(name))
    c.tell("auditor", c.key, json.dumps([results, all_inputs]), personal=False)


@bot.actor_kind("auditor").on("text")
def audit(c: signet_bot.Context) -> None:
    results, all_inputs = c.object()
    c.effect("audit", lambda key: call_service([c.key, len(results), "audit", results, key, all_inputs]))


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
