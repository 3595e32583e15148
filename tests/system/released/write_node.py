"""Writes the part of a fixture that belongs to one node and its clients.

Alice and Bob are as in the fixture of 0.1.0. Carol, Dave and Erin use what later releases have added.
"""
import ast
import pathlib
import re
import shutil
import subprocess
import zipfile

from tests.system.released.installation import HERE, Installation, Json
from tests.system.released.lmdb_tables import read_tables
from tests.system.support.commands import binary, keys_kept_elsewhere
from tests.system.support.processes import wait_for

FILE = bytes(range(256)) * 4
PUSH_VARIABLES = {"SIGNET_PUSH_HOSTS": "push.invalid", "SIGNET_PUSH_CONTACT": "mailto:operator@example.org"}


def write_messages(node: Installation) -> None:
    node.add_person("alice")
    node.add_person("bob")
    node.send("alice", "bob", "read")
    node.next_message("bob")
    node.talk("id", "rotate", "alice")
    sent = node.send("alice", "bob", "waits")
    node.send_from_app()
    seal = node.signet("seal", sent["index"], "--as", "alice", "--wait", 20, "--node", node.url, "--json")
    (node.directory / "seal").write_text(seal.stdout.splitlines()[-1])


def write_encrypted_copies(node: Installation) -> None:
    """Ciphertext does not compress, so they are made while the store is small."""
    (node.directory / "words").touch(0o600)
    (node.directory / "words").write_text("words of a test\n")
    node.order("backup", "locked", "--with-keys", "--passphrase-file", "words")
    node.stop()
    shutil.copytree(node.data, node.directory / "encrypted")
    node.signet("encryption", "new-key", "key")
    node.signet("encryption", "on", "--data", "encrypted", "--key-file", "key")
    node.start()


def write_members(node: Installation) -> None:
    for who in ("carol", "dave", "erin", "banned", "erased"):
        node.add_person(who)
    node.order("member", "ban", "banned")


def write_erasures(node: Installation, level: int) -> None:
    node.send("carol", "dave", "private")  # the table `released` has only deletions behind an unread message
    node.send("erased", "dave", "of an erased person")
    unsent = node.send("carol", "dave", "unsent")
    node.order("backup", "clear", *keys_kept_elsewhere())
    node.order("member", "erase", "erased")
    node.talk("erase", "--as", "carol", "--index", unsent["index"])
    if level >= 3:
        (node.directory / "erasures").write_text(node.signet("retention", "erasures", "--data", "data").stdout)
        node.stop()
        node.restore_in_place("clear", "--erasures", "erasures")


def write_file(node: Installation) -> None:
    (node.directory / "file").write_bytes(FILE)
    node.send("carol", "dave", "--file", "file")


def write_outbox(node: Installation) -> None:
    node.send("carol", "erin", "--privacy", "off", "accepted")
    node.signet("encode", "--as", "carol", "--to", "erin", "--node", node.url, "queued", text=False)


def write_messenger(node: Installation, level: int) -> Json:
    program = """
        await me.setContact(given[0], 'Erin')
        await me.send(given[0], 'kept in the history')
        return { permalink: me.permalink, recovery_key: await me.makeRecoveryKey() }
    """
    options = {"store": "messenger", "messenger": True, "pagedHistory": level >= 3}
    messenger = node.run_app(options, program, node.permalink("erin"))
    node.send("erin", messenger["permalink"], "for the messenger")
    return messenger


def without_documentation(module: pathlib.Path) -> str:
    tree = ast.parse(module.read_text())
    for each in ast.walk(tree):
        if isinstance(each, ast.Module | ast.ClassDef | ast.FunctionDef) and ast.get_docstring(each):
            each.body = each.body[1:] or [ast.Pass()]
    return ast.unparse(tree)


def deploy(node: Installation, source: pathlib.Path) -> None:
    """As a small zip archive, because the log holds the program in encrypted rows, which do not compress."""
    sdk, program = source / "bots/python", node.directory / "counter"
    program.write_text("#!/usr/bin/python3\n")
    program.chmod(0o755)
    with zipfile.ZipFile(program, "a", zipfile.ZIP_DEFLATED, compresslevel=9) as archive:
        for module in (*sdk.glob("signet_bot.py"), *sdk.glob("signet_bot/*.py")):
            archive.writestr(str(module.relative_to(sdk)), without_documentation(module))
        archive.write(HERE / "fixture_bot.py", "__main__.py")
    node.order("bot", "deploy", "./counter")


def write_bot(node: Installation, source: pathlib.Path) -> None:
    deploy(node, source)
    node.ask("alice", "counter", "1")
    node.order("bot", "config", "counter", "phase=before")
    node.ask("carol", "counter", "count plum")
    node.send("carol", "counter", "invoice 1")
    wait_for("the dead letter", lambda: node.order("bot", "dead-letters", "counter"))


def write_invocations(node: Installation) -> Json:
    """Returns the receipt of a post that the bot has copied."""
    post = node.send("carol", "counter", "post 1")
    node.next_message("carol")
    wait_for("the copies of the post", lambda: read_tables(node.data)["copies"])
    node.ask("carol", "counter", "order 1")
    node.ask("carol", "counter", "clock 1")
    node.order("actor", "stop", "counter", "clock/1")
    node.send("carol", "counter", "payment 1")
    wait_for("the failed effect", lambda: "the service second is unavailable" in node.words())
    node.order("actor", "stop", "counter", "payment/1")
    return post


def write_steps(node: Installation) -> Json:
    """Returns the URL of an open callback, and the idempotency key of a failing step."""
    node.order("bot", "config", "counter", "callback_url=/callbacks/sensor/counter")
    callback = node.ask("carol", "counter", "approval 1")
    node.send("carol", "counter", "shipment 1")
    failure = wait_for("the failed step", lambda: re.search(r"key (\w{32})", str(node.order("invocation", "list"))))
    node.order("actor", "stop", "counter", "shipment/1")
    return {"callback": callback, "step_key": failure[1]}


def write_push_subscription(node: Installation) -> str:
    """Returns the cluster's push key. Nobody writes to this device, so no push is sent."""
    program = """
        const { createECDH, randomBytes } = await import('node:crypto')
        const keys = { p256dh: createECDH('prime256v1').generateKeys('base64url'), auth: randomBytes(16).toString('base64') }
        await me.setPush({ endpoint: `https://${given[0]}/device`, keys })
        return me.pushKey()
    """
    return node.run_app({"store": "subscriber"}, program, PUSH_VARIABLES["SIGNET_PUSH_HOSTS"])


def write_archive(node: Installation) -> None:
    newest = node.send("erin", "erin", "--privacy", "off", "archived")
    node.talk("seal", newest["index"], "--as", "erin", "--wait", 20)
    (node.directory / "archive").mkdir()
    node.order("archive", "archive", "--contents")


def kill_during_erasure(node: Installation) -> None:
    """The table `purges` has rows only between an erasure and the next retention step, so this may need several tries."""
    for attempt in range(20):
        node.add_person(who := f"leaving-{attempt}")
        node.send(who, who, "--privacy", "off", "being erased")
        command = [binary(), "member", "erase", who, "--data", node.data]
        with subprocess.Popen(command, env=node.environment(), stdout=subprocess.DEVNULL) as erasure:
            while erasure.poll() is None and not read_tables(node.data)["purges"]:
                pass
            erasure.kill()
            node.kill()
        if read_tables(node.data)["purges"]:
            return
        node.start()
    raise RuntimeError("every erasure finished before the node was killed")


def write_pruned_backup(node: Installation) -> None:
    """It starts with a snapshot. A copy is pruned, because the store must keep all kinds of entries."""
    with Installation() as copy:
        shutil.copytree(node.data, copy.data, ignore=shutil.ignore_patterns("*.sock"))
        copy.start()
        last = copy.status()["replica"]["applied_index"]
        copy.order("retention", "set", "--records", "1s", "--yes")
        wait_for("a snapshot", lambda: copy.status()["replica"]["beginning_index"] >= last, 120)
        copy.order("retention", "set", "--records", "forever", "--yes")
        copy.order("backup", node.directory / "pruned", *keys_kept_elsewhere())
