"""Bots that use zod, pg, psycopg2 and numpy run with the default limits, and reach a real PostgreSQL server."""
import glob
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from tests.system.bots.sandboxed import NOBODY, SANDBOX, Sandboxed, UnprivilegedNode

from tests.system.support.processes import Server, free_ports, wait_for

PYTHON_BOT = """
import json, numpy, psycopg2, signet_bot
bot = signet_bot.Bot("plain", attempts_max=1, network=True, turn_timeout_ms=60_000)

def add(port, numbers):
    connection = psycopg2.connect(host="localhost", port=port, user="bot", password="for a test", dbname="postgres")
    cursor = connection.cursor()
    cursor.execute("select sum(n) from unnest(%s) n", [numbers])
    return str(cursor.fetchone()[0])

@bot.on("text")
def answer(c):
    question = json.loads(c.text)
    matrix = numpy.eye(300) * 2
    halved = numpy.linalg.solve(matrix, matrix @ numpy.resize(question["numbers"], 300) / 2)[:3]
    c.reply(c.effect("sum", lambda key: add(question["port"], halved.astype(int).tolist())))

bot.run()
"""


class Postgres(Server):
    """It listens on loopback only, and asks for a password."""

    def __init__(self, directory):
        super().__init__(directory / "log")
        programs = pathlib.Path(max(glob.glob("/usr/lib/postgresql/*/bin")))
        options = {"cwd": directory}
        if os.getuid() == 0:
            os.chown(directory, NOBODY, NOBODY)
            options.update(user=NOBODY, group=NOBODY, extra_groups=[])
        (directory / "password").write_text("for a test")
        initialize = "-D data -U bot -A scram-sha-256 --pwfile password --no-sync --no-locale".split()
        subprocess.run([programs / "initdb", *initialize], check=True, stdout=subprocess.DEVNULL, **options)
        (self.port,) = free_ports(1)
        self.spawn([programs / "postgres", "-D", "data", "-h", "127.0.0.1", "-p", str(self.port), "-k", ""], **options)
        wait_for("PostgreSQL", lambda: "ready to accept connections" in self.words(), 120)


class Libraries(Sandboxed):
    @classmethod
    def setUpClass(cls):
        cls.database = Postgres(pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory())))
        cls.addClassCleanup(cls.database.shut_down, 30)

    def setUp(self):
        self.start(UnprivilegedNode())

    def ask(self, numbers):
        return self.answer(json.dumps({"port": self.database.port, "numbers": numbers}))

    def test_zod_and_pg(self):
        project = shutil.copytree(SANDBOX / "libraries", self.here / "project")
        install = "npm ci --no-audit --no-fund --ignore-scripts --prefer-offline --loglevel=error".split()
        subprocess.run(install, cwd=project, check=True, stdout=subprocess.DEVNULL)
        self.deploy(project, "--allow-network")
        self.assertEqual(self.ask([2, 4, 6]), "12")
        self.assertEqual(self.ask(["two"]), "invalid_type")

    def test_psycopg2_and_numpy(self):
        (self.here / "bot.py").write_text(PYTHON_BOT)
        self.deploy("bot.py", "--allow-network")
        self.assertEqual(self.ask([2, 4, 6]), "6")


if __name__ == "__main__":
    unittest.main()
