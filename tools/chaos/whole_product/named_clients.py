"""A bot whose queries are open to a bound name, to another name and to nobody. No operation may change who reaches them."""
from .environment import Environment
from .gateway_clients import HttpClient
from .model import Finding

LEVEL_OF_NAMED_CLIENTS = 5
PROGRAM = """import signet_bot

bot = signet_bot.Bot("vault")
box = bot.actor_kind("box", open_to_clients={"own": ["web"], "others": ["auditor"]})
for name in "own", "others", "closed":
    box.on_query(name)(lambda c: c.reply_object("Seen", {"by": c.user}))
bot.run()
"""


class NamedClients:
    def __init__(self, env: Environment, client: HttpClient) -> None:
        self.env, self.client, self.bot = env, client, ""
        self.deploy()
        self.was_deployed_late = not self.bot  # then a backup may lack it

    def deploy(self) -> None:
        """Does nothing before an upgrade."""
        self.bot = ""
        if self.env.any_node().replica().get("level", 0) < LEVEL_OF_NAMED_CLIENTS:
            return
        program = self.env.cluster.directory / "vault.py"
        program.write_text(PROGRAM)
        self.bot = self.env.command("bot", "deploy", program)["identity"]
        self.env.command("bot", "config", "vault", "--allow-client", f"web={self.client.account.permalink}")

    def ask(self, name: str) -> str:
        """The permalink that the handler has seen, or the text of the refusal."""
        try:
            return str((self.client.request("GET", f"/v1/queries/{self.bot}/box/1/{name}") or {}).get("by"))
        except Finding as refusal:
            return str(refusal)

    def check_queries(self) -> None:
        for name, expected in ("own", self.client.account.permalink), ("others", "with 403"), ("closed", "with 404"):
            if expected not in (answer := self.ask(name)):
                raise Finding("access-differs", f"the query {name} gives {answer}")

    def check(self) -> None:
        if not self.bot or (self.env.operation == "restore" and self.was_deployed_late):
            self.deploy()
        if self.bot:
            self.env.eventually(self.check_queries, 60)
