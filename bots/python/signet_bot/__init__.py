"""The Python SDK for Signet bots. It implements bots/sdk/signet/turn_json.hpp with the standard library alone.

    import signet_bot

    bot = signet_bot.Bot("echo")

    @bot.on("text")
    def text(c):
        c.reply(c.text)

    bot.run()

A handler runs once for each event in a conversation or an actor, and everything that it does through `c` becomes one entry
of the event log. If it raises, nothing of that has happened, and it runs again later. So it keeps nothing in memory, takes
the time and random numbers from `c`, and reaches other services only through `c.run`, `c.effect` and `c.http`.

docs/bots/actors.md, docs/bots/steps.md and docs/bots/workflows.md describe actors and waits. signet_testing is the test environment.
"""
from .bot import Bot, Kind
from .context import Context
from .errors import CallFailed, Error
from .outside import Response
from .protocol import CALL_TIMER, HOUR_MS
from .tables import Table, decode_key, encode_key
from .waits import Call, Wait

__all__ = [
    "CALL_TIMER",
    "HOUR_MS",
    "Bot",
    "Call",
    "CallFailed",
    "Context",
    "Error",
    "Kind",
    "Response",
    "Table",
    "Wait",
    "decode_key",
    "encode_key",
]
