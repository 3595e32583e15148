"""Transfers that are suspended under the previous release complete once after a rolling upgrade and a redeploy.

SIGNET_PREVIOUS names a directory with that release's `signet`, into which its SDK is installed. `tools/test product` runs this.
"""
import os
import pathlib
import subprocess
import unittest
import unittest.mock

from tests.system.support.cluster import Cluster, wait_for
from tests.system.support.operating import Operating

HERE = pathlib.Path(__file__).resolve().parent
PYTHON_BANK = """
import signet_bot
bot = signet_bot.Bot("python_bank")
@bot.on("text")
async def transfer(c):
    if CHECKS_FIRST:
        await c.call("account", "a", "check")
    await c.call("account", "a", "debit")
    await c.call("account", "b", "credit")
    c.reply("done")
bot.actor_kind("account").on("text")(lambda c: c.send(c.user, c.text))
bot.run()
"""
BANKS = {"cpp_bank": "alice", "python_bank": "bob"}
TRANSFER = ["debit", "credit", "done"]


class Suspended(Operating):
    def deploy_banks(self, sdk, checks_first):
        environment = {**os.environ, "PKG_CONFIG_PATH": f"{sdk}/lib/pkgconfig"}
        flags = subprocess.check_output(["pkg-config", "--cflags", "--libs", "signet-bot"], text=True, env=environment)
        subprocess.run(
            [
                "c++",
                HERE / "transfer.cpp",
                "-o",
                self.here / "bank",
                *["-DCHECKS_FIRST"] * checks_first,
                *flags.split(),
            ],
            check=True,
        )
        (self.here / "bank.py").write_text(PYTHON_BANK.replace("CHECKS_FIRST", str(checks_first)))
        for program in "bank", "bank.py":
            self.order("bot", "deploy", self.here / program)

    def transfer(self):
        for bank, who in BANKS.items():
            self.send(who, bank, "transfer")

    def has_replies(self, expected):
        for who in BANKS.values():
            self.assertEqual(
                wait_for("replies", lambda: len(got := self.inbox(who)) >= len(expected) and got, 60), expected
            )

    def test_transfers_complete_once(self):
        previous, newer = os.environ["SIGNET_PREVIOUS"], os.environ["SIGNET_BINARY"]
        self.enterContext(unittest.mock.patch.dict(os.environ, SIGNET_BINARY=f"{previous}/signet"))
        cluster = self.cluster = self.enterContext(Cluster("abc"))
        self.signet, self.node, self.here = cluster.signet, cluster["a"], cluster.directory
        self.serving(*cluster.members)
        wait_for("feature level 4", lambda: all(each.replica().get("level") == 4 for each in cluster.members))
        self.meet()
        self.deploy_banks(previous, False)
        self.transfer()
        self.has_replies(TRANSFER)
        for bank in BANKS:
            self.order("actor", "stop", bank, "account/b")
        self.transfer()
        self.has_replies(TRANSFER + ["debit"])

        os.environ["SIGNET_BINARY"] = newer
        for node in cluster.members:
            node.stop()
            self.serving(*cluster.members)
        wait_for("feature level 5", lambda: all(each.replica().get("level") == 5 for each in cluster.members))
        self.deploy_banks(pathlib.Path(newer).parent, True)
        for bank in BANKS:
            self.assertEqual([each["pinned"] for each in self.order("bot", "releases", bank)[0]], [1, 0])
            self.order("actor", "resume", bank, "account/b")
        self.transfer()
        self.has_replies(TRANSFER * 2 + ["check"] + TRANSFER)
        for bank, who in BANKS.items():
            self.assertEqual(self.order("bot", "dead-letters", bank), [[]])
            self.assertIn("10 turns, 0 differ", self.try_order("replay", "--bot", bank, "--user", who).stdout)
        for node in cluster.members:
            node.stop()
            node.verify()


if __name__ == "__main__":
    unittest.main()
