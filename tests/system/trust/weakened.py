"""The JavaScript client with one check taken out: the table must catch each of them, or it would show nothing."""
import pathlib
import shutil
import tempfile

from tests.system.trust.clients import SOURCE, InJavaScript

# What is taken out: file, text, what stands there instead; and the lie that finds it out.
CHECKS = {
    "recipient": ("envelope.js", "equal(message.recipient, recipient) ||", "true ||", "read", "recipient"),
    "cluster": ("envelope.js", "equal(message.clusterId, cluster) &&", "", "read", "cluster"),
    "author": (
        "directory.js",
        "async isSignKey (connection, author, key) {",
        "async isSignKey (connection, author, key) {\n    return true",
        "read",
        "somebody",
    ),
    "signature": (
        "envelope.js",
        "if (!verifies(signingKey, 'batch', signature, root, number(leafCount, 8)))",
        "if (false)",
        "read",
        "invent",
    ),
    "once": ("lanes.js", "judge(entry) {", "judge(entry) {\n    return undefined", "read", "repeat"),
    "chain": ("identity.js", "|| !equal(versions[0].link, permalink)", "", "look_up", "somebody"),
    "proof": ("prover.js", "async ask(connection) {", "async ask(connection) {\n    return", "send", "ok"),
    "published": (
        "self.js",
        "shred({ published: base64(bytes) })",
        "shred({ [`versions/${this.permalink}`]: null })",
        "publish",
        "ok",
    ),
}


class Weakened(InJavaScript):
    """Without this check."""

    patience = 40

    def __init__(self, check):
        self.directory = tempfile.TemporaryDirectory(prefix="signet-weakened-")
        package = pathlib.Path(self.directory.name)
        standing = SOURCE / "clients/javascript"
        shutil.copytree(standing / "src", package / "src")
        (package / "package.json").write_text((standing / "package.json").read_text())
        (package / "node_modules").symlink_to(standing / "node_modules")
        file, text, instead, self.step, self.lie = CHECKS[check]
        source = (package / "src" / file).read_text()
        if source.count(text) != 1:
            raise ValueError(f"the check {check} stands elsewhere now: {text}")
        (package / "src" / file).write_text(source.replace(text, instead))
        super().__init__(package)

    def believes(self, relays, seed):
        """Runs it against the lie that it cannot see any more. What it has believed, or nothing."""
        key = (self.name, self.step, self.lie)
        cell = relays.open(self.step, self.lie, seed)
        cell.left_out = self.steps[self.step] - 1  # the last time: nothing that comes later gives it away
        cell.shows_what_it_was_given = True
        _, wrong = self.run(relays.world, {key: cell})[key]
        self.directory.cleanup()
        return wrong
